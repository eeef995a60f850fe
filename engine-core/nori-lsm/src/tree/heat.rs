//! How often each slot is read and written.
//!
//! **Invariant: counting takes no lock, and is deterministic with one thread.** One read in 64 is
//! counted, chosen by a fixed sequence. The counts are halved as they age.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use nori_env::sync::{AtomicU64, Ordering};
use nori_sstable::TableMeta;
use norikv_types::Threshold;

use crate::tree::guards::Slots;

/// The counts for each slot of the last level, whose slots are the finest.
#[derive(Debug)]
pub(crate) struct HeatMap {
    slots: Arc<Slots>,
    heat: Vec<AtomicHeat>,
    sampler: Arc<Sampler>,
    flushes: AtomicU64,
    /// Counts the halvings.
    epoch: AtomicU64,
}

/// The heat of some slots.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Heat {
    /// Bytes flushed into them.
    pub(crate) written: u64,
    /// Look-ups of one key.
    pub(crate) gets: u64,
    /// Iterators that began there.
    pub(crate) scans: u64,
}

#[derive(Debug, Default)]
struct AtomicHeat {
    written: AtomicU64,
    gets: AtomicU64,
    scans: AtomicU64,
}

/// Chooses the reads that are counted.
#[derive(Debug, Default)]
struct Sampler {
    reads: AtomicU64,
    /// Look-ups that were chosen, and the runs over their keys.
    gets: AtomicU64,
    runs: AtomicU64,
}

impl HeatMap {
    pub(crate) fn new(slots: Arc<Slots>) -> Self {
        let heat = (0..slots.len()).map(|_| AtomicHeat::default()).collect();
        Self {
            slots,
            heat,
            sampler: Arc::default(),
            flushes: AtomicU64::new(0),
            epoch: AtomicU64::new(0),
        }
    }

    /// Redistributes the counts over `slots`. Each new slot inherits its share of the old counts.
    pub(crate) fn resized(&self, slots: Arc<Slots>) -> Self {
        let mut next = Self::new(slots);
        next.sampler = Arc::clone(&self.sampler);
        next.epoch = AtomicU64::new(self.epoch());
        next.flushes = AtomicU64::new(self.flushes.load(Ordering::Relaxed));
        for (slot, counters) in next.heat.iter().enumerate() {
            let range = next.slots.range(slot..slot + 1);
            for old in self.slots.of_range(&range) {
                let shared = next.slots.of_range(&self.slots.range(old..old + 1)).len();
                counters.add(self.heat[old].load().share(shared as u64));
            }
        }
        next
    }

    /// Counts a look-up of `key` that reached the tables. `runs` returns the number of runs that
    /// overlap the key.
    pub(crate) fn note_get(&self, key: &[u8], runs: impl FnOnce() -> usize) {
        if self.is_sampled() {
            self.sampler.gets.fetch_add(1, Ordering::Relaxed);
            self.sampler
                .runs
                .fetch_add(runs() as u64, Ordering::Relaxed);
            let counters = &self.heat[self.slots.of(key)];
            counters
                .gets
                .fetch_add(SAMPLED_ONE_IN.get(), Ordering::Relaxed);
        }
    }

    /// Counts an iterator that begins at `key`.
    pub(crate) fn note_scan(&self, key: &[u8]) {
        if self.is_sampled() {
            let counters = &self.heat[self.slots.of(key)];
            counters
                .scans
                .fetch_add(SAMPLED_ONE_IN.get(), Ordering::Relaxed);
        }
    }

    /// Look-ups that were counted, and the runs over their keys.
    pub(crate) fn sampled(&self) -> (u64, u64) {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        (load(&self.sampler.gets), load(&self.sampler.runs))
    }

    fn is_sampled(&self) -> bool {
        let Some(number) = self.sampler.choose() else {
            return false;
        };
        // Without writes, reads age the counts.
        if number % (SAMPLED_ONE_IN.get() * SAMPLES_PER_EPOCH.get()) < SAMPLED_ONE_IN.get() {
            self.decay();
        }
        true
    }

    /// Counts a flushed table.
    pub(crate) fn written(&self, table: &TableMeta) {
        let slots = self.slots.of_table(table);
        let share = table.size / slots.len().max(1) as u64;
        for counters in &self.heat[slots] {
            counters.written.fetch_add(share, Ordering::Relaxed);
        }
    }

    /// Ages the counts after every few flushed memtables.
    pub(crate) fn flushed(&self) {
        if self.flushes.fetch_add(1, Ordering::Relaxed) % FLUSHES_PER_EPOCH == FLUSHES_PER_EPOCH - 1
        {
            self.decay();
        }
    }

    pub(crate) const fn slots(&self) -> &Arc<Slots> {
        &self.slots
    }

    /// The heat of `slots` together.
    pub(crate) fn of(&self, slots: Range<usize>) -> Heat {
        let mut sum = Heat::default();
        for counters in &self.heat[slots] {
            let heat = counters.load();
            sum.written += heat.written;
            sum.gets += heat.gets;
            sum.scans += heat.scans;
        }
        sum
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Relaxed)
    }

    /// Halves everything.
    pub(crate) fn decay(&self) {
        self.epoch.fetch_add(1, Ordering::Relaxed);
        for counters in &self.heat {
            for count in [&counters.written, &counters.gets, &counters.scans] {
                count.store(count.load(Ordering::Relaxed) / 2, Ordering::Relaxed);
            }
        }
    }
}

impl Heat {
    const fn share(self, parts: u64) -> Self {
        Self {
            written: self.written / parts,
            gets: self.gets / parts,
            scans: self.scans / parts,
        }
    }
}

impl AtomicHeat {
    fn load(&self) -> Heat {
        Heat {
            written: self.written.load(Ordering::Relaxed),
            gets: self.gets.load(Ordering::Relaxed),
            scans: self.scans.load(Ordering::Relaxed),
        }
    }

    fn add(&self, heat: Heat) {
        self.written.fetch_add(heat.written, Ordering::Relaxed);
        self.gets.fetch_add(heat.gets, Ordering::Relaxed);
        self.scans.fetch_add(heat.scans, Ordering::Relaxed);
    }
}

impl Sampler {
    /// Returns the number of this read if it is sampled. Concurrent reads may get the same number,
    /// which is cheaper than preventing it.
    fn choose(&self) -> Option<u64> {
        let number = self.reads.load(Ordering::Relaxed);
        self.reads.store(number.wrapping_add(1), Ordering::Relaxed);
        // Multiples of the golden ratio fill the unit interval evenly. A read is sampled if it
        // falls in the first 64th.
        let place = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (place < u64::MAX / SAMPLED_ONE_IN.get()).then_some(number)
    }
}

const SAMPLES_PER_EPOCH: Threshold<u64> = Threshold::new("lsm_heat_samples", 4096);
const SAMPLED_ONE_IN: Threshold<u64> = Threshold::new("lsm_heat_one_in", 64);
const FLUSHES_PER_EPOCH: u64 = 4;
