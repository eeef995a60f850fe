//! Snapshots: how a follower that lacks compacted entries catches up (Raft §7).
//!
//! **Invariant: nothing is handed out for application while a snapshot is being installed, and the
//! state never goes back.** The data does not pass through the machine: the leader's host exports
//! and sends it, the follower's host receives and installs it. A snapshot at or below the commit
//! index is ignored, unless it covers missing entries of a corrupt log. After an installation the
//! log is kept if it contains the snapshot's last entry, and dropped if not.

use norikv_types::{LogIndex, NodeId, Term};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{AppendOutcome, AppendReply, Body, Configuration, Event, SnapshotMeta};

impl Raft {
    /// The host exported a snapshot for a peer, or failed to.
    pub(super) fn snapshot_exported(&mut self, to: NodeId, snapshot: Option<SnapshotMeta>) {
        assert!(
            snapshot.is_none_or(|snapshot| snapshot.index <= self.applier.applied_index()),
            "an exported snapshot must not be ahead of the applied index"
        );
        if let RoleState::Leader(leader) = &mut self.role {
            leader.replication.snapshot_exported(to, snapshot);
        }
    }

    /// The transfer of a snapshot ended.
    pub(super) fn snapshot_sent(&mut self, to: NodeId, ok: bool) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader
                .replication
                .snapshot_sent(to, ok, leader.reads.round());
        }
    }

    /// A snapshot has arrived in full and was checked.
    pub(super) fn snapshot_received(&mut self, from: NodeId, term: Term, snapshot: SnapshotMeta) {
        if term < self.term {
            let reply = AppendReply {
                round: 0,
                outcome: AppendOutcome::Outdated,
            };
            self.send(from, Body::AppendReply(reply));
            return;
        }
        self.follow(from, term);
        let fills =
            (self.repair.unfilled_from()).is_some_and(|unfilled| unfilled <= snapshot.index);
        let helps = snapshot.index > self.commit_index
            || (fills && snapshot.index > self.applier.handed_out_index());
        if helps {
            self.applier.install(snapshot, &mut self.outbox);
        }
        self.acknowledge(self.follower.round(), false);
    }

    /// Reports that the host could not complete an
    /// [`Output::InstallSnapshot`](crate::Output::InstallSnapshot). The state machine must be
    /// unchanged. The leader sends another snapshot, as it would after a crash.
    pub fn abandon_install(&mut self) {
        self.applier.abandon_install();
        self.dirty = true;
    }

    /// The snapshot is installed and durable.
    pub(super) fn snapshot_installed(
        &mut self,
        snapshot: SnapshotMeta,
        configuration: Option<Configuration>,
    ) {
        self.applier.installed(snapshot);
        let log_kept =
            self.log.contains(snapshot.version()) && !self.repair.is_unknown(snapshot.index);
        #[cfg(feature = "mutants")]
        let log_kept = log_kept && !mutants::drops_log_at_snapshot();
        if self.is_damaged() && log_kept {
            // Lost entries that the snapshot covers are no longer needed, and cannot be sent to a
            // peer.
            self.log.compact(snapshot.index);
        }
        if log_kept {
            self.repair.compact(snapshot.index);
            self.durability.covered(snapshot.index);
            self.follower.received(snapshot.index);
        } else {
            assert!(
                !matches!(self.role, RoleState::Leader(_)),
                "a leader's log holds everything committed"
            );
            self.repair
                .reset(snapshot.index, self.log.last_index(), self.term);
            self.log.reset(snapshot);
            self.durability.stage_reset(snapshot);
            self.follower.reset_to(snapshot.index);
        }
        self.membership
            .install(snapshot.index, configuration, log_kept);
        if snapshot.index > self.commit_index {
            self.commit(snapshot.index);
        }
        self.outbox
            .event(Event::SnapshotInstalled { snapshot, log_kept });
        self.configuration_changed();
        self.acknowledge(self.follower.round(), false);
        self.advance_commit();
    }

    /// Forgets entries that the host no longer needs here.
    pub(super) fn compact(&mut self, index: LogIndex) {
        assert!(
            index <= self.applier.applied_index(),
            "cannot compact beyond the applied index"
        );
        self.repair.compact(index);
        self.log.compact(index);
    }
}
