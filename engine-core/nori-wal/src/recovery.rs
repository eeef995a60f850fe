//! Opening: finds the log's segments, its end, and any corruption.
//!
//! **Invariant: bytes below the highest verified watermark were once synced, so their corruption is
//! reported and never truncated. Bytes at or above the watermark were never proven durable, so the
//! log ends at the first bad byte among them.** Valid frames above the watermark may not be synced,
//! so they are rewritten and synced before opening returns.
//!
//! 1. [`Inventory`] reads every header and finds the newest segment that counts.
//! 2. [`Replay`] walks the chain that ends there, hands out its records, and decides where it ends.
//! 3. [`bridge`] writes two segments: the new active one, and before it in the chain a bridge,
//!    which holds the rewritten frames and names the active one. The bridge is written last and
//!    counts only if it is complete: with its sync the new end of the log takes effect. It also
//!    replaces the newest segments if they hold little ([`merge`]).
//! 4. Segments that are no longer part of the log are deleted, before any segment can be released.
//!
//! On a full disk the last two steps wait for the first write.

mod bridge;
mod end;
mod inventory;
mod merge;
#[cfg(feature = "mutants")]
mod mutants;
mod replay;

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockStore, Entropy, IoErrorKind, ObjectId, ObjectKind, Owner};

use crate::event::Event;
use crate::sizing::Sizing;
use crate::state::State;
use crate::{CorruptRange, Damage, Error, LogId, Lsn, LsnRange, OpenMode, Options};

pub(crate) use bridge::{Bridge, Bridged};
pub use end::LogEnd;
use inventory::Inventory;
pub(crate) use inventory::{read_header, read_header_at};
use replay::Replay;

/// A report of what recovery found in the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// The torn tail that was truncated, if any. Nothing in it had been proven durable.
    ///
    /// It can contain an acknowledged record in only one case: the record was corrupted after its
    /// sync, but before a later frame proved it durable. Recovery cannot distinguish that from a
    /// crash during the write.
    pub uncertain: Option<LsnRange>,
    /// The ranges that had been synced and now fail verification. Always empty in strict mode.
    pub corrupt: Vec<CorruptRange>,
    /// Whether the log was closed cleanly, or has never been written to.
    pub clean: bool,
    /// The number of records that were replayed.
    pub records: u64,
    /// The size in bytes of the frames that were rewritten because they were not proven durable.
    pub rewritten: u64,
    /// The oldest position that the log contains.
    pub first: Lsn,
    /// The position at which the log continues.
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

    /// Checks that the log contains all records from `from` on. A `from` of 0 disables the check.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] if the log begins after `from` or ends before it, which means
    /// that some or all of its segments are missing.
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

/// An item that [`Wal::open`](crate::Wal::open) passes to the replay callback.
#[derive(Debug)]
pub enum Replayed<'a> {
    /// The table at the start of a segment. It describes the application's state at that position
    /// in the log.
    Table(&'a [u8]),
    /// One record.
    Record {
        /// The record's start position.
        lsn: Lsn,
        /// The logical log that the record belongs to.
        log: LogId,
        /// The record's payload.
        payload: &'a [u8],
    },
    /// A range that had been synced and now fails verification. Reported only in salvage mode. Its
    /// content is unknown, and replay continues after it.
    Corrupt(CorruptRange),
    /// Replay is complete. The callback may fill in the table of the new segment.
    End {
        /// The table for the new segment. Leave it empty to write no table.
        table: &'a mut Vec<u8>,
    },
}

fn open<E: From<Error>>(
    store: &Arc<dyn BlockStore>,
    entropy: &dyn Entropy,
    options: &Options,
    replay: &mut dyn FnMut(Replayed<'_>),
    check: &mut dyn FnMut(LogEnd) -> Result<(), E>,
) -> Result<(State, Recovery), E> {
    let owner = options.owner.unwrap_or_else(|| Owner(entropy.draw()));
    store.acquire(owner).map_err(Error::Io)?;
    let inventory = Inventory::take(store.as_ref()).map_err(Error::traced)?;
    let mut found = replay_chain(&inventory, options.mode, replay).map_err(Error::traced)?;
    match missing_range(found.first(), found.at, options.from) {
        Some(range) if options.mode == OpenMode::Strict => {
            return Err(Error::Corrupt(range).traced().into());
        }
        missing_range => found.corrupt.extend(missing_range),
    }
    let mut table = Vec::new();
    replay(Replayed::End { table: &mut table });
    check(found.end())?;
    Ok(continue_log(
        store, entropy, options, &inventory, found, table,
    )?)
}

/// Finds the newest segment, and replays the chain that ends there.
fn replay_chain<'a>(
    inventory: &'a Inventory,
    mode: OpenMode,
    replay: &mut dyn FnMut(Replayed<'_>),
) -> Result<Replay<'a>, Error> {
    let newest = inventory.newest()?;
    let chain = inventory.chain(newest)?;
    let mut found = Replay::new(inventory, mode, inventory.watermark(newest)?);
    found.run(chain, replay)?;
    Ok(found)
}

/// Steps 3 and 4, the only ones that write.
fn continue_log(
    store: &Arc<dyn BlockStore>,
    entropy: &dyn Entropy,
    options: &Options,
    inventory: &Inventory,
    mut found: Replay<'_>,
    table: Vec<u8>,
) -> Result<(State, Recovery), Error> {
    let first = found.first();
    // A host that supplies a table relies on it being durable when opening returns.
    let can_wait = table.is_empty()
        && found
            .pieces
            .last()
            .is_some_and(|last| last.end() == found.at);
    let bridge = Bridge::plan(inventory, &mut found, options, table)?;
    let sizing = Sizing::new(store.as_ref(), options, found.at);
    let mut state = State::new(found.pieces.into(), found.at, sizing);
    for range in &found.corrupt {
        state.events.push(Event::Corrupt(*range));
    }
    if let Some(range) = found.uncertain {
        state.events.push(Event::Torn(range));
    }
    match bridge.write(store.as_ref(), entropy, options, &state.segments) {
        Ok(bridged) => state.continue_in(bridged),
        Err(error) if can_wait && error.kind == IoErrorKind::NoSpace => {
            for segment in state
                .segments
                .iter()
                .filter(|it| it.end() > found.watermark)
            {
                segment.object.sync()?;
            }
            state.events.failed(&error);
            state.pending = Some(Arc::new(bridge));
        }
        Err(error) => return Err(error.into()),
    }
    let recovery = Recovery {
        uncertain: found.uncertain,
        clean: found.clean,
        records: found.records,
        rewritten: if state.pending.is_some() {
            0
        } else {
            found.at - found.watermark
        },
        first: Lsn(first),
        end: Lsn(state.durable),
        corrupt: found.corrupt,
    };
    Ok((state, recovery))
}

/// Replays the log in `store` without changing it.
pub(crate) fn read_all(
    store: &dyn BlockStore,
    mode: OpenMode,
    replay: &mut dyn FnMut(Replayed<'_>),
) -> Result<Recovery, Error> {
    read_to_end(store, mode, replay).map(|(recovery, _)| recovery)
}

fn read_to_end(
    store: &dyn BlockStore,
    mode: OpenMode,
    replay: &mut dyn FnMut(Replayed<'_>),
) -> Result<(Recovery, LogEnd), Error> {
    let inventory = Inventory::take(store)?;
    let found = replay_chain(&inventory, mode, replay)?;
    let (first, end) = (found.first(), found.end());
    let recovery = Recovery {
        uncertain: found.uncertain,
        clean: found.clean,
        records: found.records,
        rewritten: 0,
        first: Lsn(first),
        end: Lsn(found.at),
        corrupt: found.corrupt,
    };
    Ok((recovery, end))
}

pub(crate) fn logs(store: &dyn BlockStore) -> Result<Vec<ObjectId>, Error> {
    let mut ids = store.list()?;
    ids.retain(|id| id.kind == ObjectKind::Log);
    Ok(ids)
}
