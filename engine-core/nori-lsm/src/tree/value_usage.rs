//! How much of each value file tables still point to, and which files are to be reclaimed.
//!
//! **Invariant: a file is tracked as long as a live table points into it**, with the total bytes of
//! the values that tables point to. The rest of the file is garbage, which takes space until the
//! last pointer into the file is gone. A file with much garbage is *due*: a compaction that reads a
//! pointer into it moves the value to another file. If that frees too little, the slot that points
//! to most of the values in due files is compacted to move them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;

use crate::base::stats::{ValueStats, count};
use crate::tree::table_file::TableFile;
use crate::tree::value_file::ValueFileHandle;
use crate::tree::version_edit::LiveValues;

/// The value files of the live tables.
#[derive(Debug, Clone, Default)]
pub(crate) struct ValueUsage {
    by_number: BTreeMap<u64, FileUsage>,
    /// Bytes of the values in all files.
    bytes: u64,
    /// Of these, what tables point to.
    referenced: u64,
}

#[derive(Debug, Clone)]
struct FileUsage {
    values: Arc<ValueFileHandle>,
    referenced: u64,
    tables: u64,
}

impl FileUsage {
    fn garbage(&self) -> u64 {
        self.values
            .meta()
            .data_bytes
            .saturating_sub(self.referenced)
    }

    fn is_due(&self, one_in: u64) -> bool {
        let garbage = self.garbage();
        garbage > 0 && garbage.saturating_mul(one_in) >= self.values.meta().data_bytes
    }
}

impl ValueUsage {
    /// Counts a table that became live.
    pub(crate) fn add(&mut self, table: &TableFile) {
        for value_ref in &table.refs {
            let used = self
                .by_number
                .entry(value_ref.values.number)
                .or_insert_with(|| {
                    self.bytes += value_ref.values.meta().data_bytes;
                    FileUsage {
                        values: Arc::clone(&value_ref.values),
                        referenced: 0,
                        tables: 0,
                    }
                });
            used.referenced += value_ref.bytes;
            used.tables += 1;
            self.referenced += value_ref.bytes;
        }
    }

    /// Counts a table that is no longer live.
    pub(crate) fn remove(&mut self, table: &TableFile) {
        for value_ref in &table.refs {
            let number = value_ref.values.number;
            let used = self.by_number.get_mut(&number);
            let used = used.expect("a removed table was added before");
            used.referenced -= value_ref.bytes;
            used.tables -= 1;
            self.referenced -= value_ref.bytes;
            if used.tables == 0 {
                self.bytes -= value_ref.values.meta().data_bytes;
                self.by_number.remove(&number);
            }
        }
    }

    /// Uids of the files of which one byte in `one_in` or more is garbage: the oldest, and as many
    /// more as `room` takes the live values of.
    pub(crate) fn due(&self, one_in: u64, room: u64) -> BTreeSet<u64> {
        let (mut due, mut bytes) = (BTreeSet::new(), 0);
        for used in self.by_number.values().filter(|used| used.is_due(one_in)) {
            bytes += used.referenced;
            if bytes > room && !due.is_empty() {
                break;
            }
            due.insert(used.values.meta().uid);
        }
        due
    }

    /// The garbage in the files that are due at `one_in`, as a percentage of the referenced bytes
    /// in all files.
    pub(crate) fn garbage_percent(&self, one_in: u64) -> u64 {
        let due = self.by_number.values().filter(|used| used.is_due(one_in));
        let garbage: u64 = due.map(FileUsage::garbage).sum();
        garbage.saturating_mul(100) / self.referenced.max(1)
    }

    /// Panics when the counts of the manifest differ; costly.
    pub(crate) fn check(&self, live: &BTreeMap<u64, LiveValues>) {
        let counted = self.by_number.iter();
        let counted = counted.map(|(number, used)| (*number, used.referenced));
        let stated = live.iter();
        let stated = stated.map(|(number, value_file)| (*number, value_file.referenced));
        assert!(counted.eq(stated), "the manifest counts as the levels do");
    }

    /// Every file, by number.
    pub(crate) fn files(&self) -> impl Iterator<Item = &Arc<ValueFileHandle>> {
        self.by_number.values().map(|used| &used.values)
    }

    pub(crate) fn stats(&self) -> ValueStats {
        ValueStats {
            files: count(self.by_number.len()),
            bytes: self.bytes,
            referenced_bytes: self.referenced,
            ..ValueStats::default()
        }
    }
}

/// Bytes of `table`'s values in the files `due`.
pub(crate) fn due_bytes(table: &TableFile, due: &BTreeSet<u64>) -> u64 {
    let refs = table.refs.iter();
    let due = refs.filter(|value_ref| due.contains(&value_ref.values.meta().uid));
    due.map(|value_ref| value_ref.bytes).sum()
}
