//! Empties old segments, so that an idle group does not pin the whole log.
//!
//! **Invariant: a rewritten entry is durable in its new place before its old copy may be deleted.**
//! An entry that cannot be read stays where it is until its replica has written it again.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use nori_raft::{Entry, IndexRange};
use nori_wal::SegmentInfo;
use norikv_types::{GroupId, LogIndex, Threshold};

use super::group::Span;
use super::record::{Arena, WalRecord, WalRecordRef};
use super::{WalLog, port_error, table};
use crate::{PortError, PortErrorKind};

/// Segments are emptied if at most 1/`RELOCATE_DIVISOR` of them has to be rewritten.
const RELOCATE_DIVISOR: u64 = 4;
/// A log of up to this many segments waits for its entries to be released, unless they take at most
/// 1/`FEW_DIVISOR` of the oldest.
pub(super) const SEGMENTS_MAX: u64 = 4;
const FEW_DIVISOR: u64 = 256;
/// The limits of one release, which delays appends. Each segment may be read in full.
const EMPTIED_BYTES_MAX: u64 = 64 << 20;
const EMPTIED_SEGMENTS_MAX: u64 = 16;
/// With at most one live entry in this many bytes, looking each up is cheaper than reading them all.
const SPARSE_BYTES: Threshold<u64> = Threshold::new("log_sparse_bytes", 256 << 10);

/// Live entries that cannot be read.
type Unreadable = Vec<(GroupId, IndexRange)>;

/// Entries that were read back.
type Found = BTreeMap<(GroupId, LogIndex), Entry>;

impl WalLog {
    /// Frees the oldest segments, as far as the rewriting is worth it.
    pub(super) fn empty_oldest(&self) -> Result<Unreadable, PortError> {
        // Several small segments may be written between two releases, so one is not enough.
        let count = (EMPTIED_BYTES_MAX / self.segment_bytes).clamp(1, EMPTIED_SEGMENTS_MAX);
        let (mut unreadable, mut has_relocated) = (Vec::new(), false);
        for _ in 0..count {
            let Some(oldest) = self.next_to_empty() else {
                break;
            };
            unreadable = self.relocate(&oldest)?;
            has_relocated = true;
            if self.live_in(oldest.number).0 > 0 {
                break;
            }
        }
        // One commit packs the entries together. With a commit and a seal for each small segment, they
        // would fill as many segments as they left.
        if has_relocated {
            self.commit_and_free()?;
        }
        Ok(unreadable)
    }

    fn commit_and_free(&self) -> Result<(), PortError> {
        self.wal.commit().map_err(port_error)?;
        self.free()
    }

    /// The oldest segment with live entries, if they should be rewritten.
    fn next_to_empty(&self) -> Option<SegmentInfo> {
        // Segments that this release has already emptied do not count.
        let kept_from = self.freeable(&self.state.lock());
        let held_bytes = match kept_from {
            Some(base) => self.wal.end_lsn().0 - base.0,
            None => self.held_bytes(),
        };
        if held_bytes <= 2 * self.segment_bytes {
            return None;
        }
        let mut closed = self.wal.segments();
        closed.pop();
        // Segments of earlier starts are freed only together, so the first may be empty already.
        let oldest = *(closed.iter()).find(|segment| self.live_in(segment.number).0 > 0)?;
        let (_, bytes) = self.live_in(oldest.number);
        let is_worthwhile = if held_bytes > SEGMENTS_MAX * self.segment_bytes {
            // Groups that fall idle together can fill a segment. It keeps all later ones too, so
            // rewriting it pays off once enough of those are dead.
            bytes <= self.segment_bytes / RELOCATE_DIVISOR
                || self.has_live_bytes_within(held_bytes / RELOCATE_DIVISOR)
        } else {
            bytes <= self.segment_bytes / FEW_DIVISOR
        };
        is_worthwhile.then_some(oldest)
    }

    fn has_live_bytes_within(&self, bytes_max: u64) -> bool {
        let mut segments = self.wal.segments().into_iter();
        let left = segments.try_fold(bytes_max, |left, segment| {
            left.checked_sub(self.live_in(segment.number).1)
        });
        left.is_some()
    }

    /// Continues in a small segment and frees all others, if the rewriting is worth it.
    pub(super) fn empty_all(&self) -> Result<Unreadable, PortError> {
        if !self.has_live_bytes_within(self.wal.stored_bytes() / RELOCATE_DIVISOR) {
            return Ok(Vec::new());
        }
        let mut state = self.state.lock();
        let rows = state.groups.iter().map(|(&group, log)| log.row(group));
        let table = table::encode(rows, state.is_partial);
        if self.wal.shrink_with(&table).map_err(port_error)? {
            state.table_end = self.wal.end_lsn();
            state
                .opened_with_table
                .insert(self.wal.active_segment().number);
        }
        drop(state);
        let mut closed = self.wal.segments();
        closed.pop();
        for segment in &closed {
            let unreadable = self.relocate(segment)?;
            self.commit_and_free()?;
            if self.live_in(segment.number).0 > 0 {
                return Ok(unreadable);
            }
        }
        Ok(Vec::new())
    }

    /// Stages copies of the live entries of `segment`. Returns those that cannot be read, the first
    /// time that it finds them.
    ///
    /// # Errors
    /// `Corrupt` when a live entry is not where it should be; I/O. The segment stays.
    pub(super) fn relocate(&self, segment: &SegmentInfo) -> Result<Unreadable, PortError> {
        let (wanted, _) = self.live_in(segment.number);
        if wanted == 0 || self.state.lock().unreadable == Some((segment.number, wanted)) {
            return Ok(Vec::new());
        }
        let mut found = Found::new();
        if wanted <= (segment.end.0 - segment.base.0) / SPARSE_BYTES.get() {
            self.read_spans(segment, &mut found)?;
        }
        let mut is_damaged = false;
        if (found.len() as u64) < wanted {
            match self.read_segment(segment, &mut found) {
                Err(error) if error.kind == PortErrorKind::Corrupt => {
                    is_damaged = true;
                    self.read_spans(segment, &mut found)?;
                }
                read => read?,
            }
        }
        self.rewrite(segment.number, &found)?;
        let (left, _) = self.live_in(segment.number);
        if left == 0 {
            return Ok(Vec::new());
        }
        if is_damaged {
            let mut state = self.state.lock();
            state.unreadable = Some((segment.number, left));
            let groups = state.groups.iter();
            let ranges = groups.flat_map(|(&group, group_state)| {
                let spans = group_state.spans_in(segment.number);
                spans.map(move |span| {
                    let (from, up_to) = (span.low, span.high);
                    (group, IndexRange { from, up_to })
                })
            });
            return Ok(ranges.collect());
        }
        let number = segment.number;
        let detail = format!("log: {left} live entries are missing from segment {number}");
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

    /// Reads the live entries of a segment, and skips those that are damaged.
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
            state.relocated_end = self.wal.end_lsn();
            for record in &batch {
                if let Some(group_state) = state.groups.get_mut(&record.group()) {
                    group_state.apply(record, place);
                }
            }
        }
        Ok(())
    }
}
