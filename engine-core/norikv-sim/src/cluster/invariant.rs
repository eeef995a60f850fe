//! The invariants that must hold after every step. They are checked against the messages that nodes
//! send and the data that they store.
//!
//! **Invariant: a check uses only the inputs and outputs of nodes and the contents of their disks
//! after a crash.** It never inspects a node's internal state, so it would also work on the trace
//! of a real cluster. Each check has its own file, which starts with the rule that it enforces.

mod acknowledged;
pub(crate) mod answered;
pub(crate) mod apart;
mod applied;
pub(crate) mod bounded;
mod configuration;
pub(crate) mod content;
mod convergence;
mod copied;
mod election;
pub(crate) mod fresh;
mod hard_state;
mod leader;
pub(crate) mod lease;
mod log_matching;
mod model;
mod moved;
pub(crate) mod namespaces;
mod once;
pub(crate) mod placed;
mod recovered;
mod removed;
mod said;
mod scanned;
pub(crate) mod serial;
mod term_log;
mod time;
mod voted;
mod watched;
pub(crate) mod zones;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_node::SessionId;
use norikv_node::command::{Command, Decided};
use norikv_placement::SHARD_COUNT;
use norikv_types::{GroupId, LogIndex, Mono, NodeId, ShardId, Term, Version};

pub(crate) use self::answered::Floor;
use self::applied::AppliedHistory;
pub(crate) use self::configuration::is_quorum;
use self::content::Contents;
pub(crate) use self::convergence::Convergence;
use self::election::Leaders;
pub(crate) use self::lease::Lease;
use self::log_matching::Entries;
use self::model::Model;
use self::namespaces::{NamespaceCheck, Namespaces};
use self::once::IdempotencyKeys;
use self::recovered::Replica;
use self::removed::CommittedConfigurations;
use self::serial::Serial;
use self::time::{Jumps, Time};
use self::voted::Votes;
use crate::cluster::Violation;
use crate::cluster::host::RecoveredGroup;

/// The state of all invariant checks.
#[derive(Debug, Default)]
pub(crate) struct Invariants {
    groups: BTreeMap<GroupId, GroupState>,
    replicas: BTreeMap<(NodeId, GroupId), Replica>,
    /// Snapshots that are being installed.
    installing: BTreeMap<(NodeId, SessionId), (GroupId, Version)>,
    /// The log indexes of the invitations whose replicas are about to begin.
    pub(crate) invited: BTreeMap<(NodeId, GroupId), LogIndex>,
    /// Stale leaders: another node already leads their group in a later term.
    stale_leaders: BTreeSet<(NodeId, GroupId)>,
    /// The fewest voters that the operator has asked for.
    pub(crate) replication: usize,
    /// The number of data groups.
    group_count: u32,
    floor: Floor,
    now: Mono,
    pub(crate) jumps: Jumps,
    pub(crate) serial: Serial,
    pub(crate) namespaces: Namespaces,
    /// Checks the entries of namespaces. It is set with their clients, so that other programs link no model.
    pub(crate) check_namespace: Option<NamespaceCheck>,
}

#[derive(Debug, Default)]
struct GroupState {
    leaders: Leaders,
    entries: Entries,
    applied: AppliedHistory,
    idempotency_keys: IdempotencyKeys,
    votes: Votes,
    contents: Contents,
    model: Model,
    /// The [step](Serial::step) at which each entry was first applied.
    steps: Vec<(LogIndex, u64)>,
    committed_config: CommittedConfigurations,
    time: Time,
}

impl GroupState {
    /// The step at which the entry at `index` was first applied.
    fn step_of(&self, index: LogIndex) -> u64 {
        self.steps[self.steps.partition_point(|(other, _)| *other < index)].1
    }

    /// The last entry that had been applied at `step`.
    fn index_at(&self, step: u64) -> LogIndex {
        let past = &self.steps[..self.steps.partition_point(|(_, other)| *other <= step)];
        past.last().map_or(LogIndex(0), |(index, _)| *index)
    }
}

impl Invariants {
    /// Creates the checks for a run with the replication factor `replication`.
    pub(crate) fn new(replication: usize, group_count: u32) -> Self {
        Self {
            replication,
            group_count,
            ..Self::default()
        }
    }

    /// Sets the current time for the following checks.
    pub(crate) const fn set_time(&mut self, now: Mono) {
        self.now = now;
    }

    /// Checks and records a node's request to persist Raft state.
    pub(crate) fn persist(
        &mut self,
        node: NodeId,
        group: GroupId,
        persist: &raft::Persist,
    ) -> Result<(), Violation> {
        self.check_moves(node, group, persist)?;
        let state = self.groups.entry(group).or_default();
        let replica = self.replicas.entry((node, group)).or_default();
        let erases = !replica.is_present() && removed::is_erase(persist);
        if let Some(hard_state) = persist.hard_state.as_ref().filter(|_| !erases) {
            hard_state::check(node, group, replica.issued_hard_state(), hard_state)?;
        }
        leader::only_appends(node, group, replica, persist)?;
        leader::check_membership_change(node, group, replica, persist)?;
        replica.issue(persist);
        let configurations = &mut replica.configurations;
        configurations.add_repaired(&persist.rewrites);
        configurations.append(node, group, &persist.entries)?;
        for entry in persist.rewrites.iter().chain(&persist.entries) {
            let before = replica.issued.term_at(entry.index.prev());
            state.entries.check(node, group, entry, before)?;
        }
        for entry in &persist.entries {
            if replica.leads == Some(entry.term) {
                state.time.proposed(entry.version(), self.now);
            }
        }
        Ok(())
    }

    /// Records that a node was notified that a write is durable.
    pub(crate) fn durable(&mut self, node: NodeId, group: GroupId, write: raft::WriteId) {
        self.replicas
            .entry((node, group))
            .or_default()
            .durable(write);
    }

    /// Checks a Raft message that a node sends.
    pub(crate) fn said(
        &mut self,
        node: NodeId,
        to: NodeId,
        group: GroupId,
        message: &raft::Message,
    ) -> Result<(), Violation> {
        match self.replicas.get(&(node, group)) {
            Some(replica) => said::check(node, to, group, replica, message)?,
            None => return Err(said::without_a_replica(node, group)),
        }
        let state = self.groups.entry(group).or_default();
        state.votes.check(node, to, group, message)
    }

    /// Checks and records a node's role change.
    pub(crate) fn role_changed(
        &mut self,
        node: NodeId,
        group: GroupId,
        role: raft::Role,
        term: Term,
    ) -> Result<(), Violation> {
        let replica = self.replicas.entry((node, group)).or_default();
        replica.leads = (role == raft::Role::Leader).then_some(term);
        replica.commits = false;
        self.stale_leaders.remove(&(node, group));
        if role != raft::Role::Leader {
            return Ok(());
        }
        let state = self.groups.entry(group).or_default();
        state.leaders.check(node, group, term)?;
        self.namespaces.note_election(group, term, self.now);
        if let Some(configuration) = replica.configurations.current() {
            let votes = |voter| voter == node || state.votes.was_sent(voter, term, node);
            if !is_quorum(configuration, votes) {
                return Err(Violation::ElectedByFew { node, group, term });
            }
        }
        state
            .applied
            .check_leader(node, group, term, &replica.issued)?;
        let older = self.replicas.iter().filter(|((_, own), replica)| {
            *own == group && replica.leads.is_some_and(|leads| leads < term)
        });
        self.stale_leaders.extend(older.map(|(own, _)| *own));
        Ok(())
    }

    /// Checks and records an advance of a node's commit index.
    pub(crate) fn commit_advanced(
        &mut self,
        node: NodeId,
        group: GroupId,
        commit_index: LogIndex,
    ) -> Result<(), Violation> {
        let Some(replica) = self.replicas.get_mut(&(node, group)) else {
            return Ok(());
        };
        leader::commits_own_term(node, group, replica, commit_index)?;
        replica.commits |= replica.leads.is_some();
        replica.committed = replica.committed.max(commit_index);
        let Some(committed) = leader::committed_by_counting(replica, commit_index) else {
            return Ok(());
        };
        let Some(configuration) = replica.configurations.current().cloned() else {
            return Ok(());
        };
        let holds = |voter| {
            let replica = self.replicas.get(&(voter, group));
            replica.is_some_and(|replica| replica.holds(committed))
        };
        // The quorum may have included a voter that has since been removed. In that case other
        // nodes have already applied the entry.
        let state = self.groups.get(&group);
        let known = state.is_some_and(|state| state.applied.is_applied(committed));
        if known || is_quorum(&configuration, holds) {
            return Ok(());
        }
        Err(Violation::CommittedByFew {
            node,
            group,
            committed,
        })
    }

    /// Whether one of the members in `up` is a leader that has committed an entry, and no member in
    /// `up` has seen a later term.
    pub(crate) fn is_led(&self, group: GroupId, up: impl Iterator<Item = NodeId>) -> bool {
        let newest = self.configuration(group);
        let members = up.filter(|node| newest.is_none_or(|newest| newest.contains(*node)));
        let replicas = members.filter_map(|node| self.replicas.get(&(node, group)));
        let replicas = replicas.filter(|replica| replica.is_present());
        let leads = |replica: &Replica| replica.leads.filter(|_| replica.commits);
        let (led, known) = replicas.fold((None, Term(0)), |(led, known), replica| {
            let term = replica.issued_hard_state().term;
            (led.max(leads(replica)), known.max(term))
        });
        led == Some(known)
    }

    /// The groups in which `node` is a stale leader: another node leads them in a later term.
    pub(crate) fn stale_leader_groups(&self, node: NodeId) -> impl Iterator<Item = GroupId> {
        let from = (node, GroupId(0));
        let to = (node, GroupId(u32::MAX));
        self.stale_leaders.range(from..=to).map(|(_, group)| *group)
    }

    /// Checks that no value still waits for its expiry event.
    pub(crate) fn all_expiries_decided(&self) -> Result<(), Violation> {
        for (&group, state) in &self.groups {
            if let Some(index) = state.model.awaited_expiry() {
                return Err(Violation::ExpiryMissing { group, index });
            }
        }
        Ok(())
    }

    /// The number of shards in each group.
    fn shard_count(&self) -> u16 {
        SHARD_COUNT / u16::try_from(self.group_count.max(1)).unwrap_or(SHARD_COUNT)
    }

    fn group_of_shard(&self, shard: ShardId) -> GroupId {
        GroupId((shard.0 / self.shard_count()).into())
    }

    /// Checks the digest of a replica's content after it has applied all entries up to `at`.
    pub(crate) fn content(
        &mut self,
        node: NodeId,
        group: GroupId,
        at: Version,
        digest: u64,
    ) -> Result<(), Violation> {
        let state = self.groups.entry(group).or_default();
        state.contents.check(node, group, at, digest)
    }

    /// Checks the entries that a node passes to its apply worker.
    pub(crate) fn apply(
        &mut self,
        node: NodeId,
        group: GroupId,
        entries: &[raft::Entry],
    ) -> Result<(), Violation> {
        let state = self.groups.entry(group).or_default();
        state.applied.check(node, group, entries)?;
        state.committed_config.apply(entries);
        Ok(())
    }

    /// Checks the outcomes that a node's apply worker computed for `entries`.
    pub(crate) fn decided(
        &mut self,
        node: NodeId,
        group: GroupId,
        entries: &[raft::Entry],
        results: &[Decided],
    ) -> Result<(), Violation> {
        let shard_count = self.shard_count();
        let state = self.groups.entry(group).or_default();
        let fresh = state.applied.check_outcomes(node, group, results)?;
        for (entry, decided) in entries.iter().zip(results) {
            if decided.version.index < fresh {
                continue;
            }
            let (at, outcome, serial) = (entry.version(), &decided.outcome, &mut self.serial);
            serial.step += 1;
            state.steps.push((at.index, serial.step));
            state.idempotency_keys.check(group, entry, decided)?;
            if let raft::Payload::Command(bytes) = &entry.payload
                && let Ok(command) = Command::decode(bytes)
            {
                let (model, index) = (&mut state.model, at.index);
                let is_locked = |key: &_, now| serial.is_locked(key, now);
                let applied = model.apply(at, &command, outcome, shard_count, &is_locked);
                applied.map_err(|expected| Violation::DecidedWrong {
                    group,
                    index,
                    outcome: format!("{outcome:?}"),
                    expected,
                })?;
                let checked = serial.check((group, at), &command, outcome, model);
                checked.map_err(|what| Violation::NotSerial { group, index, what })?;
                if let Some(check) = self.check_namespace {
                    let entry = namespaces::Applied {
                        group,
                        at,
                        rules: command.namespace_rules,
                        time: model.now,
                        proposed_at: state.time.proposed_at(at).unwrap_or(self.now),
                        jumps: self.jumps.unchecked_time(),
                    };
                    check(&mut self.namespaces, entry, &command.operation, outcome)?;
                }
            }
            state.time.check(group, entry, self.jumps.allowed_ms())?;
        }
        Ok(())
    }

    /// Checks and records a write that is acknowledged to a client.
    pub(crate) fn acknowledged(
        &mut self,
        group: GroupId,
        version: Version,
    ) -> Result<(), Violation> {
        let floor = self.floor.entry(group).or_insert(version.index);
        *floor = version.index.max(*floor);
        let (at, committed_config) = self.committed_config(group).unzip();
        let of_group = self.replicas.iter().filter(|((_, own), replica)| {
            *own == group && replica.is_present() && Some(replica.configurations.index()) > at
        });
        let later = of_group.filter_map(|(_, replica)| replica.configurations.current());
        let in_force = later.chain(committed_config);
        let holds = |node| {
            let replica = self.replicas.get(&(node, group));
            replica.is_some_and(|replica| replica.holds(version))
        };
        acknowledged::check(group, in_force, holds, version)
    }

    /// Records that a node has started to install a snapshot.
    pub(crate) fn install(
        &mut self,
        node: NodeId,
        session: SessionId,
        group: GroupId,
        at: Version,
    ) {
        self.installing.insert((node, session), (group, at));
    }

    /// Records that a node was notified that a snapshot is durably installed.
    pub(crate) fn installed(
        &mut self,
        node: NodeId,
        session: SessionId,
        configuration: Option<raft::Configuration>,
    ) {
        if let Some((group, at)) = self.installing.remove(&(node, session)) {
            let replica = self.replicas.entry((node, group)).or_default();
            replica.installed(at);
            replica.configurations.install(at.index, configuration);
        }
    }

    /// Records that a node discarded its log up to `up_to`.
    pub(crate) fn released(&mut self, node: NodeId, group: GroupId, up_to: LogIndex) {
        self.replicas
            .entry((node, group))
            .or_default()
            .release(up_to);
    }

    /// Checks the state that a restarted node recovered from its disk.
    pub(crate) fn restarted(
        &mut self,
        node: NodeId,
        found: &RecoveredGroup,
    ) -> Result<(), Violation> {
        let group = found.group;
        self.stale_leaders.remove(&(node, group));
        let state = self.groups.entry(group).or_default();
        state.committed_config.founded(&found.founders);
        self.replicas
            .entry((node, group))
            .or_default()
            .restart(node, found)
    }

    /// Checks the state from which a rejoining replica continues.
    pub(crate) fn rejoined(
        &mut self,
        node: NodeId,
        found: &RecoveredGroup,
    ) -> Result<(), Violation> {
        let replica = self.replicas.entry((node, found.group)).or_default();
        replica.rejoin(node, found)
    }

    /// Whether a replica has lost log entries that it may have acknowledged.
    pub(crate) fn is_lacking(&self, node: NodeId, group: GroupId) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(|own| own.is_present() && own.is_lacking())
    }

    /// Whether a replica may have forgotten its vote.
    pub(crate) fn is_doubtful(&self, node: NodeId, group: GroupId) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(|own| own.is_present() && own.is_doubtful())
    }

    /// The last entries of a node's log: index and term.
    pub(crate) fn log_tail(
        &self,
        node: NodeId,
        group: GroupId,
        count: usize,
    ) -> (Vec<(LogIndex, Term)>, LogIndex) {
        self.replicas
            .get(&(node, group))
            .map_or_else(Default::default, |replica| {
                (replica.issued.tail(count), replica.durable.last().index)
            })
    }

    /// The last index that any replica has applied.
    pub(crate) fn last_applied(&self, group: GroupId) -> LogIndex {
        let state = self.groups.get(&group);
        state.map_or(LogIndex(0), |state| state.applied.last())
    }

    /// The term of the entry that the replicas apply at `index`, if one has.
    pub(crate) fn applied_term(&self, group: GroupId, index: LogIndex) -> Option<Term> {
        self.groups.get(&group)?.applied.term_at(index)
    }

    /// Whether the log of `node` has lost the entry at `index` to damage.
    pub(crate) fn is_unreadable(&self, node: NodeId, group: GroupId, index: LogIndex) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(|replica| replica.issued.lost_term(index).is_some())
    }

    /// Whether the disk of `node` holds the committed entry `version`.
    pub(crate) fn is_durable(&self, node: NodeId, group: GroupId, version: Version) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(|replica| {
            version.index <= replica.durable.base().index
                || replica.durable.term_at(version.index) == Some(version.term)
        })
    }
}

#[cfg(test)]
mod tests;
