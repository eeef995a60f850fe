//! Entries that are read back: for a peer that is far behind, and for application.
//!
//! **Invariant: an entry that is read back is used only if it is still in the log.** The log may
//! have been cut, compacted or replaced meanwhile, so each entry is compared with the term that the
//! log has at its index; equal (term, index) means equal payload (log matching, Raft §5.3).

use norikv_types::{LogIndex, Mutant, NodeId, Version, breaks};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Append, Body, Entries, Entry, Message, Output, Reader};
use crate::replication::Progress;

impl Raft {
    /// Hands out what is committed and durable (Raft figure 2, "rules for servers").
    pub(crate) fn hand_out(&mut self) {
        let settled = self.commit_index.min(self.durability.durable_index());
        let to = match breaks(Mutant::AppliesWhatItLost) {
            true => settled,
            false => settled.min(self.intact_index()),
        };
        let waits = self.installing.is_some() || self.fetching.is_some();
        if waits || to <= self.handed_out_index || self.applier.is_full(&self.config) {
            return;
        }
        let from = self.handed_out_index.next();
        let recent_from = self.log.recent_from();
        if from < recent_from {
            self.fetching = Some(from);
            self.outbox.push(Output::FetchEntries {
                reader: Reader::Apply,
                from,
                up_to: to.min(recent_from.prev()),
                bytes_max: u64::from(self.config.append_bytes_max),
            });
            return;
        }
        let held_by_all = self.held_by_all();
        while self.handed_out_index < to && !self.applier.is_full(&self.config) {
            let from = self.handed_out_index.next();
            // After a restart a long log may be committed at once: in pieces, each can leave memory
            // once it is applied.
            let end = self.log.piece_end(from, to);
            let entries = match end <= held_by_all {
                true => self.log.release(from, end),
                false => self.log.share(from, end),
            };
            self.handed_out_index = end;
            self.applier.hand_out(&entries);
            self.outbox.push(Output::Apply { entries });
        }
    }

    /// The host read entries back, or could not.
    pub(crate) fn entries_fetched(
        &mut self,
        reader: Reader,
        from: LogIndex,
        entries: Option<Entries>,
    ) {
        if entries.is_none() {
            self.damaged(from, from);
        }
        let entries = entries.filter(|entries| self.are_in_log(from, entries));
        match reader {
            Reader::Apply => self.fetched_to_apply(from, entries),
            Reader::Peer(id) => self.fetched_for(id, from, entries),
            Reader::Repair(id) => {
                if let Some(entries) = entries {
                    self.send_piece(id, entries);
                }
            }
        }
    }

    fn fetched_to_apply(&mut self, from: LogIndex, entries: Option<Entries>) {
        if self.fetching != Some(from) {
            return;
        }
        self.fetching = None;
        let Some(entries) = entries else {
            return;
        };
        let settled = self.commit_index.min(self.durability.durable_index());
        let last = entries.last().map_or(from, |entry| entry.index);
        let next = from == self.handed_out_index.next();
        if self.installing.is_none() && next && last <= settled.min(self.intact_index()) {
            self.handed_out_index = last;
            self.applier.hand_out(&entries);
            self.outbox.push(Output::Apply { entries });
        }
    }

    fn fetched_for(&mut self, id: NodeId, from: LogIndex, entries: Option<Entries>) {
        let prev = from.prev();
        let prev_term = self.log.term(prev);
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let round = leader.reads.round();
        let Some(peer) = leader.peer_mut(id) else {
            return;
        };
        if peer.fetching != Some(from) {
            return;
        }
        peer.fetching = None;
        let Some(entries) = entries else {
            // The entries cannot be read here: the peer gets a snapshot instead.
            peer.unreadable = peer.unreadable.max(from);
            return;
        };
        let wanted = matches!(&peer.progress, Progress::Replicate { next_index, inflight, .. }
            if *next_index == from && inflight.has_room(&self.config));
        let (Some(prev_term), Some(last), true) = (prev_term, entries.last(), wanted) else {
            return;
        };
        let bytes = entries.iter().map(|entry| entry.size()).sum();
        peer.sent(last.index, bytes, self.now);
        let append = Append {
            prev: Version {
                term: prev_term,
                index: prev,
            },
            entries: peer.adapt(entries),
            commit_index: self.commit_index,
            round,
        };
        self.outbox.push(Output::Send {
            to: id,
            message: Message {
                term: self.term,
                body: Body::Append(append),
            },
        });
    }

    /// Whether these are consecutive entries of the log from `from` on, one at least.
    fn are_in_log(&self, from: LogIndex, entries: &Entries) -> bool {
        let expected = (from.0..).map(LogIndex);
        let is_in_log = |(entry, index): (&Entry, LogIndex)| {
            let same = self.log.contains(entry.version());
            entry.index == index && (same || breaks(Mutant::FetchedOfAnyTerm))
        };
        !entries.is_empty() && entries.iter().zip(expected).all(is_in_log)
    }
}
