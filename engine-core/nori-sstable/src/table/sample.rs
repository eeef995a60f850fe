//! Samples the entries of a table in proportion to their size.
//!
//! **Invariant: a table always gives the same sample, and sampling puts nothing into the cache.**
//! The data blocks are cut into strata of equal size, and one byte is drawn in each.

use norikv_types::Prng;

use crate::{
    Damage, Error, InternalKeyRef, Table, ValueKind, ValuePointer, cursor::Cursor,
    handle::BlockHandle,
};

impl Table {
    /// Samples up to `count` entries in proportion to their size, and calls `visit` for each in key
    /// order.
    ///
    /// `visit` receives the key, the stored value, and the number of bytes that the entry
    /// represents. These numbers add up to approximately the size of the data blocks plus the
    /// values that they point to. Reads the index and at most `count` data blocks.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`] if a block cannot be read. The table is
    /// unchanged.
    pub fn sample(
        &self,
        count: u32,
        mut visit: &mut dyn FnMut(InternalKeyRef<'_>, &[u8], u64),
    ) -> Result<(), Error> {
        let Some(top) = self.top().filter(|_| count > 0) else {
            return Ok(());
        };
        let stride = top.data_end().div_ceil(count.into()).max(1);
        let mut prng = Prng::new(self.meta.uid);
        let points = (0..u64::from(count)).map(|at| at * stride + prng.below(stride));
        let mut points = points.peekable();
        for partition in (0..top.len()).filter_map(|number| top.partition(number)) {
            let index = self.partition_block(partition, false)?;
            let in_index = |what| self.corrupt(partition.index.offset, what);
            let mut slot = 0;
            while let Some(handle) = self.child(&index, slot).map_err(in_index)? {
                slot += 1;
                let is_inside = |point: &u64| handle.end().is_some_and(|end| *point < end);
                if points.peek().is_some_and(is_inside) {
                    let mut cursor = Cursor::new();
                    cursor.enter(self.data_block(handle, false)?);
                    let points = core::iter::from_fn(|| points.next_if(is_inside));
                    sample_block(&mut cursor, handle, points, stride, &mut visit)
                        .map_err(|what| self.corrupt(handle.offset, what))?;
                }
            }
        }
        Ok(())
    }
}

/// Visits the entries at `points`, which are offsets in the table that stand for `stride` bytes.
fn sample_block(
    cursor: &mut Cursor,
    handle: BlockHandle,
    points: impl Iterator<Item = u64>,
    stride: u64,
    visit: &mut impl FnMut(InternalKeyRef<'_>, &[u8], u64),
) -> Result<(), Damage> {
    let (mut total, mut separated) = (0, 0);
    cursor.seek_to_first()?;
    while cursor.is_valid() {
        let (_, inside, outside) = entry(cursor)?;
        total += inside + outside;
        separated += outside;
        cursor.next()?;
    }
    let length = u64::from(handle.length).max(1);
    let bytes = stride.saturating_mul(length + separated) / length;
    let scale = |point: u64| point.saturating_sub(handle.offset).saturating_mul(total) / length;
    let mut points = points.map(scale).peekable();
    let mut end = 0;
    cursor.seek_to_first()?;
    while cursor.is_valid() && points.peek().is_some() {
        let (key, inside, outside) = entry(cursor)?;
        end += inside + outside;
        let hits = core::iter::from_fn(|| points.next_if(|point| *point < end)).count() as u64;
        if hits > 0 {
            visit(key, cursor.value(), bytes.saturating_mul(hits));
        }
        cursor.next()?;
    }
    Ok(())
}

/// The key at the cursor, and the bytes of its entry in the table and in a value file.
fn entry(cursor: &Cursor) -> Result<(InternalKeyRef<'_>, u64, u64), Damage> {
    let (seqno, kind) = InternalKeyRef::split_trailer(cursor.trailer()).ok_or(Damage::Entry)?;
    let (key, value) = (cursor.key(), cursor.value());
    let pointer = match kind {
        ValueKind::Pointer => Some(value),
        ValueKind::ExpiringPointer => value.get(size_of::<u64>()..),
        _ => None,
    };
    let pointer = pointer.and_then(ValuePointer::decode);
    let inside = key.len() + InternalKeyRef::TRAILER_BYTES + value.len();
    let outside = pointer.map_or(0, |pointer| pointer.length.into());
    Ok((
        InternalKeyRef::new(key, seqno, kind),
        inside as u64,
        outside,
    ))
}
