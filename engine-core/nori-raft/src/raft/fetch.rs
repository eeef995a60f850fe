//! Entries that are read back: for a peer that is far behind, and for application.
//!
//! **Invariant: an entry that is read back is used only if it is still in the log.** The log may
//! have been cut, compacted or replaced meanwhile, so each entry is compared with the term that the
//! log has at its index; equal (term, index) means equal payload (log matching, Raft §5.3).

use norikv_types::LogIndex;

use super::Raft;
use crate::protocol::{Entries, IndexRange, Reader};

impl Raft {
    /// The host read entries back, or could not.
    pub(super) fn entries_fetched(
        &mut self,
        reader: Reader,
        from: LogIndex,
        entries: Option<Entries>,
    ) {
        if entries.is_none() {
            self.damaged(IndexRange { from, up_to: from });
        }
        let entries = entries.filter(|entries| self.log.contains_all(from, entries));
        match reader {
            Reader::Apply => {
                let to = self.applicable_index();
                self.applier.fetched(from, entries, to, &mut self.outbox);
            }
            Reader::Peer(id) => {
                if let Some((replication, mut sender)) = self.replication() {
                    replication.fetched(id, from, entries, &mut sender);
                }
            }
            Reader::Repair(id) => {
                if let Some(entries) = entries {
                    self.send_piece(id, entries);
                }
            }
        }
    }
}
