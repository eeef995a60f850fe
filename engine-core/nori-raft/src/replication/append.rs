//! Builds and sends a leader's append messages.

use norikv_types::{LogIndex, Mono, NodeId, Term, Version};

use super::progress::{PROBE_BYTES_MAX, Peer, Progress};
use super::{Replication, SendWindow};
use crate::log::Log;
use crate::protocol::{Append, Body, Config, Entries, Entry, Outbox, Output, Reader};

/// The parts of a leader that append messages are made from.
#[derive(Debug)]
pub(crate) struct AppendSender<'a> {
    pub(crate) config: &'a Config,
    pub(crate) log: &'a mut Log,
    pub(crate) outbox: &'a mut Outbox,
    pub(crate) now: Mono,
    pub(crate) term: Term,
    pub(crate) commit_index: LogIndex,
    /// The newest round of heartbeats.
    pub(crate) round: u64,
}

impl Replication {
    /// Sends every peer its missing entries, as far as its window allows. `durable` is the leader's
    /// durable index.
    #[inline]
    pub(crate) fn replicate(
        &mut self,
        durable: LogIndex,
        sender: &mut AppendSender<'_>,
        window: &mut dyn SendWindow,
    ) {
        let last = sender.log.last_index();
        for peer in &mut self.peers {
            // A witness gets only entries that are durable on the leader. Otherwise a crash could
            // leave entries on the witness alone. The witness would then refuse every candidate,
            // and it cannot lead itself.
            let last = if peer.witness {
                last.min(durable)
            } else {
                last
            };
            sender.replicate(peer, last, window);
        }
    }

    /// Drops removed members whose time is up, and sends the loss probes that are due.
    pub(crate) fn review_peers(&mut self, sender: &mut AppendSender<'_>) {
        self.forget_removed(sender.now);
        for peer in &mut self.peers {
            if peer.detect_losses(sender.config, sender.now) {
                let index = peer.next_index().prev();
                match sender.log.term(index) {
                    Some(term) => sender.send(peer.id, Version { term, index }, Entries::new()),
                    // What the peer needs next is compacted, so it gets a snapshot in any case.
                    None => peer.probe_from(peer.confirmed_index().next(), false),
                }
            }
        }
    }

    /// Sends an empty append to every peer. To a probed peer it is the probe. For the others `prev`
    /// is their match index, which stays valid when messages are reordered. It also tells a peer
    /// that restarted in a quiet group that its log matches, so that the peer can commit it.
    pub(crate) fn send_heartbeats(&mut self, sender: &mut AppendSender<'_>, skips_spares: bool) {
        for peer in self
            .peers
            .iter_mut()
            .filter(|peer| !(skips_spares && peer.is_spare))
        {
            let index = match &peer.progress {
                Progress::Probe { next_index, .. } => next_index.prev(),
                Progress::Replicate { .. } | Progress::Snapshot(_) => peer.match_index,
            };
            let mut prev = Version::default();
            if let Some(term) = sender.log.term(index) {
                prev = Version { term, index };
                if let Progress::Probe { waiting, .. } = &mut peer.progress {
                    *waiting = true;
                }
            }
            sender.send(peer.id, prev, Entries::new());
        }
    }

    /// Handles the result of a read from the host's log for the peer `id`. Sends the entries if
    /// they are still the next ones that the peer needs.
    pub(crate) fn fetched(
        &mut self,
        id: NodeId,
        from: LogIndex,
        entries: Option<Entries>,
        sender: &mut AppendSender<'_>,
    ) {
        let Some(peer) = self.peer_mut(id).filter(|peer| peer.fetching == Some(from)) else {
            return;
        };
        peer.fetching = None;
        let Some(entries) = entries else {
            // The entries cannot be read here: the peer gets a snapshot instead.
            peer.unreadable = peer.unreadable.max(from);
            return;
        };
        let wanted = matches!(&peer.progress, Progress::Replicate { next_index, inflight, .. }
            if *next_index == from && inflight.has_capacity(sender.config));
        let index = from.prev();
        if wanted && let Some(term) = sender.log.term(index) {
            let bytes = entries.iter().map(Entry::size).sum();
            sender.send_entries(peer, Version { term, index }, entries, bytes);
        }
    }
}

impl AppendSender<'_> {
    /// Sends `peer` a probe, or entries up to `last` until its window is full.
    #[inline]
    fn replicate(&mut self, peer: &mut Peer, last: LogIndex, window: &mut dyn SendWindow) {
        let bytes_max = u64::from(self.config.append_bytes_max);
        loop {
            let (next, streams) = match &peer.progress {
                Progress::Probe {
                    next_index,
                    waiting: false,
                } => (*next_index, false),
                Progress::Replicate {
                    next_index,
                    inflight,
                    ..
                } if *next_index <= last && inflight.has_capacity(self.config) => {
                    (*next_index, true)
                }
                Progress::Probe { .. } | Progress::Replicate { .. } | Progress::Snapshot(_) => {
                    return;
                }
            };
            let index = next.prev();
            let Some(term) = self.log.term(index).filter(|_| next > peer.unreadable) else {
                let start = self.log.start().index;
                assert!(
                    index < start || next <= peer.unreadable,
                    "nothing beyond the log is sent"
                );
                return peer.start_snapshot(start.max(peer.unreadable), self.outbox);
            };
            let recent_from = self.log.recent_from();
            if streams && next < recent_from {
                // Only one stretch at a time is read back for a peer.
                if peer.fetching.is_none() && window.admits(peer.id) {
                    window.charge(peer.id, bytes_max);
                    peer.fetching = Some(next);
                    self.outbox.push(Output::FetchEntries {
                        reader: Reader::Peer(peer.id),
                        from: next,
                        up_to: recent_from.prev(),
                        bytes_max,
                    });
                }
                return;
            }
            let prev = Version { term, index };
            if !streams {
                let entries = self.probe_entries(next, last);
                return self.send_entries(peer, prev, entries, 0);
            }
            if !window.admits(peer.id) {
                return;
            }
            let (entries, bytes) = self.log.share_prefix(next, last, bytes_max);
            window.charge(peer.id, bytes);
            self.send_entries(peer, prev, entries, bytes);
        }
    }

    /// The entries that a probe carries to save a round trip. No window counts them, and they may be
    /// rejected, so they must be small and in memory.
    fn probe_entries(&mut self, next: LogIndex, last: LogIndex) -> Entries {
        if (self.log.recent_from()..=last).contains(&next) {
            let bytes_max = PROBE_BYTES_MAX
                .get()
                .min(self.config.append_bytes_max.into());
            let (entries, bytes) = self.log.share_prefix(next, last, bytes_max);
            if bytes <= PROBE_BYTES_MAX.get() {
                return entries;
            }
        }
        Entries::new()
    }

    /// Sends the entries after `prev`, and counts their `bytes` against the peer's window.
    #[inline]
    fn send_entries(&mut self, peer: &mut Peer, prev: Version, entries: Entries, bytes: u64) {
        let end = LogIndex(prev.index.0 + entries.len() as u64);
        peer.sent(end, bytes, self.now);
        self.send(peer.id, prev, peer.adapt(entries));
    }

    #[inline]
    fn send(&mut self, to: NodeId, prev: Version, entries: Entries) {
        let append = Append {
            prev,
            entries,
            commit_index: self.commit_index,
            round: self.round,
        };
        self.outbox.send(to, self.term, Body::Append(append));
    }
}
