//! After a crash a node finds everything that was reported durable, and then a prefix of what was
//! still being written: a write of many entries may have reached the disk in part. Damaged entries
//! are reported, to the replica too: nothing is cut silently.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use nori_raft::{Configuration, Entry, HardState, Persist, Restored, WriteId};
use norikv_node::GroupLog;
use norikv_types::{LogIndex, NodeId, Term, Version};

use super::configuration::Configurations;
use super::term_log::TermLog;
use crate::cluster::Violation;
use crate::cluster::host::RecoveredGroup;

/// Whether there is a replica.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// There is none: it never existed, or what it held is erased.
    #[default]
    None,
    /// It exists, and keeps the promises that are durable here.
    Present,
    /// It is removed, and what it holds is being erased.
    Erasing,
    /// It gives up its log, and will continue from its tables.
    Rejoining,
    /// Its disks are lost. What it had acknowledged before was still right.
    Lost,
}

/// One replica's log as it was given out and as it is known to be durable.
#[derive(Debug, Clone, Default)]
pub(crate) struct Replica {
    pub(super) presence: Presence,
    /// The newest configuration that was committed when it began; 0: it is one of the first
    /// replicas.
    pub(super) created_after: LogIndex,
    /// Whether its node has stored the position of its invitation.
    pub(super) has_stored_invitation: bool,
    pub(super) issued: TermLog,
    issued_hard_state: HardState,
    pub(super) durable: TermLog,
    durable_hard_state: HardState,
    /// The last snapshot that is durable in the storage; the log may hear of it later.
    installed: LogIndex,
    /// A snapshot below `installed`, for which `durable` lacks the entries since. The real log may still have
    /// them, because a release need not survive a crash. The next start shows whether it does.
    older_snapshot: Option<LogIndex>,
    writing: VecDeque<Write>,
    /// How far the log reached when its end was lost. No later term was known then.
    lost_to: Option<Version>,
    /// It may have forgotten what it promised.
    pub(super) doubtful: bool,
    /// Its disks were put back to an old copy.
    pub(super) is_old_copy: bool,
    /// The term in which it leads.
    pub(super) leads: Option<Term>,
    /// It has committed something since it leads.
    pub(super) commits: bool,
    /// What it knows to be committed.
    pub(super) committed: LogIndex,
    /// The members of the group, by its log.
    pub(super) configurations: Configurations,
}

#[derive(Debug, Clone)]
struct Write {
    write: WriteId,
    hard_state: Option<HardState>,
    reset: Option<Version>,
    rewrites: Vec<Version>,
    entries: Vec<Version>,
}

impl Replica {
    /// A new replica without data; `created_after` is the newest configuration that is committed.
    pub(super) fn empty(created_after: LogIndex) -> Self {
        Self {
            presence: Presence::Present,
            created_after,
            ..Self::default()
        }
    }

    /// Whether there is a replica that promises something.
    pub(super) const fn is_present(&self) -> bool {
        matches!(self.presence, Presence::Present)
    }

    /// Whether messages that it made may still be sent.
    pub(super) const fn may_send(&self) -> bool {
        matches!(
            self.presence,
            Presence::Present | Presence::Erasing | Presence::Rejoining
        )
    }

    /// Whether nothing is left of what it held.
    pub(super) fn is_erased(&self) -> bool {
        self.durable.last() == Version::default()
            && self.durable_hard_state == HardState::default()
            && self.installed == LogIndex(0)
    }

    /// The storage holds nothing of the replica any more.
    pub(super) const fn cleared(&mut self) {
        self.installed = LogIndex(0);
    }

    pub(super) const fn issued_hard_state(&self) -> &HardState {
        &self.issued_hard_state
    }

    pub(super) const fn durable_hard_state(&self) -> &HardState {
        &self.durable_hard_state
    }

    pub(super) fn issue(&mut self, persist: &Persist) {
        let write = Write {
            write: persist.write,
            hard_state: persist.hard_state,
            reset: persist.reset.map(|snapshot| snapshot.version()),
            rewrites: (persist.rewrites.iter())
                .map(|entry| entry.version())
                .collect(),
            entries: persist
                .entries
                .iter()
                .map(|entry| entry.version())
                .collect(),
        };
        write.take_effect(&mut self.issued, &mut self.issued_hard_state);
        self.writing.push_back(write);
    }

    pub(super) fn durable(&mut self, write: WriteId) {
        while self.writing.front().is_some_and(|own| own.write <= write) {
            if let Some(own) = self.writing.pop_front() {
                own.take_effect(&mut self.durable, &mut self.durable_hard_state);
            }
        }
        self.clear_repaired_loss();
    }

    pub(super) fn installed(&mut self, at: Version) {
        // A replica whose storage is unreadable may take an older snapshot, if its log has the entries since.
        let can_replay = self.durable.base().index <= at.index
            && self.installed <= self.durable.last().index
            && self.durable.first_lost_after(at.index).is_none();
        if can_replay || at.index > self.installed {
            self.installed = at.index;
        }
        self.older_snapshot = (at.index < self.installed).then_some(at.index);
        self.clear_repaired_loss();
    }

    /// If the log agrees with a leader's up to its former end, or into a later term, it has
    /// everything back (leader completeness, Raft §5.4.3).
    fn clear_repaired_loss(&mut self) {
        let last = self.durable.last();
        let reached = last.index.max(self.installed);
        self.lost_to = (self.lost_to).filter(|lost| reached < lost.index && last.term <= lost.term);
    }

    /// Whether it lacks something of what it may have promised.
    pub(super) fn is_lacking(&self) -> bool {
        self.doubtful || self.lost_to.is_some() || self.first_lost().is_some()
    }

    /// Whether it may have forgotten its vote. Only a new replica ends that doubt.
    pub(super) const fn is_doubtful(&self) -> bool {
        self.doubtful
    }

    fn first_lost(&self) -> Option<LogIndex> {
        self.durable.first_lost_after(self.installed)
    }

    /// Whether the entry survives a crash here, in the log or in the storage.
    pub(super) fn holds(&self, version: Version) -> bool {
        version.index <= self.durable.base().index.max(self.installed)
            || self.durable.term_at(version.index) == Some(version.term)
    }

    /// Up to here everything survives a crash.
    pub(super) fn durable_index(&self) -> LogIndex {
        self.durable.last().index.max(self.installed)
    }

    /// Whether the log up to `index`, as the node issued it, survives a crash. The durable entries
    /// there may still be older ones that a write under way replaces.
    pub(super) fn is_durable_up_to(&self, index: LogIndex) -> bool {
        index <= self.durable.base().index.max(self.installed)
            || (index <= self.durable_index()
                && self.durable.term_at(index) == self.issued.term_at(index)
                && self.first_lost().is_none_or(|lost| index < lost))
    }

    pub(super) fn release(&mut self, up_to: LogIndex) {
        self.issued.release(up_to);
        self.durable.release(up_to);
    }

    /// Compares with what was found, and goes on from what the node starts with. The founders are
    /// the configuration in force until the log has one.
    pub(super) fn restart(
        &mut self,
        node: NodeId,
        found: &RecoveredGroup,
    ) -> Result<(), Violation> {
        let RecoveredGroup {
            group, restored, ..
        } = found;
        let group = *group;
        if self.presence == Presence::Lost && !found.exists {
            return Ok(());
        }
        // After corruption of its origin and its log, a rebuilt node cannot tell that it was never invited. It
        // starts an empty replica that does not vote, and that owes nothing for the one on the lost disks.
        if self.presence == Presence::Lost
            && restored.amnesia
            && restored.last_index() == LogIndex(0)
        {
            *self = Self::default();
        }
        let had = self.durable.last();
        let nothing = GroupLog {
            hard_state: HardState::default(),
            start: Version::default(),
            entries: Vec::new(),
            damaged: Vec::new(),
            is_doubtful: false,
        };
        let log = found.log.as_ref().unwrap_or(&nothing);
        // Corruption may have destroyed the reset of an erased replica's log, which then shows any earlier
        // state. That replica owes nothing any more, and it comes back only as one that does not vote.
        let is_erased_log = self.presence == Presence::Erasing && log.is_doubtful;
        let mut possible = is_erased_log || self.explains(log);
        while let Some(write) = self.writing.pop_front() {
            write.begin(&mut self.durable, &mut self.durable_hard_state);
            for entry in &write.entries {
                self.durable.append([*entry]);
                possible |= self.explains(log);
            }
            possible |= write.entries.is_empty() && self.explains(log);
        }
        let has = (log.entries.last()).map_or(log.start, |entry| entry.version());
        // A start that completes an erasure has no replica to tell.
        if !possible || found.exists && !is_damage_reported(log, restored) {
            return Err(Violation::DurableLost {
                node,
                group,
                had,
                has,
            });
        }
        self.resume(node, found, had, has)
    }

    /// Continues a rejoining replica, whose log is empty, from its tables.
    pub(super) fn rejoin(&mut self, node: NodeId, found: &RecoveredGroup) -> Result<(), Violation> {
        assert_eq!(self.presence, Presence::Rejoining);
        self.has_stored_invitation = true;
        self.is_old_copy = false;
        self.resume(
            node,
            found,
            self.durable.last(),
            found.restored.snapshot.version(),
        )
    }

    /// Goes on from what the node starts with. The log `had` and `has` these last entries.
    fn resume(
        &mut self,
        node: NodeId,
        found: &RecoveredGroup,
        had: Version,
        has: Version,
    ) -> Result<(), Violation> {
        let (group, restored) = (found.group, &found.restored);
        // A snapshot that was reported installed must be there again.
        let erasing = self.presence == Presence::Erasing;
        let replays = self.older_snapshot.take() == Some(restored.applied)
            && has_entries_up_to(restored, self.installed);
        if restored.applied < self.installed && !erasing && !replays {
            return Err(Violation::DurableLost {
                node,
                group,
                had: Version {
                    index: self.installed,
                    ..had
                },
                has,
            });
        }
        if !found.exists {
            *self = Self::default();
            return Ok(());
        }
        self.presence = Presence::Present;
        self.installed = restored.applied;
        self.leads = None;
        self.commits = false;
        let entries = restored.entries.iter().map(|entry| entry.version());
        self.durable = TermLog::new(restored.snapshot.version(), entries, &self.durable);
        let lost = (restored.damaged.last()).filter(|lost| lost.from > restored.last_index());
        self.lost_to = lost.map(|lost| Version {
            term: restored.hard_state.term,
            index: lost.up_to,
        });
        self.doubtful = restored.amnesia;
        self.durable_hard_state = restored.hard_state;
        self.issued = self.durable.clone();
        self.issued_hard_state = self.durable_hard_state;
        self.committed = LogIndex(0);
        let first = || Configuration::new(found.founders.iter().copied()).ok();
        let base = restored.configuration.clone().or_else(first);
        self.configurations = Configurations::new(restored.applied, base);
        let after = |entry: &&Entry| entry.index > restored.applied;
        let entries: Vec<Entry> = restored.entries.iter().filter(after).cloned().collect();
        if !restored.damaged.is_empty() {
            self.configurations.add_repaired(&entries);
            return Ok(());
        }
        self.configurations.append(node, group, &entries)
    }

    /// Whether `found` is what was durable, except for what it reports as damaged.
    fn explains(&self, found: &GroupLog) -> bool {
        let own = &self.durable_hard_state;
        let kept = own.term == found.hard_state.term && own.voted_for == found.hard_state.voted_for;
        let older = found.is_doubtful && found.hard_state.term <= own.term;
        if !kept && !older {
            return false;
        }
        let (base, last) = (self.durable.base().index, self.durable.last().index);
        let mut next = found.start.index.next();
        let here = core::iter::once(found.start);
        for entry in here.chain(found.entries.iter().map(|entry| entry.version())) {
            let known = self.durable.term_at(entry.index);
            let lost = self.durable.lost_term(entry.index);
            let is_above = entry.index > base || entry.index == last;
            if is_above && known.or(lost) != Some(entry.term) {
                return false;
            }
            let gap_is_reported =
                (next.0..entry.index.0).all(|index| is_damaged(found, LogIndex(index)));
            if !gap_is_reported {
                return false;
            }
            next = entry.index.next();
        }
        found.is_doubtful || (next.0..=last.0).all(|index| is_damaged(found, LogIndex(index)))
    }
}

/// Whether the log has every entry after the applied one, up to `last`.
fn has_entries_up_to(restored: &Restored, last: LogIndex) -> bool {
    let is_needed = |entry: &&Entry| restored.applied < entry.index && entry.index <= last;
    let count = restored.entries.iter().filter(is_needed).count();
    restored.applied.0 + count as u64 >= last.0
}

fn is_damaged(found: &GroupLog, index: LogIndex) -> bool {
    let mut damaged = found.damaged.iter();
    damaged.any(|stretch| (stretch.from..=stretch.up_to).contains(&index))
}

/// Whether the replica is told of all damaged entries that it has not applied.
fn is_damage_reported(found: &GroupLog, restored: &Restored) -> bool {
    let above = |index: LogIndex| index > restored.applied && index > restored.snapshot.index;
    let is_reset = restored.entries.is_empty() && restored.damaged.is_empty();
    let reported = |index: LogIndex| {
        let mut damaged = restored.damaged.iter();
        is_reset || damaged.any(|stretch| (stretch.from..=stretch.up_to).contains(&index))
    };
    let mut lost = found
        .damaged
        .iter()
        .flat_map(|stretch| stretch.from.0..=stretch.up_to.0);
    (restored.amnesia || !found.is_doubtful)
        && lost.all(|index| !above(LogIndex(index)) || reported(LogIndex(index)))
}

impl Write {
    fn take_effect(&self, log: &mut TermLog, hard_state: &mut HardState) {
        self.begin(log, hard_state);
        log.append(self.entries.iter().copied());
    }

    /// Applies everything except the entries, which are never durable without it.
    fn begin(&self, log: &mut TermLog, hard_state: &mut HardState) {
        if let Some(own) = self.hard_state {
            *hard_state = own;
        }
        if let Some(base) = self.reset {
            log.reset(base);
        }
        for entry in &self.rewrites {
            log.rewrite(*entry);
        }
    }
}

#[test]
fn older_snapshot_loses_nothing_only_if_the_log_has_the_entries_since() {
    let at = |index| Version {
        term: Term(1),
        index: LogIndex(index),
    };
    for (released, must_be_stored) in [(2, 2), (3, 4)] {
        let mut replica = Replica::default();
        replica.durable.append((1..=5).map(at));
        replica.installed(at(4));
        replica.durable.release(LogIndex(released));
        replica.installed(at(2));
        assert_eq!(replica.installed, LogIndex(must_be_stored));
    }
}

#[test]
fn older_snapshot_may_rely_on_entries_whose_release_was_not_durable() {
    let (term, node) = (Term(1), NodeId(1));
    let at = |index| Version {
        term,
        index: LogIndex(index),
    };
    for (kept, is_lost) in [([3, 4, 5], false), ([3, 5, 6], true)] {
        let mut replica = Replica::default();
        replica.durable.append((1..=6).map(at));
        replica.installed(at(4));
        replica.durable.release(LogIndex(3));
        replica.installed(at(2));
        let entry = |index| Entry {
            term,
            index: LogIndex(index),
            payload: nori_raft::Payload::Noop,
        };
        let found = RecoveredGroup {
            group: norikv_types::GroupId(0),
            log: None,
            exists: false,
            founders: Vec::new(),
            restored: Restored {
                applied: LogIndex(2),
                entries: kept.map(entry).into(),
                ..Restored::fresh()
            },
        };
        assert_eq!(replica.resume(node, &found, at(6), at(6)).is_err(), is_lost);
    }
}
