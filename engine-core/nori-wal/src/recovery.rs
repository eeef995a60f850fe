//! Opening: finds the log's segments, its end, and any damage.
//!
//! **Invariant: bytes below the highest verified watermark were once synced, so damage to them is
//! reported and never truncated. Bytes at or above the watermark were never proven durable, so the
//! log ends at the first bad byte among them.** Valid frames above the watermark may not be synced,
//! so they are rewritten and synced before opening returns.
//!
//! 1. [`Inventory`] reads every header and finds the newest segment that counts.
//! 2. [`Replay`] walks the chain that ends there, hands out its records, and decides where it ends.
//! 3. [`bridge`] writes two segments: the new active one, and before it in the chain a bridge,
//!    which holds the rewritten frames and names the active one. The bridge is written last and
//!    counts only if it is complete: with its sync the new end of the log takes effect.
//! 4. Segments that are no longer part of the log are deleted, before any segment can be released.

mod bridge;
mod inventory;
#[cfg(feature = "mutants")]
mod mutants;
mod replay;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockStore, Entropy, ObjectId, ObjectKind, Owner};
use norikv_types::Mono;

use crate::event::{Event, Events};
use crate::format::{FrameBuf, Kind};
use crate::prepare::Spare;
use crate::release::free;
use crate::sizing::Sizing;
use crate::state::{Health, State};
use crate::{CorruptRange, Damage, Error, LogId, Lsn, LsnRange, OpenMode, Options};

use inventory::Inventory;
pub(crate) use inventory::{read_header, read_header_at};
use replay::Replay;

/// What opening found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// The torn tail that was cut: nothing in it had been proven durable. It holds an acknowledged
    /// record in one case only: the record was damaged after its sync and before a later frame
    /// proved it durable. That looks like a crash.
    pub uncertain: Option<LsnRange>,
    /// Ranges that were synced once and do not verify now; only in salvage mode.
    pub corrupt: Vec<CorruptRange>,
    /// The log was closed, or never written to.
    pub clean: bool,
    /// Records that were replayed.
    pub records: u64,
    /// Bytes of frames that were rewritten because nothing proved them durable.
    pub rewritten: u64,
    /// The oldest position that is held.
    pub first: Lsn,
    /// Where the log continues.
    pub end: Lsn,
}

impl Recovery {
    /// The result for a log that cannot be opened even in salvage mode.
    pub(crate) fn unrecoverable(range: CorruptRange) -> Self {
        Self {
            uncertain: None,
            corrupt: Vec::from([range]),
            clean: false,
            records: 0,
            rewritten: 0,
            first: range.lsns.start,
            end: range.lsns.start,
        }
    }

    /// Checks that the log holds all records from `from` on. A `from` of 0 disables the check.
    ///
    /// # Errors
    /// `Corrupt`: segments are missing at its beginning, or all of it.
    pub fn holds_from(&self, from: Lsn) -> Result<(), Error> {
        match missing_range(self.first.0, self.end.0, from) {
            Some(range) => Err(Error::Corrupt(range)),
            None => Ok(()),
        }
    }
}

/// Returns the range at or after `from` that is missing from a log that spans `first..end`.
fn missing_range(first: u64, end: u64, from: Lsn) -> Option<CorruptRange> {
    let is_held = first <= from.0 && from.0 <= end;
    (from.0 > 0 && !is_held).then(|| CorruptRange {
        object: ObjectId::log(0),
        start: 0,
        end: 0,
        lsns: LsnRange::new(from.0, first.max(from.0)),
        damage: Damage::Missing,
    })
}

/// An item that opening passes to the replay callback.
#[derive(Debug)]
pub enum Replayed<'a> {
    /// The table at the head of a segment. It describes the state at its position in the log.
    Table(&'a [u8]),
    /// One record.
    Record {
        /// Its position.
        lsn: Lsn,
        /// The log that it belongs to.
        log: LogId,
        /// Its bytes.
        payload: &'a [u8],
    },
    /// Bytes that were synced once do not verify; only in salvage mode. Their content is unknown;
    /// the next item follows them in the log.
    Corrupt(CorruptRange),
    /// Replay is complete. The callback may fill in the table of the new segment.
    End {
        /// Empty: no table.
        table: &'a mut Vec<u8>,
    },
}

pub(crate) fn open(
    store: &Arc<dyn BlockStore>,
    entropy: &dyn Entropy,
    options: &Options,
    replay: &mut dyn FnMut(Replayed<'_>),
) -> Result<(State, Recovery), Error> {
    let owner = options.owner.unwrap_or_else(|| Owner(entropy.draw()));
    store.acquire(owner)?;
    let inventory = Inventory::take(store.as_ref())?;
    let newest = inventory.newest()?;
    let chain = inventory.chain(newest)?;
    let mut found = Replay::new(&inventory, options.mode, inventory.watermark(newest)?);
    found.run(chain, replay)?;
    let first = found.first();
    match missing_range(first, found.at, options.from) {
        Some(range) if options.mode == OpenMode::Strict => return Err(Error::Corrupt(range)),
        missing_range => found.corrupt.extend(missing_range),
    }
    let mut table = Vec::new();
    replay(Replayed::End { table: &mut table });

    let new = bridge::write(
        store.as_ref(),
        entropy,
        options,
        &inventory,
        &mut found,
        &table,
    )?;
    let mut segments: VecDeque<_> = found.kept().collect();
    let mut next_number = new.next_number;
    let mut spares = VecDeque::new();
    let mut freed = false;
    for item in inventory.items() {
        if !segments
            .iter()
            .any(|segment| segment.number == item.id.number)
        {
            let keep = store.geometry().recycle
                && options.sync.is_durable()
                && spares.len() < options.spares_max as usize
                && item.object.len()? >= options.segment_bytes;
            let spare = keep.then_some(next_number);
            let object = free(store.as_ref(), item.id.number, spare)?;
            let stale = true;
            spares.extend(object.map(|object| Spare { object, stale }));
            next_number += u64::from(keep);
            freed = true;
        }
    }
    if freed {
        // Make the deletes durable before any release. Otherwise a crash could bring back an object
        // below the oldest segment, and the released segments between the two would look lost.
        store.barrier()?;
    }
    segments.extend([Arc::new(new.bridge), Arc::new(new.active)]);
    let durable = segments.back().map_or(0, |active| active.end());
    let recovery = Recovery {
        uncertain: found.uncertain,
        clean: found.clean,
        records: found.records,
        rewritten: found.at - found.watermark,
        first: Lsn(segments.front().map_or(0, |oldest| oldest.base)),
        end: Lsn(durable),
        corrupt: found.corrupt,
    };
    let mut events = Events::default();
    for range in &recovery.corrupt {
        events.push(Event::Corrupt(*range));
    }
    if let Some(range) = recovery.uncertain {
        events.push(Event::Torn(range));
    }
    let state = State {
        segments,
        open: FrameBuf::new(Kind::Group, durable, Vec::new()),
        refused: None,
        idle: Vec::new(),
        written: durable,
        durable,
        synced_at: Mono::ZERO,
        sealed: table.is_empty(),
        rooted: false,
        grown: false,
        busy: false,
        syncing: false,
        rolling: false,
        health: Health::Live,
        next_number,
        reserved: 0..0,
        spares,
        preparing: false,
        unprepared: false,
        shrunk: false,
        sizing: Sizing::new(store.as_ref(), options, durable),
        events,
    };
    Ok((state, recovery))
}

/// Replays the log in `store` without changing it.
pub(crate) fn read_all(
    store: &dyn BlockStore,
    mode: OpenMode,
    replay: &mut dyn FnMut(Replayed<'_>),
) -> Result<Recovery, Error> {
    let inventory = Inventory::take(store)?;
    let newest = inventory.newest()?;
    let chain = inventory.chain(newest)?;
    let mut found = Replay::new(&inventory, mode, inventory.watermark(newest)?);
    found.run(chain, replay)?;
    let first = found.first();
    Ok(Recovery {
        uncertain: found.uncertain,
        clean: found.clean,
        records: found.records,
        rewritten: 0,
        first: Lsn(first),
        end: Lsn(found.at),
        corrupt: found.corrupt,
    })
}

pub(crate) fn logs(store: &dyn BlockStore) -> Result<Vec<ObjectId>, Error> {
    let mut ids = store.list()?;
    ids.retain(|id| id.kind == ObjectKind::Log);
    Ok(ids)
}
