//! Damage to stored bytes: bit rot, unreadable sectors and misdirected writes.
//!
//! **Invariant: all damage is recorded**, so that a test can check that it is detected.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use nori_env::{ObjectId, ObjectKind};
use norikv_types::Prng;

use super::inode::{Inode, InodeRef, index};
use super::{DiskState, SimDisk};

/// Which objects a fault may hit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Scope {
    /// Every object.
    #[default]
    Any,
    /// Objects of a kind.
    Kind(ObjectKind),
    /// One object.
    Object(ObjectId),
}

/// Damage to stored bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Damage {
    /// The kind of damage.
    pub kind: DamageKind,
    /// The object's name when it was damaged.
    pub object: ObjectId,
    /// First byte.
    pub offset: u64,
    /// How many bytes.
    pub len: u64,
}

/// The kinds of [`Damage`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DamageKind {
    /// One bit is wrong.
    BitRot,
    /// Reads fail with `Media`.
    BadSector,
    /// An acknowledged write was lost, so the old bytes remain.
    LostWrite,
    /// A misdirected write overwrote these bytes.
    Overwritten,
}

impl Scope {
    pub(super) fn covers(self, id: ObjectId) -> bool {
        match self {
            Self::Any => true,
            Self::Kind(kind) => id.kind == kind,
            Self::Object(own) => id == own,
        }
    }
}

impl SimDisk {
    /// Flips one stored bit. Returns `false` if the object is too short.
    #[must_use]
    pub fn flip_bit(&self, id: ObjectId, bit: u64) -> bool {
        self.state.lock().flip_bit(id, bit)
    }

    /// Makes the unit that contains byte `offset` unreadable: every read that touches it fails with
    /// `Media`. Returns `false` if there is no such object.
    #[must_use]
    pub fn break_sector(&self, id: ObjectId, offset: u64) -> bool {
        let unit = self.options.unit;
        self.state.lock().break_sector(id, offset, unit).is_some()
    }

    /// Flips a random bit of a written, durable byte within `scope`, and returns its location.
    /// Returns `None` if there is no such byte. Never damages the same byte twice.
    pub fn rot(&self, prng: &mut Prng, scope: Scope) -> Option<Damage> {
        let mut state = self.state.lock();
        let (object, offset) = state.draw_durable_byte(prng, scope, DamageKind::BitRot)?;
        let flipped = state.flip_bit(object, offset * 8 + prng.below(8));
        flipped.then(|| state.damage.last().copied()).flatten()
    }

    /// Picks a random written, durable byte within `scope`, makes its sector unreadable, and
    /// returns the sector. Returns `None` if there is no such byte. Never breaks the same sector
    /// twice.
    pub fn break_random_sector(&self, prng: &mut Prng, scope: Scope) -> Option<Damage> {
        let mut state = self.state.lock();
        let (object, offset) = state.draw_durable_byte(prng, scope, DamageKind::BadSector)?;
        state.break_sector(object, offset, self.options.unit)
    }

    /// Everything that was damaged since the disk was made or wiped, in the order in which it
    /// happened. A misdirected write has two entries: the range that it missed, and the range that
    /// it overwrote.
    #[must_use]
    pub fn damage(&self) -> Vec<Damage> {
        self.state.lock().damage.clone()
    }
}

impl DiskState {
    /// Writes an append to `id` to a wrong location that has the same offset within its unit. The
    /// bytes are truncated at the end of the target object. Returns `false` if there is no such
    /// location.
    pub(super) fn misdirect(
        &mut self,
        id: ObjectId,
        at: u64,
        bufs: &[&[u8]],
        unit: u32,
        prng: &mut Prng,
    ) -> bool {
        let unit = u64::from(unit);
        // Count the candidate locations in each object, excluding the correct one.
        let places: Vec<(ObjectId, InodeRef, u64)> = self
            .names
            .iter()
            .map(|(target, inode)| {
                let reach = inode.lock().extent.saturating_sub(at % unit);
                let count = reach.div_ceil(unit).saturating_sub((target == id).into());
                (target, Arc::clone(inode), count)
            })
            .filter(|(_, _, count)| *count > 0)
            .collect();
        if places.is_empty() {
            return false;
        }
        let pick = usize::try_from(prng.below(places.len() as u64)).unwrap_or(0);
        let (target, inode, count) = &places[pick];
        let mut nth = prng.below(*count);
        nth += u64::from(*target == id && nth >= at / unit);
        let start = nth * unit + at % unit;
        let len = inode.lock().extent - start;
        let mut bytes = bufs.concat();
        bytes.truncate(index(len));
        inode.lock().overwrite(start, &bytes);
        self.damage.push(Damage {
            kind: DamageKind::Overwritten,
            object: *target,
            offset: start,
            len: bytes.len() as u64,
        });
        true
    }

    fn flip_bit(&mut self, id: ObjectId, bit: u64) -> bool {
        let flipped = self
            .names
            .live(id)
            .is_some_and(|inode| inode.lock().flip_bit(bit));
        if flipped {
            self.counters.bits_flipped += 1;
            self.damage.push(Damage {
                kind: DamageKind::BitRot,
                object: id,
                offset: bit / 8,
                len: 1,
            });
        }
        flipped
    }

    fn break_sector(&mut self, id: ObjectId, offset: u64, unit: u32) -> Option<Damage> {
        let unit = u64::from(unit);
        let inode = self.names.live(id)?;
        let start = offset / unit * unit;
        inode.lock().bad.push(start..start + unit);
        self.counters.sectors_broken += 1;
        let damage = Damage {
            kind: DamageKind::BadSector,
            object: id,
            offset: start,
            len: unit,
        };
        self.damage.push(damage);
        Some(damage)
    }

    /// Picks uniformly at random a written, durable byte that has no damage of this `kind` yet.
    fn draw_durable_byte(
        &self,
        prng: &mut Prng,
        scope: Scope,
        kind: DamageKind,
    ) -> Option<(ObjectId, u64)> {
        let mut spans: Vec<(ObjectId, Range<u64>)> = Vec::new();
        for (id, inode) in self.names.iter().filter(|(id, _)| scope.covers(*id)) {
            let ranges = durable(&inode.lock());
            spans.extend(ranges.into_iter().map(|range| (id, range)));
        }
        let total: u64 = spans.iter().map(|(_, range)| range.end - range.start).sum();
        if total == 0 {
            return None;
        }
        let drawn = (0..TRIES).map(|_| pick(&spans, prng.below(total)));
        drawn.flatten().find(|(id, offset)| {
            !self.damage.iter().any(|own| {
                let within = (own.offset..own.offset + own.len).contains(offset);
                own.kind == kind && own.object == *id && within
            })
        })
    }
}

/// The written ranges that survive every crash.
fn durable(inode: &Inode) -> Vec<Range<u64>> {
    let content = inode.content.len() as u64;
    let end = inode.written.min(inode.durable_extent).min(content);
    let unsynced = inode.unsynced.iter().map(|piece| piece.range.clone());
    let mut unsynced: Vec<Range<u64>> = unsynced.collect();
    unsynced.sort_unstable_by_key(|range| range.start);
    let mut ranges = Vec::new();
    let mut from = 0;
    for range in unsynced.into_iter().chain(core::iter::once(end..end)) {
        let to = range.start.min(end);
        if from < to {
            ranges.push(from..to);
        }
        from = from.max(range.end);
    }
    ranges
}

fn pick(spans: &[(ObjectId, Range<u64>)], mut nth: u64) -> Option<(ObjectId, u64)> {
    for (id, range) in spans {
        let len = range.end - range.start;
        if nth < len {
            return Some((*id, range.start + nth));
        }
        nth -= len;
    }
    None
}

const TRIES: u32 = 16;
