//! The bytes of inputs, outputs and status in a trace (`docs/formats/trace.md`).
//!
//! **Invariant: the bytes of a value never change, however its type grows.** A new variant takes
//! the next number, so the hash of a seed changes only if its run does.
//!
//! Each value is postcard: the number of its variant, then its fields.

#![deny(clippy::wildcard_enum_match_arm)]

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft as raft;
use norikv_node::command::Decided;
use norikv_node::io::{ApplyTask, Input, JobTask, Output, PersistTask, ReadTask, SnapshotTask};
use norikv_node::ports::{
    Compacted, Damage, EventQuery, NamespaceQuery, Query, QueryResult, RepairRequest,
    RepairResponse, VerifyRequest, VerifyResponse,
};
use norikv_node::{
    Chunk, Directory, Event, Origin, PortError, Pressure, ReadToken, RequestId, Reservation,
    SessionId, TrafficClass,
};
use norikv_placement::{ClusterMap, Leaders, MapChange};
use norikv_protocol::{
    Admin, Branches, Call, Configuration, Consistency, Corruption, Cut, EditResult, Executed,
    Expect, Expiry, Failure, GroupPosition, GroupStatus, Holder, Listing, MapStatus, Member,
    NodeStatus, Page, PeerState, PeerStatus, Recovery, ReplicaComparison, ReplicaStatus, Replicas,
    Response, Role, SalvagePage, SnapshotLease, StepAnswer, Txn, Walk, Walked, WatchEvent,
    WatchPage, namespace,
};
use norikv_types::{
    Applied, ErrorKind, GroupId, LogIndex, Mono, NodeId, ShardId, Term, Version, WallMs,
};

/// A value in a trace.
pub(crate) trait Encode {
    /// Appends its bytes to `out`.
    fn encode(&self, out: &mut Vec<u8>);
}

/// Encodes values one after another.
macro_rules! put {
    ($out:expr; $($value:expr),*) => {{ $($value.encode($out);)* }};
}

/// Encodes the fields of structs, in this order.
macro_rules! by_fields {
    ($($type:ty: $($field:ident),*;)*) => {$(
        impl Encode for $type {
            fn encode(&self, out: &mut Vec<u8>) {
                put!(out; $(self.$field),*);
            }
        }
    )*};
}

/// Types whose serde form is fixed.
macro_rules! by_serde {
    ($($type:ty,)*) => {$(
        impl Encode for $type {
            fn encode(&self, out: &mut Vec<u8>) {
                postcard::to_extend(self, out).expect("a vector takes every value");
            }
        }
    )*};
}

#[rustfmt::skip]
impl Encode for Input {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Call { request, source: None, call, deadline } => put!(out; 0_u8, request, call, deadline),
            Self::Frame { from, class, bytes } => put!(out; 1_u8, from, class, bytes),
            Self::Datagram { from, bytes } => put!(out; 2_u8, from, bytes),
            Self::PeerUp { peer, introduction } => put!(out; 3_u8, peer, introduction),
            Self::PeerDown(peer) => put!(out; 4_u8, peer),
            Self::Durable { group, write } => put!(out; 5_u8, group, write),
            Self::Applied { group, results } => put!(out; 6_u8, group, results),
            Self::EntriesFetched { group, reader, from, result } => put!(out; 7_u8, group, reader, from, result),
            Self::LogDamaged { group, range } => put!(out; 8_u8, group, range),
            Self::Scrubbed { group, from, result } => put!(out; 9_u8, group, from, result),
            Self::ReadDone { read, result } => put!(out; 10_u8, read, result),
            Self::EventsRead { read, result } => put!(out; 10_u8, EVENTS | read.0, 0_u8, match result {
                Ok(page) => Response::Watched(page.clone()),
                &Err(Compacted { group, oldest }) => Response::Compacted { group, oldest },
            }),
            Self::Flushed { group, index } => put!(out; 11_u8, group, index),
            Self::Exported { session, result } => put!(out; 12_u8, session, result),
            Self::ExportedChunk { session, result } => put!(out; 13_u8, session, result),
            Self::Staged { session, result } => put!(out; 14_u8, session, result),
            Self::Installed { session, result, time } => put!(out; 15_u8, session, result, time),
            Self::Cleared { group, result } => put!(out; 16_u8, group, result),
            Self::Settled => put!(out; 17_u8),
            Self::Pressure(pressure) => put!(out; 18_u8, pressure),
            Self::LogFailed(error) => put!(out; 19_u8, error),
            Self::StorageFailed(error) => put!(out; 20_u8, error),
            Self::Space { free_bytes, reserve_bytes } => put!(out; 24_u8, free_bytes, reserve_bytes),
            Self::Leave => put!(out; 21_u8),
            Self::Timeout => put!(out; 22_u8),
            Self::Wall(wall) => put!(out; 23_u8, wall),
            Self::Expiring { group, at } => put!(out; 25_u8, group, at),
            Self::LogIdle => put!(out; 26_u8),
            Self::DiskWait(wait) => put!(out; 27_u8, wait),
            Self::Congested { peer, is_congested } => put!(out; 28_u8, peer, is_congested),
            Self::Damage(damage) => put!(out; 29_u8, damage),
            Self::NotApplied { group, entries, error } => put!(out; 30_u8, group, entries, error),
            Self::GroupBytes(bytes) => put!(out; 31_u8, bytes),
            Self::LogBytes(bytes) => put!(out; 33_u8, bytes),
            Self::Repaired { step, result } => put!(out; 34_u8, step, **result),
            Self::Verified { step, result } => put!(out; 36_u8, step, **result),
            Self::Released(reservation) => put!(out; 37_u8, reservation),
            Self::Restored { group, result } => put!(out; 35_u8, group, result.is_ok()),
            Self::Call { request, source: Some(source), call, deadline } => put!(out; 32_u8, request, u64::from_be_bytes(source.tenant.to_bytes()), source.connection, call, deadline),
            Self::ToHost { to, bytes } => put!(out; 38_u8, to, bytes),
            Self::Abandoned(requests) => put!(out; 39_u8, requests),
        }
    }
}

#[rustfmt::skip]
impl Encode for Output {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Persist(PersistTask { group, persist }) => put!(out; 0_u8, group, persist),
            Self::Job(JobTask::ReleaseLog { group, up_to }) => put!(out; 1_u8, group, up_to),
            Self::Apply(ApplyTask { group, entries }) => put!(out; 2_u8, group, entries),
            Self::Read(ReadTask::Entries { group, reader, from, up_to, bytes_max }) => put!(out; 3_u8, group, reader, from, up_to, bytes_max),
            Self::Job(JobTask::ScrubLog { group, from, up_to, bytes_max }) => put!(out; 4_u8, group, from, up_to, bytes_max),
            Self::Read(ReadTask::Query { read, query }) => put!(out; 5_u8, read, query),
            Self::Read(ReadTask::Events { read, query }) => put!(out; 5_u8, EVENTS | read.0, query),
            Self::Job(JobTask::Flush) => put!(out; 6_u8),
            Self::Snapshot(SnapshotTask::Export { session, group }) => put!(out; 7_u8, session, group),
            Self::Snapshot(SnapshotTask::ExportChunk { session, bytes_max }) => put!(out; 8_u8, session, bytes_max),
            Self::Snapshot(SnapshotTask::Stage { session, group, bytes }) => put!(out; 9_u8, session, group, bytes),
            Self::Snapshot(SnapshotTask::Install { session, group, at }) => put!(out; 10_u8, session, group, at),
            Self::Job(JobTask::Clear { group, origin }) => put!(out; 11_u8, group, origin),
            Self::Settle(directory) => put!(out; 12_u8, directory),
            Self::Map(map) => put!(out; 13_u8, map),
            Self::Snapshot(SnapshotTask::Abandon { session }) => put!(out; 14_u8, session),
            Self::Send { to, class, frame } => put!(out; 15_u8, to, class, frame),
            Self::Datagram { to, packet } => put!(out; 16_u8, to, packet),
            Self::Reply { request, result } => put!(out; 17_u8, request, result),
            Self::Event(event) => put!(out; 18_u8, event),
            Self::Blocked(request) => put!(out; 19_u8, request),
            Self::Read(ReadTask::Repair { step, group, request }) => put!(out; 20_u8, step, group, **request),
            Self::LargeReply { request, response, reservation } => put!(out; 23_u8, request, response, reservation),
            Self::Read(ReadTask::Restore { group }) => put!(out; 21_u8, group),
            Self::Read(ReadTask::Verify { step, request }) => put!(out; 22_u8, step, **request),
            Self::FromHost { from, bytes } => put!(out; 24_u8, from, bytes),
        }
    }
}

#[rustfmt::skip]
impl Encode for Call {
    fn encode(&self, out: &mut Vec<u8>) {
        let key = self.idempotency().and_then(|own| own.key.clone());
        // The age of the idempotency key surrounds its write.
        let age_ms = self.idempotency().and_then(|own| own.age_ms);
        if age_ms.is_some() {
            put!(out; 11_u8);
        }
        match self {
            Self::Put(it) => match it.expiry {
                Expiry::Never => put!(out; 0_u8, it.key, it.value, it.expect, key, None::<u64>),
                Expiry::AfterMs(ms) => put!(out; 0_u8, it.key, it.value, it.expect, key, Some(ms)),
                Expiry::At(at) => put!(out; 8_u8, it.key, it.value, it.expect, key, at),
                // `Expiry` is public, and so not exhaustive.
                other => unreachable!("traces have no encoding for {other:?}; give it the next number"),
            },
            Self::Delete(it) => put!(out; 1_u8, it.key, it.expect, key),
            Self::Get(it) => put!(out; 2_u8, it.key, it.consistency),
            Self::Scan(it) if !it.listing.is_plain() => put!(out; 16_u8, it.prefix, it.after, it.limit, it.consistency, it.cursor, it.listing),
            Self::Scan(it) => put!(out; 3_u8, it.prefix, it.after, it.limit, it.consistency, it.cursor),
            Self::Increment(it) => put!(out; 4_u8, it.key, it.by, key),
            Self::Watch(it) if it.expiries => put!(out; 17_u8, it.prefix, it.cursor, it.limit),
            Self::Watch(it) => put!(out; 6_u8, it.prefix, it.cursor, it.limit),
            Self::Admin(admin) => put!(out; 7_u8, admin),
            Self::Map => put!(out; 9_u8),
            Self::ChangeMap(change) => put!(out; 10_u8, change),
            Self::ScanShards(it) => {
                put!(out; 12_u8, it.shard, it.prefix, it.after, it.limit, it.consistency);
            }
            Self::DeleteRange(it) => put!(out; 14_u8, it.walk, it.up_to, key),
            Self::Count(it) => put!(out; 15_u8, it.walk, it.consistency),
            Self::Execute(it) => put!(out; 20_u8, it.txn, it.across_groups, key),
            Self::Cut(cut) => put!(out; 21_u8, cut),
            Self::Turn(it) => put!(out; 22_u8, it.key, it.waiter, it.ttl_ms, it.wait_ms),
            Self::Namespace(request) => put!(out; 23_u8, **request),
            Self::Branches(group) => put!(out; 30_u8, group),
            Self::StartBranch(group) => put!(out; 31_u8, group),
            Self::SnapshotScan(read) => {
                put!(out; 32_u8, read.keys, read.resume, read.is_strict, read.bytes_max);
                Self::Scan(read.scan.clone()).encode(out);
            }
            Self::SnapshotLease(SnapshotLease::Renew(id)) => put!(out; 33_u8, id),
            Self::SnapshotLease(SnapshotLease::Release(id)) => put!(out; 34_u8, id),
            Self::Leaders => put!(out; 24_u8),
            Self::SetLeaders(leaders) => put!(out; 25_u8, leaders),
            Self::GetGroup(it) => put!(out; 26_u8, it.keys, it.keys_only),
            Self::ListNamespaces(group) => put!(out; 27_u8, group),
        }
        if let Some(age_ms) = age_ms {
            put!(out; age_ms);
        }
    }
}

#[rustfmt::skip]
impl Encode for Admin {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::ChangeReplicas { group, add, remove } => put!(out; 0_u8, group, add, remove),
            Self::Transfer { group, to } => put!(out; 1_u8, group, to),
            Self::Flush { group } => put!(out; 2_u8, group),
            Self::Recover { group, recovery, empty } => put!(out; 3_u8, group, recovery, empty),
            Self::ListCorruption { group } => put!(out; 4_u8, group),
            Self::DiscardCorruption { group, confirmation } => put!(out; 5_u8, group, confirmation),
            Self::Salvage { group, from } => put!(out; 6_u8, group, from),
            Self::Compare { group, from, lists_records } => put!(out; 7_u8, group, from, lists_records),
            Self::Rebuild { group, source } => put!(out; 8_u8, group, source),
        }
    }
}

#[rustfmt::skip]
impl Encode for Response {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Written { version } => put!(out; 0_u8, version),
            Self::Value { value, version, expires_at } => put!(out; 1_u8, value, version, expires_at),
            Self::Absent => put!(out; 2_u8),
            Self::Page(page) => put!(out; 3_u8, page),
            Self::Counted { version, value } => put!(out; 4_u8, version, value),
            Self::Transacted { version, succeeded, answers } => put!(out; 5_u8, version, succeeded, answers),
            Self::Watched(page) if !page.expiries.is_empty() => put!(out; 14_u8, page, page.expiries),
            Self::Watched(page) => put!(out; 6_u8, page),
            Self::Compacted { group, oldest } => put!(out; 7_u8, group, oldest),
            Self::Replicas(replicas) => put!(out; 8_u8, replicas),
            Self::Map(map) => put!(out; 9_u8, map),
            Self::Growth { added_bytes, written_bytes } => put!(out; 10_u8, added_bytes, written_bytes),
            Self::Edited { version, results } => put!(out; 11_u8, version, results),
            Self::RangeCounted { walked, expires_at } => put!(out; 12_u8, walked, expires_at),
            Self::RangeDeleted { version, walked } => put!(out; 13_u8, version, walked),
            Self::Timers { keys, next, resume } => put!(out; 15_u8, keys, next, resume),
            Self::Executed(executed) => put!(out; 16_u8, executed),
            Self::Cut(positions) => put!(out; 17_u8, positions),
            Self::Internal(bytes) => put!(out; 19_u8, bytes),
            Self::Corruption(corruption) => put!(out; 20_u8, corruption),
            Self::Salvaged(page) => put!(out; 21_u8, **page),
            Self::Turn { granted } => put!(out; 22_u8, granted),
            Self::Compared(comparison) => put!(out; 23_u8, **comparison),
            Self::Rebuilding { source } => put!(out; 24_u8, source),
            Self::Namespace(response) => put!(out; 25_u8, **response),
            Self::Branches(branches) => put!(out; 26_u8, **branches),
            Self::Leaders(leaders) => put!(out; 27_u8, leaders),
            Self::SnapshotPage(read) => put!(out; 28_u8, read.page, read.resume, read.continuity as u8),
        }
    }
}

#[rustfmt::skip]
impl Encode for Query {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Get { group, key } => put!(out; 0_u8, group, key),
            Self::List { group, prefix, listing, after, limit, bytes_max } if listing.is_plain() => put!(out; 1_u8, group, prefix, after, limit, bytes_max),
            Self::ScanShards { group, shard, prefix, after, limit, bytes_max } => put!(out; 3_u8, group, shard, prefix, after, limit, bytes_max),
            Self::Growth { group, command, since } => put!(out; 4_u8, group, command, since),
            Self::List { group, prefix, listing, after, limit, bytes_max } => put!(out; 5_u8, group, prefix, listing, after, limit, bytes_max),
            Self::Count { group, walk } => put!(out; 6_u8, group, walk),
            Self::Timers { group, from, until, limit } => put!(out; 8_u8, group, from, until, limit),
            Self::ScanGroups { groups, prefix, listing, after, limit, bytes_max } => put!(out; 9_u8, groups, prefix, listing, after, limit, bytes_max),
            Self::Position { group, prefix } => put!(out; 10_u8, group, prefix),
            Self::DryRun { group, command, since } => put!(out; 12_u8, group, command, since),
            Self::Namespace { group, query } => put!(out; 13_u8, group, **query),
            Self::Branches { group } => put!(out; 14_u8, group),
            Self::Inspect(inspection) => put!(out; 16_u8, **inspection),
            Self::Pinned(query) => put!(out; 17_u8, **query),
            Self::GetGroup { group, keys, keys_only } => put!(out; 15_u8, group, keys, keys_only),
        }
    }
}

/// Shares its numbers with [`Query`].
#[rustfmt::skip]
impl Encode for EventQuery {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Watch { positions, prefix, limit, bytes_max, expiries: false } => put!(out; 2_u8, positions, prefix, limit, bytes_max),
            Self::Watch { positions, prefix, limit, bytes_max, expiries: true } => put!(out; 7_u8, positions, prefix, limit, bytes_max),
            // The filter is in the trace already, in the frames that built it.
            Self::Changes { positions, bytes_max, .. } => put!(out; 11_u8, positions, bytes_max),
        }
    }
}

/// Shares its numbers with [`Response`].
impl Encode for QueryResult {
    fn encode(&self, out: &mut Vec<u8>) {
        if !self.holders.is_empty() {
            put!(out; 18_u8, self.holders);
        }
        if self.is_unfinished() {
            put!(out; u8::MAX, self.step_records);
        } else if let Some(found) = self.inspected() {
            put!(out; u8::MAX - 1);
            postcard::to_extend(&found, out).expect("a vector takes every value");
        } else {
            put!(out; self.clone().into_response());
        }
    }
}

#[rustfmt::skip]
impl Encode for Role {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Follower => put!(out; 0_u8),
            Self::PreCandidate => put!(out; 1_u8),
            Self::Candidate => put!(out; 2_u8),
            Self::Leader => put!(out; 3_u8),
        }
    }
}

#[rustfmt::skip]
impl Encode for PeerState {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Probe => put!(out; 0_u8),
            Self::Replicate => put!(out; 1_u8),
            Self::Snapshot => put!(out; 2_u8),
        }
    }
}

by_fields! {
    Recovery: gone, term, committed;
    Replicas: voters, outgoing, learners, leader;
    WatchPage: events, cursor;
    Holder: group, index, coordinator_group, read_at, has_expired;
    Failure: kind, applied, message, leader, actual, oldest;
    NodeStatus: node, cluster, boot, ready, halted, calls, groups, members, map, stored_bytes;
    MapStatus: revision, version, awaited, removed, group;
    GroupStatus: group, replicas, leader, replica;
    ReplicaStatus: role, term, last_index, last_term, commit_index, commit_term, applied_index,
        flushed_index, released_index, ready, in_doubt, asleep, configuration, lease_until, peers;
    Configuration: voters, outgoing, learners, learners_next, witnesses, auto_leave;
    PeerStatus: id, state, match_index, next_index, last_contact;
}

by_serde! {
    norikv_node::ports::Inspection, norikv_node::ports::PinnedQuery,
    norikv_protocol::Resume, norikv_protocol::SnapshotId,
    (), bool, u8, u16, u32, u64, i64, [u8; 8], String, Bytes, (GroupId, LogIndex),
    Applied, ErrorKind, GroupId, LogIndex, Mono, NodeId, ShardId, Term, Version, WallMs,
    Box<ClusterMap>, Leaders, MapChange,
    raft::Configuration, raft::Entries, raft::IndexRange, raft::Persist, raft::Reader, raft::WriteId,
    Consistency, Expect, Member, Page, StepAnswer, WatchEvent,
    Branches, Cut, Executed, GroupPosition, Txn,
    EditResult, Listing, Walk, Walked, BTreeSet<(GroupId, LogIndex)>,
    Chunk, Decided, Directory, Event, TrafficClass, Origin, PortError, Pressure, ReadToken, RequestId,
    Reservation, SessionId, Damage, Duration, (GroupId, u64),
    Corruption, RepairRequest, RepairResponse, SalvagePage,
    ReplicaComparison, VerifyRequest, VerifyResponse,
    NamespaceQuery, namespace::Request, namespace::Response,
}

impl<T: Encode> Encode for Option<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            None => put!(out; 0_u8),
            Some(value) => put!(out; 1_u8, value),
        }
    }
}

impl<T: Encode, E: Encode> Encode for Result<T, E> {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Ok(value) => put!(out; 0_u8, value),
            Err(error) => put!(out; 1_u8, error),
        }
    }
}

impl<T: Encode> Encode for Vec<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.len() as u64).encode(out);
        self.iter().for_each(|item| item.encode(out));
    }
}

/// Marks the token of a read of events, which shares its number with a query in a trace.
const EVENTS: u64 = 1 << 63;
