//! Decides which unsynced writes survive a power cut.
//!
//! A crash draws one mode for the whole disk: lose everything, keep everything, keep a prefix, or
//! decide each unit independently. Each mode finds different bugs. With independent draws alone, a
//! long append would almost never survive.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use norikv_types::Prng;
use xxhash_rust::xxh3::xxh3_64;

use super::inode::{Inode, InodeRef, Old, index};
use super::{DiskOptions, DiskState};

/// What a crash did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CrashReport {
    /// Unsynced units that survived whole.
    pub units_kept: u64,
    /// Unsynced units that reverted to their old content.
    pub units_lost: u64,
    /// Unsynced units that were partly written or zeroed.
    pub units_torn: u64,
    /// Creates, recycles, links and deletes that the crash undid.
    pub names_lost: u64,
}

#[derive(Debug, Clone, Copy)]
enum CrashMode {
    LoseAll,
    KeepAll,
    /// This fraction of each object's units survives, in parts per million, counted from the start.
    /// The next unit is torn.
    Prefix(u32),
    /// Each unit is kept with this probability in parts per million. Otherwise it is lost or torn.
    EachUnit(u32),
}

#[derive(Debug, Clone, Copy)]
enum Unit {
    Kept,
    Lost,
    Torn,
}

pub(super) fn crash(state: &mut DiskState, options: DiskOptions, prng: &mut Prng) -> CrashReport {
    let mut report = CrashReport {
        names_lost: state.names.crash(prng),
        ..CrashReport::default()
    };
    let mode = match prng.below(8) {
        0 => CrashMode::LoseAll,
        1 => CrashMode::KeepAll,
        2..=4 => CrashMode::Prefix(draw_share(prng)),
        _ => CrashMode::EachUnit(draw_share(prng)),
    };
    state.used = 0;
    let mut settled: Vec<&InodeRef> = Vec::new();
    for (_, inode) in state.names.iter() {
        if settled.iter().any(|other| Arc::ptr_eq(other, inode)) {
            continue;
        }
        settled.push(inode);
        let mut inode = inode.lock();
        settle(&mut inode, options, mode, prng, &mut report);
        state.used += inode.extent;
    }
    let counters = &mut state.counters;
    counters.crashes += 1;
    counters.units_kept += report.units_kept;
    counters.units_lost += report.units_lost;
    counters.units_torn += report.units_torn;
    counters.names_lost += report.names_lost;
    report
}

fn settle(
    inode: &mut Inode,
    options: DiskOptions,
    mode: CrashMode,
    prng: &mut Prng,
    report: &mut CrashReport,
) {
    inode.poisoned = false;
    inode.end = inode.extent;
    if inode.unsynced.is_empty() && inode.durable_extent == inode.extent {
        return;
    }
    let unsynced = core::mem::take(&mut inode.unsynced);
    let written = inode.content.clone();
    for piece in unsynced.iter().rev() {
        let range = index(piece.range.start)..index(piece.range.end).min(inode.content.len());
        match &piece.old {
            Old::Zero => inode.content[range].fill(0),
            Old::Bytes(bytes) => {
                let len = range.len();
                inode.content[range].copy_from_slice(&bytes[..len]);
            }
        }
    }
    let units: Vec<Range<usize>> = unsynced
        .iter()
        .flat_map(|piece| split(&piece.range, options.unit, written.len()))
        .collect();
    for (nth, range) in units.iter().enumerate() {
        match draw_unit(mode, nth, units.len(), prng) {
            Unit::Kept => {
                report.units_kept += 1;
                inode.content[range.clone()].copy_from_slice(&written[range.clone()]);
            }
            Unit::Lost => report.units_lost += 1,
            Unit::Torn => {
                report.units_torn += 1;
                tear(
                    &mut inode.content[range.clone()],
                    &written[range.clone()],
                    prng,
                );
            }
        }
    }
    let extent = surviving_extent(inode, mode, prng);
    inode.content.truncate(index(extent));
    inode.extent = extent;
    inode.durable_extent = extent;
    inode.end = extent;
    inode.written = inode.written.min(extent);
    inode.digest = xxh3_64(&inode.content);
}

/// The object's length after the crash: at least the synced length, at most the written length.
fn surviving_extent(inode: &Inode, mode: CrashMode, prng: &mut Prng) -> u64 {
    let grown = inode.extent - inode.durable_extent;
    let kept = match mode {
        CrashMode::LoseAll => 0,
        CrashMode::KeepAll => grown,
        CrashMode::Prefix(_) | CrashMode::EachUnit(_) => match prng.below(4) {
            0 => 0,
            1 => prng.below(grown + 1),
            _ => grown,
        },
    };
    inode.durable_extent + kept
}

fn draw_unit(mode: CrashMode, nth: usize, count: usize, prng: &mut Prng) -> Unit {
    match mode {
        CrashMode::LoseAll => Unit::Lost,
        CrashMode::KeepAll => Unit::Kept,
        CrashMode::Prefix(share) => {
            let cut = count as u64 * u64::from(share) / 1_000_000;
            match (nth as u64).cmp(&cut) {
                core::cmp::Ordering::Less => Unit::Kept,
                core::cmp::Ordering::Equal => Unit::Torn,
                core::cmp::Ordering::Greater => Unit::Lost,
            }
        }
        CrashMode::EachUnit(share) => {
            if prng.chance_ppm(share) {
                Unit::Kept
            } else if prng.chance_ppm(500_000) {
                Unit::Lost
            } else {
                Unit::Torn
            }
        }
    }
}

/// Tears `unit`: only its start is new, only its end is new, or it is zeroed.
fn tear(unit: &mut [u8], new: &[u8], prng: &mut Prng) {
    let cut = usize::try_from(prng.below(unit.len() as u64 + 1)).unwrap_or(0);
    match prng.below(4) {
        0 => unit.fill(0),
        1 => unit[cut..].copy_from_slice(&new[cut..]),
        _ => unit[..cut].copy_from_slice(&new[..cut]),
    }
}

/// Splits `range` at unit boundaries, and clips each part to `content_len`.
fn split(range: &Range<u64>, unit: u32, content_len: usize) -> Vec<Range<usize>> {
    let unit = u64::from(unit);
    let mut parts = Vec::new();
    let mut start = range.start;
    while start < range.end {
        let end = range.end.min((start / unit + 1) * unit);
        parts.push(index(start)..index(end).min(content_len));
        start = end;
    }
    parts
}

fn draw_share(prng: &mut Prng) -> u32 {
    u32::try_from(prng.below(1_000_001)).unwrap_or(0)
}
