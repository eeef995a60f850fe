//! A table's *horizon*: a bound on the age of every key whose lookup reaches the table.
//!
//! **Invariant: a lookup that gets as far as a data block of a table is for a key with no write above
//! the table's horizon.** So if that block is corrupt, any copy of the store from the horizon on has
//! the key's current state.
//!
//! The table's highest seqno is no such bound. A lookup also reaches the table for a key that it does
//! not hold, if the filter has a false positive. That key may have a newer version in a lower table,
//! or a newer tombstone that a compaction has dropped.
//!
//! The horizon is the highest seqno that was in any table when the job that wrote the table began. A
//! flush includes its own memtables. A write above the horizon ends the lookup earlier, because:
//!
//! 1. It is in a memtable or in a newer run, since no compaction moves it below an older table that
//!    spans its key, or through the key range of a running compaction.
//! 2. If it is a delete or a range delete, or has expired, its tombstone stays while an older table may
//!    hold the key. A purge trusts that table's filter, but then so does the lookup.
//! 3. The tombstone also stays while a lower compaction is writing its key range. The outputs of that
//!    compaction may span keys that its inputs did not span, and have other false positives.
//!
//! Ingested and replacing tables have no horizon: they are installed above writes that were made while
//! they were built. Neither have the tables of releases up to 0.1.2.

use nori_sstable::{SeqNo, Table, TableBuilder};

/// Stores the horizon as a user property, which earlier releases ignore.
pub(crate) fn store(builder: &mut TableBuilder, horizon: SeqNo) -> Result<(), nori_sstable::Error> {
    builder.set_property(PROPERTY, &horizon.0.to_le_bytes())
}

/// The horizon of `table`, if it has one.
pub(crate) fn of(table: &Table) -> Option<SeqNo> {
    let properties = &table.properties().user;
    let (_, value) = properties.iter().find(|(name, _)| name == PROPERTY)?;
    Some(SeqNo(u64::from_le_bytes((**value).try_into().ok()?)))
}

const PROPERTY: &[u8] = b"nori.horizon";
