//! The closed types and the node of the first releases, as wrappers over today's.
//!
//! **Invariant: nothing here ever grows, and the node does not use it.** Each type keeps its
//! released fields, variants and serde form. [`Frozen`] converts it to today's type and back.
#![expect(deprecated, reason = "this module defines the deprecated items")]
#![expect(missing_docs, reason = "today's types document fields and variants")]

#[macro_use]
mod macros;

pub(crate) mod calls;
pub(crate) mod command;
pub(crate) mod config;
pub mod driver;
pub(crate) mod io;
pub(crate) mod node;
pub(crate) mod status;
pub(crate) mod storage;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft as raft;
use norikv_placement::{Access, ClusterMap, NodeEntry};
use norikv_protocol as protocol;
use norikv_types as types;

pub use self::calls::downgrade_result;

/// A released type, for which today's code has the type `Current`.
pub trait Frozen<Current>: Sized {
    /// Converts to today's type.
    fn upgrade(self) -> Current;

    /// Converts from today's type. `None` for a variant that was added after the release.
    fn downgrade(current: Current) -> Option<Self>;
}

/// Downgrades a value that has a released form by its construction.
fn freeze<Current, Released: Frozen<Current>>(current: Current) -> Released {
    Released::downgrade(current).unwrap_or_else(|| unreachable!("a released value came back"))
}

impl<Current, T: Frozen<Current>> Frozen<Vec<Current>> for Vec<T> {
    fn upgrade(self) -> Vec<Current> {
        self.into_iter().map(T::upgrade).collect()
    }

    fn downgrade(current: Vec<Current>) -> Option<Self> {
        current.into_iter().map(T::downgrade).collect()
    }
}

impl<Current, T: Frozen<Current>> Frozen<Option<Current>> for Option<T> {
    fn upgrade(self) -> Option<Current> {
        self.map(T::upgrade)
    }

    fn downgrade(current: Option<Current>) -> Option<Self> {
        current.map_or(Some(None), |current| T::downgrade(current).map(Some))
    }
}

impl<A, B, T: Frozen<A>, E: Frozen<B>> Frozen<Result<A, B>> for Result<T, E> {
    fn upgrade(self) -> Result<A, B> {
        self.map(T::upgrade).map_err(E::upgrade)
    }

    fn downgrade(current: Result<A, B>) -> Option<Self> {
        match current {
            Ok(value) => T::downgrade(value).map(Ok),
            Err(error) => E::downgrade(error).map(Err),
        }
    }
}

unchanged! {
    (), bool, u16, u32, u64, i64, String, Bytes, Duration, (types::GroupId, types::LogIndex),
    types::Applied, types::ErrorKind, types::GroupId, types::LogIndex, types::Mono, types::NodeId,
    types::ShardId, types::Term, types::Version, types::WallMs,
    Access, ClusterMap, Box<ClusterMap>, NodeEntry,
    raft::Configuration, raft::Entries, raft::IndexRange, raft::Persist, raft::Reader, raft::WriteId,
    protocol::Expect, protocol::Member, protocol::Page, protocol::StepAnswer,
    protocol::Transaction, protocol::WatchEvent,
    crate::Beginning, crate::Chunk, crate::Directory, crate::Event, crate::InitialCluster,
    crate::Lane, crate::Origin, crate::PortError, crate::Pressure, crate::ReadToken,
    crate::RequestId, crate::SessionId,
    driver::ApplyTask, driver::JobTask, driver::PersistTask, driver::SnapshotTask,
}
