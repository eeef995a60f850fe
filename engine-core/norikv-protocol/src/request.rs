//! The type of a request determines that of its response.
//!
//! A node takes a [`Call`] and returns a [`Response`], so that one queue carries them all. This module pairs
//! their variants, once. The structs here are the requests whose variant has no struct of its own.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::{ClusterMap, Leaders, MapChange};
use norikv_types::{GroupId, NodeId, Version, WallMs};

use crate::namespace::{self, Name, Reply, Revision, Status};
use crate::{
    Admin, Branches, Call, Corruption, Count, Cut, Delete, DeleteRange, Execute, Executed, Get,
    GetGroup, GroupPosition, Increment, Page, Put, ReplicaComparison, Replicas, Response,
    SalvagePage, Scan, ScanShards, SnapshotLease, SnapshotPage, SnapshotScan, Turn, Walked, Watch,
    WatchPage,
};

/// A [`Call`] that names the type of its response.
pub trait Request {
    /// What the node returns if the call succeeds.
    type Response;

    /// The call that the node executes.
    fn into_call(self) -> Call;

    /// The response in `response`; `None` if that belongs to another kind of call, which is a bug in the node.
    fn response(response: Response) -> Option<Self::Response>;
}

/// Implements [`Request`]: the two types, the call, and the responses that the call can get.
macro_rules! request {
    ($request:ty => $response:ty, |$own:pat_param| $call:expr, $($pattern:pat => $value:expr),+ $(,)?) => {
        impl Request for $request {
            type Response = $response;

            #[inline]
            fn into_call(self) -> Call {
                let $own = self;
                $call
            }

            #[inline]
            fn response(reply: Response) -> Option<$response> {
                match reply {
                    $($pattern => Some($value),)+
                    _ => None,
                }
            }
        }
    };
}

request!(Put => Version, |put| Call::Put(put), Response::Written { version } => version);
request!(Delete => Version, |delete| Call::Delete(delete), Response::Written { version } => version);
request!(Increment => Sum, |increment| Call::Increment(increment),
    Response::Counted { version, value } => Sum { value, version });
request!(Get => Option<Found>, |get| Call::Get(get),
    Response::Value { value, version, expires_at } => Some(Found { value, version, expires_at }),
    Response::Absent => None);
request!(GetGroup => Page, |get| Call::GetGroup(get), Response::Page(page) => page);
request!(Scan => Page, |scan| Call::Scan(scan), Response::Page(page) => page);
request!(SnapshotScan => SnapshotPage, |read| Call::SnapshotScan(Box::new(read)),
    Response::SnapshotPage(page) => *page);
request!(SnapshotLease => (), |lease| Call::SnapshotLease(lease), Response::Absent => ());
request!(ScanShards => Page, |scan| Call::ScanShards(scan), Response::Page(page) => page);
request!(Count => Walked, |step| Call::Count(step), Response::RangeCounted { walked, .. } => walked);
request!(DeleteRange => Walked, |step| Call::DeleteRange(step),
    Response::RangeDeleted { walked, .. } => walked);
request!(Watch => WatchPage, |watch| Call::Watch(watch), Response::Watched(page) => page);
request!(Cut => Vec<GroupPosition>, |cut| Call::Cut(cut), Response::Cut(positions) => positions);
request!(Turn => bool, |turn| Call::Turn(turn), Response::Turn { granted } => granted);
request!(Execute => Executed, |execute| Call::Execute(execute),
    response @ (Response::Executed(_) | Response::Transacted { .. } | Response::Edited { .. })
        => Executed::from_answer(response)?);

request!(GetMap => Box<ClusterMap>, |GetMap| Call::Map, Response::Map(map) => map);
request!(MapChange => Box<ClusterMap>, |change| Call::ChangeMap(change), Response::Map(map) => map);
request!(GetLeaders => Leaders, |GetLeaders| Call::Leaders, Response::Leaders(leaders) => leaders);
request!(SetLeaders => Leaders, |SetLeaders(leaders)| Call::SetLeaders(leaders),
    Response::Leaders(leaders) => leaders);
request!(GetBranches => Branches, |GetBranches(group)| Call::Branches(group),
    Response::Branches(branches) => *branches);
request!(StartBranch => Branches, |StartBranch(group)| Call::StartBranch(group),
    Response::Branches(branches) => *branches);
request!(Transfer => Replicas, |Transfer { group, to }| Call::Admin(Admin::Transfer { group, to }),
    Response::Replicas(replicas) => replicas);
request!(Flush => Replicas, |Flush(group)| Call::Admin(Admin::Flush { group }),
    Response::Replicas(replicas) => replicas);
request!(Admin => AdminResponse, |admin| Call::Admin(admin),
    Response::Replicas(replicas) => AdminResponse::Replicas(replicas),
    Response::Corruption(corruption) => AdminResponse::Corruption(corruption),
    Response::Salvaged(page) => AdminResponse::Salvaged(page),
    Response::Compared(comparison) => AdminResponse::Compared(comparison),
    Response::Rebuilding { source } => AdminResponse::Rebuilding(source));

request!(namespace::Request => namespace::Response, |request| Call::Namespace(Box::new(request)),
    Response::Namespace(response) => *response);
request!(ListNamespaces => Vec<(Name, Revision, Status)>,
|ListNamespaces(group)| Call::ListNamespaces(group),
Response::Namespace(response) => {
    let Ok(Reply::Namespaces(listed)) = response.result else { return None };
    listed
});

/// [`Call::Map`].
#[derive(Debug, Clone, Copy)]
pub struct GetMap;

/// [`Call::Leaders`].
#[derive(Debug, Clone, Copy)]
pub struct GetLeaders;

/// [`Call::SetLeaders`].
#[derive(Debug, Clone)]
pub struct SetLeaders(pub Leaders);

/// [`Call::Branches`].
#[derive(Debug, Clone, Copy)]
pub struct GetBranches(pub GroupId);

/// [`Call::StartBranch`].
#[derive(Debug, Clone, Copy)]
pub struct StartBranch(pub GroupId);

/// [`Call::ListNamespaces`].
#[derive(Debug, Clone, Copy)]
pub struct ListNamespaces(pub GroupId);

/// [`Admin::Transfer`].
#[derive(Debug, Clone, Copy)]
pub struct Transfer {
    /// The group.
    pub group: GroupId,
    /// The voter that is to lead.
    pub to: NodeId,
}

/// [`Admin::Flush`].
#[derive(Debug, Clone, Copy)]
pub struct Flush(pub GroupId);

/// The value that a [`Get`] has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// Its bytes.
    pub value: Bytes,
    /// The version of the write that stored it.
    pub version: Version,
    /// The time of day at which it expires.
    pub expires_at: Option<WallMs>,
}

/// The result of an [`Increment`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sum {
    /// The new number.
    pub value: i64,
    /// The version of the write.
    pub version: Version,
}

/// The responses to the variants of [`Admin`], which name theirs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminResponse {
    /// The replicas of the group now.
    Replicas(Replicas),
    /// The keys that no replica can read.
    Corruption(Corruption),
    /// Keys that are still readable.
    Salvaged(Box<SalvagePage>),
    /// A piece of the group, compared on its replicas.
    Compared(Box<ReplicaComparison>),
    /// The other replicas fetch the snapshot of this node.
    Rebuilding(NodeId),
}
