//! Estimates the size of a range from the indexes of tables.

mod space;

use core::ops::RangeBounds;

use bytes::Bytes;

use crate::Error;
use crate::base::bounds;
use crate::base::keys;
use crate::store::keyspace_ref::KeyspaceRef;
use crate::tree::table_file::TableFile;

impl KeyspaceRef<'_> {
    pub(super) fn approximate_size(self, range: &impl RangeBounds<Bytes>) -> Result<u64, Error> {
        let (start, end) = keys::tree_range(self.id, &bounds::of(range));
        let levels = &self.lsm.engine.current.view().levels;
        let mut bytes = 0;
        for table in levels.runs().flat_map(|run| &run.tables) {
            bytes += size_between(table, &start, &end)?;
        }
        Ok(bytes)
    }
}

/// The share of `table` that lies at or after `start` and before `end`.
fn size_between(table: &TableFile, start: &[u8], end: &[u8]) -> Result<u64, Error> {
    let meta = table.meta();
    if start >= end || meta.ends_before(start) || *meta.smallest >= *end {
        return Ok(0);
    }
    let data = table.table.properties().data_bytes;
    let from = if *meta.smallest >= *start {
        0
    } else {
        table.table.offset_of(start)?
    };
    let to = if meta.ends_before(end) {
        data
    } else {
        table.table.offset_of(end)?
    };
    // A range within one block takes a part of it.
    let share = to.saturating_sub(from).max(1).min(data.max(1));
    Ok(
        u64::try_from(u128::from(table.bytes()) * u128::from(share) / u128::from(data.max(1)))
            .unwrap_or_else(|_| table.bytes()),
    )
}
