//! Replaces the whole content of ranges at once.
//!
//! **Invariant: no reader sees old and new content mixed, not even after a crash.**
//! The new tables carry one seqno above everything that the ranges held, with a tombstone over each
//! range, which covers what is older than it; one manifest edit makes them live.

use core::ops::Range;

use bytes::Bytes;
use nori_sstable::{InternalKeyRef, RangeTombstone, SeqNo};

use crate::Error;
use crate::base::keys;
use crate::store::Engine;
#[cfg(feature = "mutants")]
use crate::store::mutants;
use crate::tree::change::Change;
use crate::tree::run_writer::RunWriter;
use crate::write::read_set::ReadSet;
use crate::write::rotation::Place;

/// Yields the new entries of the ranges in ascending order, then `None`.
pub(crate) type Entries<'a> = dyn FnMut() -> Result<Option<(Bytes, Bytes)>, Error> + 'a;

impl Engine {
    pub(crate) fn replace_ranges(
        &self,
        ranges: &[Range<Bytes>],
        entries: &mut Entries<'_>,
    ) -> Result<SeqNo, Error> {
        assert!(
            ranges.iter().all(|range| range.start < range.end),
            "a range to replace must not be empty"
        );
        assert!(
            ranges.windows(2).all(|pair| pair[0].end <= pair[1].start),
            "ranges to replace must be sorted and must not overlap"
        );
        // No memtable with only earlier writes may be flushed later: its table would lie above the
        // new ones, with a horizon below their seqno.
        let Place { seqno, newest } = self.writer.reserve_place()?;
        self.scheduler.wait_for_flush(newest)?;
        let tombstones = ranges.iter().map(|range| RangeTombstone {
            start: keys::tree_key(keys::DEFAULT, &range.start),
            end: keys::tree_key(keys::DEFAULT, &range.end),
            seqno,
        });
        #[cfg(feature = "mutants")]
        let tombstones = tombstones.filter(|_| !mutants::keeps_replaced_keys());
        let mut out =
            RunWriter::new(self.context.options.table_bytes).with_ranges(tombstones.collect());
        let installed = self
            .write_entries(seqno, ranges, entries, &mut out)
            .and_then(|()| out.finish(&self.tree))
            .and_then(|tables| {
                if tables.is_empty() {
                    Ok(())
                } else {
                    let mut key_ranges = ReadSet::default();
                    for range in ranges {
                        let tree = |key| keys::tree_key(keys::DEFAULT, key);
                        key_ranges.add_range(tree(&range.start), tree(&range.end));
                    }
                    let _announced = self
                        .writer
                        .announce(keys::DEFAULT, key_ranges, SeqNo::MAX)?;
                    self.writer.install(Change::new_run(tables))
                }
            });
        if installed.is_err() && !self.tree.is_failed() {
            self.tree.garbage.add(&out.objects());
        }
        installed.map(|()| seqno)
    }

    /// Writes the new entries of the ranges to `out`.
    fn write_entries(
        &self,
        seqno: SeqNo,
        ranges: &[Range<Bytes>],
        entries: &mut Entries<'_>,
        out: &mut RunWriter,
    ) -> Result<(), Error> {
        let mut ranges = ranges.iter().peekable();
        let mut last: Option<Bytes> = None;
        let mut index = 0;
        let ttl = self.ttl_of(keys::DEFAULT);
        while let Some((key, value)) = entries()? {
            while ranges.next_if(|range| range.end <= key).is_some() {}
            let is_inside = ranges.peek().is_some_and(|range| range.start <= key);
            if !is_inside || last.is_some_and(|last| key <= last) {
                return Err(Error::BadEntry { index });
            }
            let tree_key = keys::tree_key(keys::DEFAULT, &key);
            let (kind, stored) = self.stored_put(&value, ttl);
            let internal = InternalKeyRef::new(&tree_key, seqno, kind);
            out.add(&self.tree, &internal, &stored)?;
            last = Some(key);
            index += 1;
        }
        Ok(())
    }
}
