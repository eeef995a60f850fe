//! Reads entries back while the log is written to.
//!
//! **Invariant: the result matches the group's log either now or at the time of the call.** An
//! entry is returned only if it has the term that the log has at its index, so a truncated entry is
//! never mistaken for the one that replaced it.

use alloc::format;
use alloc::vec::Vec;

use nori_raft::Entry;
use norikv_types::{GroupId, LogIndex, Term};

use super::group::Span;
use super::record::{Arena, WalRecord, group_of};
use super::{WalLog, port_error};
use crate::{PortError, PortErrorKind};

impl WalLog {
    /// As [`ReplicatedLog::read`](crate::ReplicatedLog::read).
    ///
    /// # Errors
    /// The same as for that method.
    pub(super) fn fetch(
        &self,
        group: GroupId,
        from: LogIndex,
        up_to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<Entry>, PortError> {
        let (mut entries, mut next, mut bytes_left) = (Vec::new(), from, bytes_max);
        while next <= up_to && (entries.is_empty() || bytes_left > 0) {
            let durable = self.wal.durable_lsn();
            let Some(place) = self.find(group, next) else {
                break;
            };
            let before = entries.len();
            let read = self.fetch_span(group, place, up_to, &mut bytes_left, &mut entries);
            let found = (entries.len() - before) as u64;
            let gone = self.find(group, next).is_none();
            match read {
                // Released or truncated while it was read.
                Ok(()) | Err(_) if gone => {
                    entries.truncate(before);
                    break;
                }
                Ok(()) if found == 0 && bytes_left == 0 => break,
                // Another thread may have relocated the entry. Its old copy may be deleted by now, and
                // the new one can be read only once it is durable.
                Ok(()) | Err(_) if found == 0 && self.state.lock().relocated_end > durable => {
                    self.wal.sync().map_err(port_error)?;
                }
                Ok(()) if found == 0 => {
                    let detail = format!("log: entry {next} of {group} is misplaced");
                    return Err(PortError::new(PortErrorKind::Corrupt, detail));
                }
                // The entries before the error are good.
                Err(_) if found > 0 || !entries.is_empty() => break,
                Err(error) => return Err(error),
                Ok(()) => next = LogIndex(next.0 + found),
            }
        }
        Ok(entries)
    }

    /// Reads the entries of a span from `next` on, until `bytes_left` bytes are used.
    pub(super) fn fetch_span(
        &self,
        group: GroupId,
        (span, mut next, mut term): (Span, LogIndex, Term),
        up_to: LogIndex,
        bytes_left: &mut u64,
        entries: &mut Vec<Entry>,
    ) -> Result<(), PortError> {
        let (last, mut commands) = (up_to.min(span.high), Arena::default());
        for record in self.wal.iter_from(span.at).map_err(port_error)? {
            let (_, payload) = record.map_err(port_error)?;
            if group_of(&payload) != Some(group) {
                continue;
            }
            let Some(WalRecord::Append { entry, .. } | WalRecord::Rewrite { entry, .. }) =
                WalRecord::decode(&payload, &mut commands)
            else {
                continue;
            };
            if entry.index != next || entry.term != term {
                continue;
            }
            if entry.size() > *bytes_left && !entries.is_empty() {
                *bytes_left = 0;
                break;
            }
            *bytes_left = bytes_left.saturating_sub(entry.size());
            entries.push(entry);
            next = next.next();
            if next > last || *bytes_left == 0 {
                break;
            }
            let Some((_, _, next_term)) = self.find(group, next) else {
                break;
            };
            term = next_term;
        }
        Ok(())
    }

    /// The span of an entry that the log holds, its index and its term.
    pub(super) fn find(&self, group: GroupId, index: LogIndex) -> Option<(Span, LogIndex, Term)> {
        let state = self.state.lock();
        let group_state = state.groups.get(&group)?;
        Some((
            group_state.span_of(index)?,
            index,
            group_state.term_of(index)?,
        ))
    }
}
