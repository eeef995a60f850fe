//! An operator's request to continue without a majority, and why a replica refuses it.

use alloc::vec::Vec;

use norikv_types::{NodeId, Term, Version};
use serde::{Deserialize, Serialize};

/// Information from the operator and the survivors about a group that lost its majority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// Nodes that never come back.
    pub gone: Vec<NodeId>,
    /// The latest term that any survivor knows.
    pub term: Term,
    /// The newest entry that any survivor knows to be committed, or the default value if there is
    /// none.
    pub committed: Version,
}

/// Why a replica refuses to lead alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryFault {
    /// The replica heard from a leader within an election timeout, or started too recently to tell.
    #[error("the group has a leader, or had one recently")]
    HasLeader,
    /// The voters that are not gone can elect a leader.
    #[error("the group still has a majority without the nodes that are gone")]
    HasMajority,
    /// The replica's own node is listed as gone.
    #[error("the replica's own node is listed as gone")]
    Gone,
    /// The replica is no member, or a witness, which has no commands.
    #[error("the replica holds no data of the group")]
    NoData,
    /// Entries or votes were lost with damaged bytes of its log.
    #[error("the replica's log is corrupt")]
    Damaged,
    /// A snapshot is being installed.
    #[error("the replica is installing a snapshot")]
    Installing,
    /// This log lacks an entry that another survivor knows to be committed.
    #[error("the replica lacks committed entries that another survivor has")]
    Behind,
    /// The next term would exceed the largest term that a message may carry.
    #[error("the term has reached its maximum")]
    NoTerm,
}
