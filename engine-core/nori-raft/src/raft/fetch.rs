//! Entries that are read back: for a peer that is far behind, and for application.
//!
//! **Invariant: an entry that is read back is used only if it is still in the log.** The log may
//! have been cut, compacted or replaced meanwhile, so each entry is compared with the term that the
//! log has at its index; equal (term, index) means equal payload (log matching, Raft §5.3).

use norikv_types::{LogIndex, NodeId, Version};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Append, Body, Entries, Message, Output, Reader, Stretch};
use crate::replication::Progress;

impl Raft {
    /// The host read entries back, or could not.
    pub(crate) fn entries_fetched(
        &mut self,
        reader: Reader,
        from: LogIndex,
        entries: Option<Entries>,
    ) {
        if entries.is_none() {
            self.damaged(Stretch { from, up_to: from });
        }
        let entries = entries.filter(|entries| self.log.contains_all(from, entries));
        match reader {
            Reader::Apply => {
                let to = self.applicable_index();
                self.applier.fetched(from, entries, to, &mut self.outbox);
            }
            Reader::Peer(id) => self.fetched_for(id, from, entries),
            Reader::Repair(id) => {
                if let Some(entries) = entries {
                    self.send_piece(id, entries);
                }
            }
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
}
