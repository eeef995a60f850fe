//! **With constant live data, costs stop growing:** the entries that scans visit, the memory, and the
//! stored bytes.
//!
//! Costs rise for a while in a healthy store too, until its levels have filled up, and how long that
//! takes depends on the options. So they are measured over windows that double in length. A cost that
//! grows with the store's age doubles from each window to the next. A bounded one soon has a window
//! in which it hardly exceeds its earlier peak.

use alloc::vec::Vec;

use crate::storage::StorageViolation;

/// The costs in each window so far.
#[derive(Debug, Default)]
pub(in crate::storage) struct Trend(Vec<Costs>);

/// The costs in one window.
#[derive(Debug, Default, Clone, Copy)]
pub(in crate::storage) struct Costs {
    /// The mean for a round.
    pub(in crate::storage) entries_visited: u64,
    peaks: Sizes,
}

/// The size of a store at one moment.
#[derive(Debug, Default, Clone, Copy)]
pub(in crate::storage) struct Sizes {
    pub(in crate::storage) memory_bytes: u64,
    /// Of the live tables and value files. In `disk_bytes`, the log would hide their growth.
    pub(in crate::storage) table_bytes: u64,
    pub(in crate::storage) disk_bytes: u64,
}

impl Costs {
    pub(in crate::storage) fn note_sizes(&mut self, sizes: Sizes) {
        let peaks = &mut self.peaks;
        peaks.memory_bytes = peaks.memory_bytes.max(sizes.memory_bytes);
        peaks.table_bytes = peaks.table_bytes.max(sizes.table_bytes);
        peaks.disk_bytes = peaks.disk_bytes.max(sizes.disk_bytes);
    }
}

impl Trend {
    pub(in crate::storage) fn add(&mut self, window: Costs) {
        self.0.push(window);
    }

    /// The rounds of the next window, or `None` once every cost has levelled off.
    pub(in crate::storage) fn next_window(&self) -> Result<Option<u64>, StorageViolation> {
        let mut series = MEASURES.iter().map(|(what, measure)| {
            let values: Vec<_> = self.0.iter().map(measure).collect();
            (*what, values)
        });
        match series.find(|(_, values)| !has_levelled_off(values)) {
            None => Ok(None),
            Some(_) if self.0.len() < WINDOWS_MAX => Ok(Some(FIRST_ROUNDS << self.0.len())),
            Some((what, values)) => Err(StorageViolation::CostGrows { what, values }),
        }
    }
}

/// Whether some window exceeds the peak of those before it by at most an eighth.
fn has_levelled_off(values: &[u64]) -> bool {
    (1..values.len()).any(|window| {
        let peak = values[..window].iter().max().copied().unwrap_or(0);
        values[window] <= peak + peak / 8
    })
}

type Measure = fn(&Costs) -> u64;

const MEASURES: [(&str, Measure); 4] = [
    ("entries visited per round", |costs| costs.entries_visited),
    ("bytes of memory", |costs| costs.peaks.memory_bytes),
    ("bytes of tables", |costs| costs.peaks.table_bytes),
    ("bytes on the disk", |costs| costs.peaks.disk_bytes),
];
const FIRST_ROUNDS: u64 = 128;
const WINDOWS_MAX: usize = 7;

#[cfg(test)]
mod tests;
