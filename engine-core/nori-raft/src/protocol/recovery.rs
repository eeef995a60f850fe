//! An operator's request to continue without a majority, and why a replica rejects it.

use alloc::vec::Vec;

use norikv_types::{NodeId, Term, Version};
use serde::{Deserialize, Serialize};

/// The parameters of [`Input::Recover`](crate::Input::Recover), collected from the operator and the
/// surviving replicas of a group that has lost its majority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// The nodes that are permanently lost.
    pub gone: Vec<NodeId>,
    /// The highest term that any surviving replica has seen.
    pub term: Term,
    /// The latest entry that any surviving replica knows to be committed, or `Version::default()`
    /// if there is none.
    pub committed: Version,
}

/// The reason why a replica rejected an [`Input::Recover`](crate::Input::Recover).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryFault {
    /// The replica heard from a leader within an election timeout, or started too recently to tell.
    #[error("the group has a leader, or had one recently")]
    HasLeader,
    /// The remaining voters can still elect a leader.
    #[error("the group still has a majority without the nodes that are gone")]
    HasMajority,
    /// The replica's own node is listed in [`Recovery::gone`].
    #[error("the replica's own node is listed as gone")]
    Gone,
    /// The replica is not a member, or is a witness and therefore stores no commands.
    #[error("the replica holds no data of the group")]
    NoData,
    /// The replica has lost entries or votes because its log is corrupt.
    #[error("the replica's log is corrupt")]
    Damaged,
    /// A snapshot is being installed.
    #[error("the replica is installing a snapshot")]
    Installing,
    /// The replica's log is missing an entry that another surviving replica knows to be committed.
    #[error("the replica lacks committed entries that another survivor has")]
    Behind,
    /// The next term would exceed the largest term that a message may carry.
    #[error("the term has reached its maximum")]
    NoTerm,
}
