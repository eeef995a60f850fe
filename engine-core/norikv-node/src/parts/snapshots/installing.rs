//! Offers complete snapshots to Raft, and installs them.
//!
//! **Invariant: a snapshot that was offered to Raft is neither replaced nor dropped before Raft has
//! decided on it**, and is installed after every entry that was handed out before.

use nori_raft as raft;
use norikv_types::{GroupId, WallMs};

use super::inbound::Phase;
use crate::node::Node;
use crate::parts::lifecycle::Completed;
use crate::wire::SnapshotState;
use crate::{Event, Output, PortError, SessionId};

impl Node {
    /// Offers Raft a complete snapshot, in the name of a leader whose term Raft accepts.
    pub(crate) fn offer_to_raft(&mut self, group: GroupId) {
        let Some(inbound) = self.snapshots.inbound.get_mut(&group) else {
            return;
        };
        let term = self.replicas.get(group).map(|replica| replica.term);
        let fits = term.is_some_and(|term| inbound.term >= term);
        if inbound.phase != Phase::Complete || !fits || inbound.at().term > inbound.term {
            return;
        }
        inbound.phase = Phase::Offered;
        let input = raft::Input::SnapshotReceived {
            from: inbound.leader,
            term: inbound.term,
            snapshot: inbound.meta(),
        };
        self.replicas.input(&mut self.cx, group, input);
        self.report_progress(group, SnapshotState::Received);
    }

    /// Starts to install the snapshot that Raft has accepted.
    pub(crate) fn install_snapshot(&mut self, group: GroupId, snapshot: raft::SnapshotMeta) {
        let Some(inbound) = self.snapshots.inbound.get_mut(&group) else {
            unreachable!("Raft installs only what it was offered");
        };
        assert!(
            inbound.phase == Phase::Offered && inbound.meta() == snapshot,
            "Raft installs what it was offered last"
        );
        inbound.phase = Phase::Wanted;
        self.install_if_drained(group);
    }

    /// Installs an accepted snapshot once no apply of the group is in flight.
    pub(crate) fn install_if_drained(&mut self, group: GroupId) {
        let Some(replica) = self.replicas.get(group) else {
            return;
        };
        let Some(inbound) = self.snapshots.inbound.get_mut(&group) else {
            return;
        };
        if inbound.phase == Phase::Wanted && replica.bookkeeping().applying == 0 {
            inbound.phase = Phase::Installing;
            self.cx.outbox.push_back(Output::Install {
                session: inbound.session,
                group,
                at: inbound.at(),
            });
        }
    }

    pub(crate) fn handle_installed(
        &mut self,
        session: SessionId,
        result: Result<Option<raft::Configuration>, PortError>,
        time: WallMs,
    ) {
        let Some((group, _)) = self.inbound_of(session) else {
            return;
        };
        let Some(inbound) = self.snapshots.inbound.remove(&group) else {
            return;
        };
        let configuration = match result {
            Ok(configuration) => configuration,
            // Raft waits for this snapshot and cannot request another one.
            Err(error) => return self.halt(error),
        };
        if self.note_completed(group, Completed::Install) {
            return;
        }
        let at = inbound.at();
        let is_member = configuration
            .as_ref()
            .map(|members| members.contains(self.cx.config.id));
        let (proposals, reads) = self
            .replicas
            .skip_to_snapshot(&self.cx, group, at, time, is_member);
        self.cx.emit_event(Event::SnapshotInstalled {
            group,
            from: inbound.source,
            version: at,
        });
        for request in proposals {
            self.handle_lost_attempt(
                request,
                "a snapshot took the place of the write's log position",
            );
        }
        for request in reads {
            self.start_read(request);
        }
        self.wake_watches(group);
        let input = raft::Input::SnapshotInstalled {
            snapshot: inbound.meta(),
            configuration,
        };
        self.replicas.input(&mut self.cx, group, input);
    }

    /// Drops a snapshot that Raft has refused. Call it after draining Raft's outputs.
    pub(crate) fn drop_refused_snapshot(&mut self, group: GroupId) {
        let inbound = self.snapshots.inbound.get(&group);
        if inbound.is_some_and(|inbound| inbound.phase == Phase::Offered) {
            self.drop_inbound(group);
        }
    }

    /// Drops a removed replica's snapshot unless it is being installed. Returns whether it is.
    pub(crate) fn abandon_inbound(&mut self, group: GroupId) -> bool {
        let inbound = self.snapshots.inbound.get(&group);
        if inbound.is_some_and(|inbound| inbound.phase == Phase::Installing) {
            return true;
        }
        self.drop_inbound(group);
        false
    }
}
