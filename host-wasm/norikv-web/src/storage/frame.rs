//! One moment as the page draws it. Keys are given by rank, and ranges exclude their end.

use nori_lsm::{Lsm, MemtableLayout, PressureLevel, TreeKey};
use serde::Serialize;
use tsify::Tsify;

use super::ledger::StoreRecord;
use super::machine::{END_MS, MEMTABLE_BYTES, Machine, State};

#[derive(Debug, Serialize, Tsify)]
pub(super) struct StoreFrame {
    now: u32,
    end: u32,
    hash: String,
    status: StoreStatus,
    will_lie: bool,
    records: Vec<StoreRecord>,
    /// The active one first.
    memtables: Vec<StoreMemtable>,
    tables: Vec<StoreTable>,
    slots: Vec<StoreSlot>,
    job: Option<StoreJob>,
    amplification: StoreAmplification,
    acknowledged: usize,
    lost: usize,
    unreadable: usize,
    skipped: Option<String>,
}

#[derive(Debug, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
enum StoreStatus {
    Running,
    Stalled,
    Off,
    Refused,
}

#[derive(Debug, Serialize, Tsify)]
struct StoreMemtable {
    percent: u64,
    ranks: Vec<usize>,
}

#[derive(Debug, Serialize, Tsify)]
struct StoreTable {
    number: u64,
    level: u8,
    lane: u32,
    from: usize,
    to: usize,
    bytes: u64,
    entries: u64,
    newest: u64,
    flipped: bool,
}

#[derive(Debug, Serialize, Tsify)]
struct StoreSlot {
    from: usize,
    level: u8,
    written: u64,
    gets: u64,
}

/// A compaction, or a flush if it has no inputs.
#[derive(Debug, Serialize, Tsify)]
struct StoreJob {
    since: u32,
    inputs: Vec<u64>,
    level: u8,
    next: usize,
}

/// In percent, since the store was opened; 0 while there is nothing to measure.
#[derive(Debug, Default, Serialize, Tsify)]
struct StoreAmplification {
    write: u64,
    read: u64,
    space: u64,
}

impl StoreFrame {
    pub(super) fn of(machine: &Machine, skipped: Option<String>) -> Self {
        let (status, store) = match &machine.state {
            State::Open(store) if store.pressure().level == PressureLevel::Stalled => {
                (StoreStatus::Stalled, Some(store))
            }
            State::Open(store) => (StoreStatus::Running, Some(store)),
            State::Off { .. } => (StoreStatus::Off, None),
            State::Refused => (StoreStatus::Refused, None),
        };
        let layout = store.map_or_else(|| machine.last_layout.clone(), Lsm::layout);
        let ledger = &machine.ledger;
        let rank = |key: &TreeKey| machine.keys.rank(&key.key);
        let memtables = layout
            .memtables
            .iter()
            .map(|own| memtable(own, &ledger.records));
        let tables = layout.tables.iter().map(|table| StoreTable {
            number: table.number,
            level: table.level,
            lane: table.lane,
            from: rank(&table.smallest),
            to: rank(&table.largest) + 1,
            bytes: table.bytes,
            entries: table.entries,
            newest: table.newest.0,
            flipped: machine.is_flipped(table.number),
        });
        let slots = layout.slots.iter().map(|slot| StoreSlot {
            from: rank(&slot.from),
            level: slot.level,
            written: store.map_or(0, |_| slot.written_bytes),
            gets: store.map_or(0, |_| slot.gets),
        });
        let job = machine.job.as_ref().and_then(|running| {
            let progress = running.job.progress()?;
            Some(StoreJob {
                since: running.since,
                next: rank(&progress.next?),
                inputs: progress.inputs,
                level: progress.level,
            })
        });
        Self {
            now: machine.now,
            end: END_MS,
            hash: machine.hash(),
            status,
            will_lie: machine.will_lie,
            records: ledger.records.clone(),
            memtables: memtables.collect(),
            tables: tables.collect(),
            slots: slots.collect(),
            job,
            amplification: store.map(amplification).unwrap_or_default(),
            acknowledged: ledger.acknowledged,
            lost: ledger.lost,
            unreadable: ledger.unreadable(),
            skipped,
        }
    }
}

fn memtable(layout: &MemtableLayout, records: &[StoreRecord]) -> StoreMemtable {
    let seqnos = layout.seqnos.as_ref();
    let held = records.iter().filter(|record| {
        record.is_needed() && seqnos.is_some_and(|own| own.contains(&record.seqno))
    });
    StoreMemtable {
        percent: layout.bytes * 100 / MEMTABLE_BYTES,
        ranks: held.map(|record| record.rank).collect(),
    }
}

fn amplification(store: &Lsm) -> StoreAmplification {
    let stats = store.stats();
    // Just after recovery, flushes write replayed data that no new write accounts for.
    let is_settled = stats.user_bytes >= 2 * MEMTABLE_BYTES;
    StoreAmplification {
        write: if is_settled {
            stats.write_amplification_percent()
        } else {
            0
        },
        read: stats.read_amplification_percent(),
        space: stats.space_amplification_percent(),
    }
}
