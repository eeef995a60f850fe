//! The survey estimates how much of each table is dead, from a sample of its entries.
//!
//! **Invariant: a sample only decides when a table is purged, never what the purge drops.** Entries
//! are drawn in proportion to their size, so one tombstone weighs as much as the value that it
//! hides. A table is sampled once, and only if it may hold dead data. Later surveys look up the
//! sampled keys that were still live. Nothing is stored, so tables of every release are alike.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_sstable::{InternalKeyRef, SeqNo, ValueKind};
use norikv_types::{Threshold, WallMs};

use crate::Error;
use crate::base::event::{Event, JobKind};
use crate::base::rules::{Rules, State};
use crate::base::{expiry, keys};
use crate::jobs::Scheduler;
use crate::jobs::neighbours::{Hidden, Neighbours};
use crate::jobs::reconcile::catch_panic;
use crate::read::view::View;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;
use crate::tree::value_file::time_bytes;

/// A survey under way.
#[derive(Debug)]
pub(crate) struct Survey {
    levels: Arc<Levels>,
    remaining: Vec<Arc<TableFile>>,
    before: Arc<Findings>,
    /// Nothing was written for a while.
    is_quiet: bool,
    findings: Findings,
}

/// The result of a survey, and the state of the store when it began.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// By the number of the table.
    samples: BTreeMap<u64, Vec<Sample>>,
    pub(crate) generation: u64,
    pub(crate) visible: SeqNo,
    pub(crate) oldest_memtable: u64,
    pub(crate) rules: Arc<Rules>,
    /// A table could not be read.
    pub(crate) is_partial: bool,
    /// The log takes much space beside the tables.
    pub(crate) has_large_log: bool,
}

/// An entry that stands for a part of its table.
#[derive(Debug, Clone)]
pub(crate) struct Sample {
    pub(crate) key: Bytes,
    seqno: SeqNo,
    is_tombstone: bool,
    /// Its keyspace had a compaction filter when it was drawn.
    has_filter: bool,
    pub(crate) bytes: u64,
    /// By the store's time.
    pub(crate) expires_at: Option<WallMs>,
    /// By the time of the compaction filter.
    pub(crate) filtered_at: Option<WallMs>,
    /// Why a purge would drop it. A tombstone with nothing below it counts as deleted.
    pub(crate) hidden: Option<Hidden>,
    /// Why a purge would drop it after a flush.
    pub(crate) hidden_in_memory: Option<Hidden>,
}

impl Survey {
    /// `view` holds every write up to `visible`.
    pub(crate) fn new(view: &View, visible: SeqNo, before: Arc<Findings>, is_quiet: bool) -> Self {
        let tables = view.levels.runs().flat_map(|run| &run.tables);
        Self {
            levels: Arc::clone(&view.levels),
            remaining: tables.cloned().collect(),
            before,
            is_quiet,
            findings: Findings {
                generation: view.levels.generation,
                visible,
                oldest_memtable: view.waiting.last().unwrap_or(&view.active).id,
                rules: Arc::clone(&view.rules),
                ..Findings::default()
            },
        }
    }

    /// Reads about `budget` bytes, and returns the findings after the last table. A table that
    /// cannot be read is reported as an event, and does not hold back the others.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Option<Findings> {
        let view = scheduler.current.view();
        let block_bytes = u64::from(scheduler.context.options.table.block_bytes);
        let mut spent = 0;
        while let Some(table) = self.remaining.pop_if(|_| spent < budget) {
            spent += table.meta().size.min(u64::from(SAMPLES_MAX) * block_bytes);
            match self.examine(&table, &view) {
                Ok(samples) => drop(self.findings.samples.insert(table.number, samples)),
                Err(error) => {
                    self.findings.is_partial = true;
                    let kind = JobKind::Collect;
                    scheduler.context.emit(Event::Failed { kind, error });
                }
            }
        }
        if !self.remaining.is_empty() {
            return None;
        }
        self.findings.has_large_log = self.log_stays_large(scheduler);
        Some(core::mem::take(&mut self.findings))
    }

    /// Shrinks the large log of a quiet store. The flush before that also drops the memtable's dead
    /// data, or brings it into a table.
    fn log_stays_large(&self, scheduler: &Scheduler) -> bool {
        let is_large = scheduler.has_large_log(&self.levels);
        if !(is_large && self.is_quiet) {
            return is_large;
        }
        scheduler.writer.rotate_unless_empty();
        !scheduler.writer.shrink_log().unwrap_or_else(|error| {
            let kind = JobKind::Collect;
            scheduler.context.emit(Event::Failed { kind, error });
            false
        })
    }

    fn examine(&self, table: &TableFile, view: &View) -> Result<Vec<Sample>, Error> {
        let range = KeyRange::of(table.meta());
        let mut neighbours = Neighbours::of(&self.levels, &range, &[table.number].into());
        if table.meta().entries == 0 {
            return Ok([Sample::of_ranges(table, &neighbours)].into());
        }
        let rules = &view.rules;
        let mut samples = self.before.of(table).to_vec();
        if samples
            .iter()
            .any(|it| it.has_filter != rules.filter(&it.key).is_some())
        {
            samples.clear();
        }
        if samples.is_empty() && (neighbours.has_newer() || may_hold_dead(table, view)) {
            samples = draw(table, rules)?;
        }
        for sample in samples.iter_mut().filter(|it| it.hidden.is_none()) {
            let (key, seqno) = (&*sample.key, sample.seqno);
            let is_dropped = rules.state(keys::id_of(key)) == State::Dropped;
            sample.hidden = if is_dropped || sample.is_tombstone && !neighbours.is_below(key) {
                Some(Hidden::Deleted)
            } else {
                neighbours.hide(key, seqno)?
            };
            sample.hidden_in_memory = hidden_in_memory(view, key).or(sample.hidden_in_memory);
        }
        Ok(samples)
    }
}

impl Scheduler {
    /// Whether the store's own log takes much space beside the tables of `levels`.
    pub(crate) fn has_large_log(&self, levels: &Levels) -> bool {
        let tables = levels.runs().flat_map(|run| &run.tables);
        let table_bytes: u64 = tables.map(|table| table.bytes()).sum();
        self.writer.log_bytes() > LARGE_LOG_BYTES.get().max(table_bytes / LARGE_LOG_FRACTION)
    }
}

impl Findings {
    /// The samples of `table`; none if it is new, or cannot hold dead data.
    pub(crate) fn of(&self, table: &TableFile) -> &[Sample] {
        self.samples.get(&table.number).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Sample> {
        self.samples.values().flatten()
    }
}

impl Sample {
    fn new(key: InternalKeyRef<'_>, bytes: u64) -> Self {
        Self {
            key: Bytes::copy_from_slice(key.user),
            seqno: key.seqno,
            is_tombstone: false,
            has_filter: false,
            bytes,
            expires_at: None,
            filtered_at: None,
            hidden: None,
            hidden_in_memory: None,
        }
    }

    /// Stands for a table that has only range tombstones.
    fn of_ranges(table: &TableFile, neighbours: &Neighbours) -> Self {
        let meta = table.meta();
        let key = InternalKeyRef::new(&meta.smallest, meta.seqno_max, ValueKind::Tombstone);
        let mut tombstones = table.table.range_tombstones().iter();
        let is_needed = tombstones.any(|it| neighbours.is_any_below(&it));
        Self {
            hidden: (!is_needed).then_some(Hidden::Deleted),
            ..Self::new(key, meta.size)
        }
    }

    /// Whether a compaction at the store's time `now` would drop the value.
    pub(crate) fn is_expired(&self, rules: &Rules, now: WallMs) -> bool {
        let until = || {
            let (filter, key) = (rules.filter(&self.key)?, keys::user_key(&self.key));
            catch_panic(|| filter.expired_until(key, key))
        };
        self.expires_at.is_some_and(|at| at <= now)
            || self.filtered_at.is_some_and(|at| Some(at) <= until())
    }
}

/// Whether `table` may hold dead data even if no newer table overlaps it.
fn may_hold_dead(table: &TableFile, view: &View) -> bool {
    let meta = table.meta();
    let end = keys::successor(&meta.largest);
    let mut keyspaces = keys::id_of(&meta.smallest)..=keys::id_of(&meta.largest);
    meta.tombstones > 0
        || table.table.properties().expiring > 0
        || view.memtables().any(|memtable| {
            !memtable.ranges().is_empty() || memtable.keys_in(&meta.smallest, &end).is_some()
        })
        || keyspaces.any(|id| {
            view.rules.state(id) == State::Dropped || view.rules.filter(&id.to_be_bytes()).is_some()
        })
}

fn draw(table: &TableFile, rules: &Rules) -> Result<Vec<Sample>, Error> {
    let key_bytes = table.table.properties().key_bytes / table.meta().entries;
    let count = u32::try_from(SAMPLED_KEY_BYTES.get() / key_bytes.max(1)).unwrap_or(u32::MAX);
    let count = count.clamp(SAMPLES_MIN, SAMPLES_MAX);
    let mut samples = Vec::new();
    table.table.sample(count, &mut |key, stored, bytes| {
        samples.push(describe(table, rules, key, stored, bytes));
    })?;
    samples.into_iter().collect()
}

fn describe(
    table: &TableFile,
    rules: &Rules,
    key: InternalKeyRef<'_>,
    stored: &[u8],
    bytes: u64,
) -> Result<Sample, Error> {
    let filter = rules.filter(key.user);
    let mut sample = Sample::new(key, bytes.min(table.bytes()));
    sample.has_filter = filter.is_some();
    if key.kind == ValueKind::Merge || table.origin().is_some_and(|origin| origin.was_futile) {
        return Ok(sample);
    }
    let (time, value) = stored.split_at(time_bytes(key.kind).min(stored.len()));
    sample.is_tombstone = key.kind == ValueKind::Tombstone;
    sample.expires_at = (!time.is_empty()).then(|| expiry::expires_at(time));
    if let Some(filter) = filter.filter(|_| !sample.is_tombstone) {
        let file = table.file_of(key.kind, stored)?;
        let read = file.map(|file| file.read(value, false)).transpose()?;
        let (key, value) = (keys::user_key(key.user), read.as_deref().unwrap_or(value));
        sample.filtered_at = catch_panic(|| filter.expires_at(key, value)).flatten();
    }
    Ok(sample)
}

fn hidden_in_memory(view: &View, key: &[u8]) -> Option<Hidden> {
    view.memtables().find_map(
        |memtable| match memtable.ranges().covering(key, SeqNo::MAX) {
            Some(_) => Some(Hidden::Deleted),
            None => Hidden::by(memtable.get(key, SeqNo::MAX)?.kind),
        },
    )
}

/// The standard error of a table's dead share is then at most 1/16.
const SAMPLES_MAX: u32 = 64;
const SAMPLES_MIN: u32 = 16;
/// The sampled keys stay in memory, so a table with long keys gets fewer samples.
const SAMPLED_KEY_BYTES: Threshold<u64> = Threshold::new("lsm_sampled_key_bytes", 16 << 10);
/// A log is large above these bytes and this part of the tables.
pub(super) const LARGE_LOG_BYTES: Threshold<u64> = Threshold::new("lsm_large_log_bytes", 2 << 20);
const LARGE_LOG_FRACTION: u64 = 4;
