//! Empties the oldest segment, so that an idle group does not pin the whole log.
//!
//! **Invariant: a rewritten entry is durable in its new place before its old copy may be deleted.**
//! An entry that cannot be read stays where it is until its replica has written it again.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use nori_raft::{Entry, IndexRange};
use nori_wal::SegmentInfo;
use norikv_types::{GroupId, LogIndex};

use super::group::Span;
use super::record::{Arena, WalRecord, WalRecordRef};
use super::{WalLog, port_error};
use crate::{PortError, PortErrorKind};

/// A segment is emptied if at most 1/`RELOCATE_DIVISOR` of it has to be rewritten.
const RELOCATE_DIVISOR: u64 = 4;

/// Entries that were read back.
type Found = BTreeMap<(GroupId, LogIndex), Entry>;

impl WalLog {
    /// Rewrites the live entries of the oldest segment, durably; `None` if they are too many.
    /// Returns those that cannot be read, the first time that it finds them.
    ///
    /// # Errors
    /// `Corrupt` when a live entry is not where it should be; I/O. The segment stays.
    pub(super) fn relocate_oldest(&self) -> Result<Option<Vec<(GroupId, IndexRange)>>, PortError> {
        let segments = self.wal.segments();
        let [oldest, .., _active] = segments.as_slice() else {
            return Ok(None);
        };
        let (wanted, bytes) = self.live_in(oldest.number);
        let is_known_unreadable = self.state.lock().unreadable == Some((oldest.number, wanted));
        if bytes > self.segment_bytes / RELOCATE_DIVISOR || is_known_unreadable {
            return Ok(None);
        }
        let mut found = Found::new();
        let mut is_damaged = false;
        if wanted > 0 {
            match self.read_segment(oldest, &mut found) {
                Err(error) if error.kind == PortErrorKind::Corrupt => {
                    is_damaged = true;
                    self.read_spans(oldest, &mut found)?;
                }
                read => read?,
            }
        }
        self.rewrite(oldest.number, &found)?;
        self.wal.commit().map_err(port_error)?;
        let (left, _) = self.live_in(oldest.number);
        if left == 0 {
            return Ok(Some(Vec::new()));
        }
        if is_damaged {
            let mut state = self.state.lock();
            state.unreadable = Some((oldest.number, left));
            let groups = state.groups.iter();
            let ranges = groups.flat_map(|(&group, group_state)| {
                let spans = group_state.spans_in(oldest.number);
                spans.map(move |span| {
                    let (from, up_to) = (span.low, span.high);
                    (group, IndexRange { from, up_to })
                })
            });
            return Ok(Some(ranges.collect()));
        }
        let number = oldest.number;
        let detail = format!("log: {left} entries that count are not in segment {number}");
        Err(PortError::new(PortErrorKind::Corrupt, detail))
    }

    /// All entries of a segment.
    ///
    /// # Errors
    /// Those of the log. `found` has the entries before the error.
    fn read_segment(&self, segment: &SegmentInfo, found: &mut Found) -> Result<(), PortError> {
        let mut commands = Arena::default();
        for record in self.wal.iter_from(segment.base).map_err(port_error)? {
            let (lsn, payload) = record.map_err(port_error)?;
            if lsn >= segment.end {
                break;
            }
            // If several records have the same index, the last one in the segment wins.
            if let Some(WalRecord::Append { group, entry } | WalRecord::Rewrite { group, entry }) =
                WalRecord::decode(&payload, &mut commands)
            {
                found.insert((group, entry.index), entry);
            }
        }
        Ok(())
    }

    /// Reads the live entries of a damaged segment, as far as possible.
    ///
    /// # Errors
    /// Those of the log, except damage.
    fn read_spans(&self, segment: &SegmentInfo, found: &mut Found) -> Result<(), PortError> {
        found.clear();
        let wanted: Vec<(GroupId, Span)> = {
            let state = self.state.lock();
            let groups = state.groups.iter();
            let spans =
                groups.map(|(&group, group_state)| (group, group_state.spans_in(segment.number)));
            spans
                .flat_map(|(group, spans)| spans.map(move |span| (group, *span)))
                .collect()
        };
        for (group, span) in wanted {
            let (mut entries, mut bytes_left) = (Vec::new(), u64::MAX);
            let term = self.find(group, span.low).map(|(_, _, term)| term);
            let Some(term) = term else { continue };
            let from = (span, span.low, term);
            match self.fetch_span(group, from, span.high, &mut bytes_left, &mut entries) {
                Err(error) if error.kind != PortErrorKind::Corrupt => return Err(error),
                Ok(()) | Err(_) => {}
            }
            found.extend(
                entries
                    .into_iter()
                    .map(|entry| ((group, entry.index), entry)),
            );
        }
        Ok(())
    }

    /// How many live entries `segment` has, and about how many bytes they take.
    fn live_in(&self, segment: u64) -> (u64, u64) {
        let state = self.state.lock();
        state
            .groups
            .values()
            .flat_map(|group_state| group_state.spans_in(segment))
            .fold((0, 0), |(count, bytes), span| {
                (count + span.high.0 - span.low.0 + 1, bytes + span.bytes)
            })
    }

    /// Stages the entries of `found` that are still live in the segment `old`.
    fn rewrite(&self, old: u64, found: &Found) -> Result<(), PortError> {
        let mut entries = found.iter().peekable();
        while entries.peek().is_some() {
            // Locked for a batch at a time, so that appends can run between batches. Entries that
            // they truncate are no longer live and are not rewritten.
            let mut state = self.state.lock();
            let mut batch: Vec<WalRecordRef<'_>> = Vec::new();
            let mut bytes = 0;
            while bytes < self.batch_bytes
                && let Some((&(group, index), entry)) = entries.next()
            {
                let is_live = state
                    .groups
                    .get(&group)
                    .is_some_and(|group_state| group_state.is_live_in(old, index));
                if is_live {
                    bytes += entry.size();
                    batch.push(WalRecordRef::Rewrite { group, entry });
                }
            }
            if batch.is_empty() {
                continue;
            }
            let place = self.stage(&mut state, &batch)?;
            for record in &batch {
                if let Some(group_state) = state.groups.get_mut(&record.group()) {
                    group_state.apply(record, place);
                }
            }
        }
        Ok(())
    }
}
