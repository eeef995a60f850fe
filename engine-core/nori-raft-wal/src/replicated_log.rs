//! The one log of a node: entries and hard states of all its groups.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use nori_raft::{Entry, HardState, IndexRange, Persist};
use norikv_types::{GroupId, LogIndex, Version};

use crate::PortError;

/// Appends and reads back entries and hard states of many groups, one sync for all.
///
/// **Invariant: when [`append`](Self::append) returns, all of the batch is durable; after a crash
/// before that any prefix of it may be.** Batches are appended by one thread in the order in which
/// the node gave them out.
pub trait ReplicatedLog: Send + Sync + fmt::Debug {
    /// Appends `batch` in order and makes it durable: one group commit.
    ///
    /// # Errors
    /// `NoSpace`, `SyncFailed`, I/O: no part of the batch may be reported as durable, and the log
    /// refuses all further calls.
    fn append(&self, batch: &[PersistRef<'_>]) -> Result<(), PortError>;

    /// The stored state and entries of `group`; `None` if the log has no record of the group.
    ///
    /// # Errors
    /// `Corrupt` where acknowledged records cannot be read back.
    fn restore(&self, group: GroupId) -> Result<Option<GroupLog>, PortError>;

    /// Reads consecutive durable entries of `group`, from `from` up to `up_to`. Returns at most
    /// `bytes_max` bytes, but at least one entry. Returns no entries if they were released. May run
    /// concurrently with any other method.
    ///
    /// # Errors
    /// `Corrupt` if the entries fail verification; I/O.
    fn read(
        &self,
        group: GroupId,
        from: LogIndex,
        up_to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<Entry>, PortError>;

    /// Releases the entries of `group` at or below `up_to`, and frees space where it can. Returns
    /// entries that are still needed but unreadable, each only once. Their segment can be freed
    /// after the node has rewritten them.
    ///
    /// # Errors
    /// I/O; the call can be retried.
    fn release(
        &self,
        group: GroupId,
        up_to: LogIndex,
    ) -> Result<Vec<(GroupId, IndexRange)>, PortError>;

    /// Makes the log of `group` begin after `at`. Entries up to there are not needed, and may be
    /// damaged; later entries stay. Durable when this returns.
    ///
    /// # Errors
    /// As [`append`](Self::append).
    fn begin_behind(&self, group: GroupId, at: Version) -> Result<(), PortError>;

    /// Stores the origins of replicas, durably and with one sync. A group keeps its origin until its log
    /// is reset to position 0. By default nothing is stored.
    ///
    /// **Releases up to 0.1.2 cannot open a log that has an origin.**
    ///
    /// # Errors
    /// As [`append`](Self::append).
    fn store_origins(&self, origins: &[(GroupId, ReplicaOrigin)]) -> Result<(), PortError> {
        let _ = origins;
        Ok(())
    }

    /// The stored origin of the replica of `group`; `None` if there is none, or if corruption may have
    /// destroyed a later one.
    fn origin(&self, group: GroupId) -> Option<ReplicaOrigin> {
        let _ = group;
        None
    }

    /// The damage that was found when the log was opened.
    fn report(&self) -> LogReport;

    /// A count that grows by the bytes of every append; 0 if the log cannot tell.
    fn appended_bytes(&self) -> u64 {
        0
    }

    /// The bytes that the log takes on the disk; 0 if it cannot tell.
    fn stored_bytes(&self) -> u64 {
        0
    }

    /// By how many bytes the log exceeds the size that a quiet log may keep.
    fn excess_bytes(&self) -> u64 {
        0
    }

    /// Frees the space of released entries, and the space that is set aside for new ones. Call it
    /// when the log has gone quiet. Returns the same as [`release`](Self::release).
    ///
    /// # Errors
    /// I/O; the call can be retried.
    fn shrink(&self) -> Result<Vec<(GroupId, IndexRange)>, PortError> {
        Ok(Vec::new())
    }
}

/// How a replica became a member of its group. This decides from which position on it may vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReplicaOrigin {
    /// It is one of the group's initial members.
    Initial,
    /// A leader whose log ended at this position has invited it; zero if the position is unknown.
    Invited(Version),
}

/// A group's [`Persist`], borrowed for [`ReplicatedLog::append`]. Its parts take effect in the
/// order of the fields. It is stored atomically, except that a log may split a long run of
/// entries: a crash then leaves a prefix of them.
#[derive(Debug, Clone, Copy)]
pub struct PersistRef<'a> {
    /// The group.
    pub group: GroupId,
    /// Replaces the stored one.
    pub hard_state: Option<&'a HardState>,
    /// The group's log begins anew after this position: every entry it holds is void.
    pub reset: Option<Version>,
    /// Copies of entries that the log holds or held, at the same indexes; they truncate nothing.
    pub rewrites: &'a [Entry],
    /// Ascending without gaps; the first one truncates the group's log at its index.
    pub entries: &'a [Entry],
}

impl<'a> PersistRef<'a> {
    /// Borrows a write of `group`.
    #[must_use]
    pub fn new(group: GroupId, persist: &'a Persist) -> Self {
        Self {
            group,
            hard_state: persist.hard_state.as_ref(),
            reset: persist.reset.map(|snapshot| snapshot.version()),
            rewrites: &persist.rewrites,
            entries: &persist.entries,
        }
    }

    /// Stores `hard_state`, and restarts the group's log after `at` without entries.
    #[must_use]
    pub const fn reset(group: GroupId, hard_state: &'a HardState, at: Version) -> Self {
        Self {
            group,
            hard_state: Some(hard_state),
            reset: Some(at),
            rewrites: &[],
            entries: &[],
        }
    }
}

/// A group's state and entries in the log.
#[derive(Debug, Clone, PartialEq)]
pub struct GroupLog {
    /// The newest hard state.
    pub hard_state: HardState,
    /// The (term, index) of the last released entry, or of the last reset; zero for a log that was
    /// neither released nor reset.
    pub start: Version,
    /// The entries after `start`, ascending. The only gaps are those in `damaged`.
    pub entries: Vec<Entry>,
    /// Unreadable entries, in ascending, disjoint ranges. The last range may be the end of the log.
    pub damaged: Vec<IndexRange>,
    /// The newest hard state, and newer entries, may have been in the damaged bytes.
    pub is_doubtful: bool,
}

impl GroupLog {
    /// Whether the group has no history: it was never used, or it was erased.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        (self.hard_state, self.start) == Default::default()
            && self.entries.is_empty()
            && self.damaged.is_empty()
            && !self.is_doubtful
    }
}

/// The damage that was found when a log was opened.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LogReport {
    /// Bytes of acknowledged records that fail their checks.
    pub corrupt_bytes: u64,
    /// Bytes of a torn tail that was cut.
    pub uncertain_bytes: u64,
    /// Groups that are missing entries, or whose newest hard state may be lost.
    pub affected: Vec<GroupId>,
    /// Groups whose newest hard state may be lost. Their local replicas are inactive until they are
    /// replaced.
    pub doubtful: Vec<GroupId>,
    /// Each corrupt range: the object, its start and its exclusive end.
    pub ranges: Vec<(String, u64, u64)>,
}
