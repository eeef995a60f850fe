//! Exhaustive crash testing: a power cut at every point of a workload, with every combination of
//! surviving unsynced writes. A *unit* is a block that a power cut keeps, loses or tears.
//!
//! **Invariant: these disks use no randomness.** [`SimDisk`](crate::SimDisk) draws one outcome of a
//! crash from a seed, whereas these disks let the test enumerate all outcomes. [`fates`] lists
//! them, exhaustively up to a documented number of units.

use alloc::vec;
use alloc::vec::Vec;

use norikv_types::Prng;

mod device;
mod disk;

pub use self::device::CrashDevice;
pub use self::disk::CrashDisk;

/// A fault that is injected at one operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CrashFault {
    /// The power fails: this operation and all later ones fail.
    PowerCut,
    /// If this operation needs space, it fails for lack of space and has no effect.
    NoSpace,
    /// This sync or barrier fails, and the cache marks the unwritten pages as clean.
    SyncFailed,
}

/// What a power cut does to one unit (or name) that was not synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnitFate {
    /// The old content remains.
    Lost,
    /// The new content survives.
    Kept,
    /// The unit is partly new, or garbage if the disk lacks power-safe overwrite. For a name, this
    /// is the same as `Kept`.
    Torn,
}

/// Lists possible fates of `count` unsynced units.
///
/// - Up to 6 units: **all** 3ⁿ combinations.
/// - Up to 10 units: all 2ⁿ combinations of kept and lost. In addition, each single unit is torn
///   while the others are all kept or all lost.
/// - More than 10 units: every prefix is kept, with the next unit lost or torn. Each single unit is
///   kept, lost or torn while the others share a different fate. Another `draws` combinations are
///   drawn from `prng`.
pub fn fates(count: usize, draws: usize, prng: &mut Prng) -> Vec<Vec<UnitFate>> {
    use UnitFate::{Kept, Lost, Torn};
    let mut all = Vec::new();
    if count <= 6 {
        for index in 0..3_usize.pow(u32::try_from(count).expect("at most 6")) {
            let digit = |unit| index / 3_usize.pow(unit) % 3;
            let units = (0..count).map(|unit| u32::try_from(unit).expect("at most 6"));
            all.push(units.map(|unit| [Lost, Kept, Torn][digit(unit)]).collect());
        }
        return all;
    }
    if count <= 10 {
        for index in 0..1_usize << count {
            let bit = |unit: usize| if index >> unit & 1 == 1 { Kept } else { Lost };
            all.push((0..count).map(bit).collect());
        }
    } else {
        for end in 0..=count {
            let mut prefix = vec![Lost; count];
            prefix[..end].fill(Kept);
            all.push(prefix.clone());
            if end < count {
                prefix[end] = Torn;
                all.push(prefix);
            }
        }
        for unit in 0..count {
            for (others, one) in [(Lost, Kept), (Kept, Lost)] {
                let mut fates = vec![others; count];
                fates[unit] = one;
                all.push(fates);
            }
        }
        for _ in 0..draws {
            let draw = |_| [Lost, Kept, Kept, Torn][usize::try_from(prng.below(4)).unwrap_or(0)];
            all.push((0..count).map(draw).collect());
        }
    }
    for unit in 0..count {
        for others in [Lost, Kept] {
            let mut fates = vec![others; count];
            fates[unit] = Torn;
            all.push(fates);
        }
    }
    all
}

#[cfg(test)]
mod tests;
