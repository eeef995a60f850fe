//! One peer's progress: how far its log matches, and which entries the leader may send next.
//!
//! **Invariant: a peer's log is durable up to `match_index`, which falls only if the peer has lost
//! entries or its disk; `next_index` is above it.** A peer is in one of three states:
//! - [`Progress::Probe`]: where the logs agree is a guess; one message is sent at a time.
//! - [`Progress::Replicate`]: they agree up to `next_index`; entries stream without waiting, within
//!   limits in messages and bytes (dissertation §10.2.1).
//! - [`Progress::Snapshot`]: the entries that the peer lacks are compacted here; a snapshot is on its way.

use alloc::collections::VecDeque;

use norikv_types::{LogIndex, Mono, NodeId, Threshold};

use super::loss::{LossAction, LossTimer};
#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{Config, Entries, PeerState, PeerStatus};

/// One peer as its leader sees it.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) id: NodeId,
    /// Up to here its log matches the leader's and is durable.
    pub(super) match_index: LogIndex,
    /// The leader's newest round when `match_index` last grew. The peer held those entries before
    /// any later round began.
    pub(super) match_round: u64,
    /// Up to here its log matches, durable or not, according to its last answer.
    received_index: LogIndex,
    /// The last index of the snapshot that it is installing, according to its last answer.
    installing: Option<LogIndex>,
    /// Answers to rounds before this one are ignored. They come from a previous replica on that
    /// node, which was lost or removed.
    pub(super) since_round: u64,
    /// Newest round it answered.
    pub(super) acked_round: u64,
    /// The last round was confirmed without it.
    pub(super) is_spare: bool,
    /// When it last answered, or when the leader was elected or woke.
    pub(super) last_contact: Mono,
    pub(super) progress: Progress,
    pub(super) loss_timer: LossTimer,
    /// It gets entries without their commands.
    pub(super) witness: bool,
    /// Set if the peer was removed. It gets entries until this time, so that it learns of its
    /// removal.
    pub(super) remove_at: Option<Mono>,
    /// The first of the entries that are being read back for it.
    pub(super) fetching: Option<LogIndex>,
    /// The last entry for it that could not be read back.
    pub(super) unreadable: LogIndex,
}

/// A peer's replication state.
#[derive(Debug)]
pub(super) enum Progress {
    Probe {
        next_index: LogIndex,
        /// A probe is under way, or the peer is out of reach: wait for an answer or the next tick.
        waiting: bool,
    },
    Replicate {
        next_index: LogIndex,
        inflight: Inflight,
    },
    Snapshot(SnapshotTransfer),
}

/// The stage of a snapshot transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SnapshotTransfer {
    /// The host exports it.
    Exporting,
    /// The host sends it.
    Sending { index: LogIndex },
    /// It has arrived; answers to later rounds say whether the peer is installing it.
    Sent { index: LogIndex, round: u64 },
}

/// Append messages under way to one peer.
#[derive(Debug, Default)]
pub(super) struct Inflight {
    /// Last index and size of each, in order.
    messages: VecDeque<(LogIndex, u64)>,
    bytes: u64,
    /// Whether any append of this stream was acknowledged.
    is_established: bool,
}

impl Inflight {
    /// Whether one more message may leave.
    pub(super) fn has_capacity(&self, config: &Config) -> bool {
        // A stream starts slowly. If a burst overflowed the transport's queue, the same burst would
        // lose its first append again, for ever.
        let bytes_max = if self.is_established {
            config.inflight_bytes_max
        } else {
            config.inflight_bytes_max.min(PROBE_BYTES_MAX.get())
        };
        self.messages.is_empty()
            || (self.messages.len() < config.inflight_messages_max as usize
                && self.bytes < bytes_max)
    }

    pub(super) fn add(&mut self, last: LogIndex, bytes: u64) {
        assert!(
            self.messages.back().is_none_or(|back| back.0 < last),
            "messages leave in the order of the log"
        );
        self.messages.push_back((last, bytes));
        self.bytes += bytes;
    }

    /// Everything up to `match_index` arrived.
    fn free_to(&mut self, match_index: LogIndex) {
        while let Some(&(last, bytes)) = self.messages.front()
            && last <= match_index
        {
            self.messages.pop_front();
            self.bytes -= bytes;
            self.is_established = true;
        }
    }
}

impl Peer {
    /// A peer of a new leader whose first entry is `next_index`.
    pub(super) const fn new(id: NodeId, next_index: LogIndex, now: Mono) -> Self {
        Self {
            id,
            match_index: LogIndex(0),
            match_round: 0,
            received_index: LogIndex(0),
            installing: None,
            since_round: 0,
            acked_round: 0,
            is_spare: false,
            last_contact: now,
            progress: Progress::Probe {
                next_index,
                waiting: false,
            },
            loss_timer: LossTimer::new(now),
            witness: false,
            remove_at: None,
            fetching: None,
            unreadable: LogIndex(0),
        }
    }

    /// A peer that holds everything up to `last` and answered `round`.
    pub(super) fn matched(id: NodeId, last: LogIndex, round: u64, now: Mono) -> Self {
        let mut peer = Self::new(id, last.next(), now);
        peer.accepted(round, last, last, None, last);
        peer.answered(round, now);
        peer.match_round = round;
        peer
    }

    /// The entries as they are sent to this peer: a witness gets no commands.
    pub(super) fn adapt(&self, entries: Entries) -> Entries {
        #[cfg(feature = "mutants")]
        if mutants::sends_commands_to_witness() {
            return entries;
        }
        if self.witness {
            entries.for_witness()
        } else {
            entries
        }
    }

    /// Records the peer's answer to a message of this term.
    pub(super) fn answered(&mut self, round: u64, now: Mono) {
        self.last_contact = now;
        self.acked_round = self.acked_round.max(round);
    }

    /// It has the leader's log up to `received`, durably up to `matched`. `start` is where the
    /// leader's log begins.
    pub(super) fn accepted(
        &mut self,
        round: u64,
        matched: LogIndex,
        received: LogIndex,
        installing: Option<LogIndex>,
        start: LogIndex,
    ) {
        self.match_index = self.match_index.max(matched);
        if round > self.acked_round {
            // This may decrease: a crash can lose entries that the peer had received earlier.
            self.received_index = received;
            self.installing = installing;
        } else if round == self.acked_round {
            self.received_index = self.received_index.max(received);
            self.installing = installing;
        }
        let received = received.max(self.match_index);
        let start = start.max(self.unreadable);
        match &mut self.progress {
            Progress::Probe { next_index, .. } => {
                // If the guessed index was compacted here, it cannot be probed. Trust the peer's
                // report.
                if received.next() >= *next_index || next_index.prev() < start {
                    self.replicate_from(received.next());
                }
            }
            Progress::Replicate {
                next_index,
                inflight,
                ..
            } => {
                inflight.free_to(self.match_index);
                *next_index = received.next().max(*next_index);
            }
            Progress::Snapshot(transfer) => {
                if received >= start && installing.is_none() {
                    self.replicate_from(received.next());
                } else if let SnapshotTransfer::Sent { round: sent, .. } = *transfer
                    && round > sent
                    && installing.is_none()
                {
                    // The peer had received the snapshot and is not installing it: it crashed.
                    // Start again.
                    self.probe_from(received.next(), false);
                }
            }
        }
    }

    /// Entries up to `end`, or a probe, were sent to it.
    pub(super) fn sent(&mut self, end: LogIndex, bytes: u64, now: Mono) {
        if !self.has_unconfirmed_entries() {
            self.loss_timer.start(now);
        }
        match &mut self.progress {
            Progress::Probe { waiting, .. } => *waiting = true,
            Progress::Replicate {
                next_index,
                inflight,
            } => {
                inflight.add(end, bytes);
                *next_index = end.next();
            }
            Progress::Snapshot(_) => {}
        }
    }

    /// Handles a rejection: the peer lacks the entry at `prev_index`, and the logs may agree up to
    /// `agreed`. The rejection is stale if no message in flight has that `prev_index`.
    pub(super) fn rejected(&mut self, prev_index: LogIndex, agreed: LogIndex) {
        let stale = match &self.progress {
            Progress::Probe { next_index, .. } => prev_index != next_index.prev(),
            Progress::Replicate { next_index, .. } => {
                prev_index <= self.match_index || prev_index >= *next_index
            }
            Progress::Snapshot(_) => true,
        };
        if !stale {
            // `prev_index` was rejected, so the logs can agree only before it.
            let agreed = agreed.min(prev_index.prev());
            #[cfg(feature = "mutants")]
            let agreed = mutants::repeat_probe(prev_index).unwrap_or(agreed);
            let next_index = agreed.max(self.match_index).next();
            // A peer that lost matching entries rejects the same probe until it has them back.
            // Without a pause each rejection would cause the next probe, and duplicated messages
            // would multiply them.
            let waiting = next_index == self.next_index();
            self.probe_from(next_index, waiting);
        }
    }

    /// Frees the buffer for messages under way, which is empty.
    pub(super) fn trim(&mut self) {
        if let Progress::Replicate { inflight, .. } = &mut self.progress {
            inflight.messages.shrink_to_fit();
        }
    }

    /// It lost the entry at `index`, which it had.
    pub(super) fn forget_from(&mut self, index: LogIndex) {
        self.match_index = self.match_index.min(index.prev());
        self.received_index = self.received_index.min(index.prev());
    }

    /// Guesses that the logs agree before `next_index`.
    pub(super) fn probe_from(&mut self, next_index: LogIndex, waiting: bool) {
        assert!(
            next_index > self.match_index,
            "a probe starts above the match index"
        );
        self.progress = Progress::Probe {
            next_index,
            waiting,
        };
    }

    /// Messages under way are lost, and the peer may be out of reach. A snapshot's transfer is not
    /// affected: the host reports how it ends.
    pub(super) fn unreachable(&mut self) {
        if !matches!(self.progress, Progress::Snapshot(_)) {
            self.probe_from(self.match_index.next(), true);
        }
    }

    /// Checks on the entries in flight. Returns whether a loss probe is due.
    pub(super) fn detect_losses(&mut self, config: &Config, now: Mono) -> bool {
        if !self.has_unconfirmed_entries() {
            return false;
        }
        let action = self.loss_timer.check(config, now);
        if action == LossAction::Resend {
            self.probe_from(self.confirmed_index().next(), false);
        }
        action == LossAction::Probe
    }

    /// Up to here the peer has received the log. A slow disk does not delay this.
    pub(super) fn confirmed_index(&self) -> LogIndex {
        self.received_index.max(self.match_index)
    }

    fn has_unconfirmed_entries(&self) -> bool {
        self.state() == PeerState::Replicate && self.confirmed_index().next() < self.next_index()
    }

    /// The entries that are not acknowledged. Those being read back count as a full append.
    pub(super) fn inflight_bytes(&self, config: &Config) -> u64 {
        let fetching = self.fetching.map_or(0, |_| config.append_bytes_max.into());
        match &self.progress {
            Progress::Replicate { inflight, .. } => inflight.bytes + fetching,
            Progress::Probe { .. } | Progress::Snapshot(_) => fetching,
        }
    }

    /// The peer needs a snapshot. Returns whether to export one: not if the peer is installing one
    /// already.
    pub(super) fn needs_snapshot(&mut self, start: LogIndex) -> bool {
        let installing = self.installing.filter(|index| *index >= start);
        self.progress = Progress::Snapshot(match installing {
            Some(index) => SnapshotTransfer::Sent {
                index,
                round: self.acked_round,
            },
            None => SnapshotTransfer::Exporting,
        });
        installing.is_none()
    }

    pub(super) fn next_index(&self) -> LogIndex {
        match &self.progress {
            Progress::Probe { next_index, .. } | Progress::Replicate { next_index, .. } => {
                *next_index
            }
            Progress::Snapshot(SnapshotTransfer::Exporting) => self.match_index.next(),
            Progress::Snapshot(
                SnapshotTransfer::Sending { index } | SnapshotTransfer::Sent { index, .. },
            ) => index.next(),
        }
    }

    pub(super) const fn state(&self) -> PeerState {
        match &self.progress {
            Progress::Probe { .. } => PeerState::Probe,
            Progress::Replicate { .. } => PeerState::Replicate,
            Progress::Snapshot(_) => PeerState::Snapshot,
        }
    }

    pub(super) fn status(&self) -> PeerStatus {
        PeerStatus {
            id: self.id,
            state: self.state(),
            match_index: self.match_index,
            next_index: self.next_index(),
            last_contact: self.last_contact,
        }
    }

    fn replicate_from(&mut self, next_index: LogIndex) {
        self.progress = Progress::Replicate {
            next_index,
            inflight: Inflight::default(),
        };
    }
}

/// How much is sent on trust: with a probe, and at the start of a stream.
pub(super) const PROBE_BYTES_MAX: Threshold<u64> = Threshold::new("raft_probe_bytes", 16 << 10);

#[cfg(test)]
mod tests;
