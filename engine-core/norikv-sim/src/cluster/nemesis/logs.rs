//! Injects damage into a node's log, which the node then repairs from its peers.
//!
//! **Invariant: damage only hits bytes that the log itself proves were synced.** These are the
//! closed segments, and the part of the active segment that a later commit group vouches for.
//! Corruption in the last sector of an unsealed log looks like a torn tail, which is a documented
//! limit. An incident covers the last sectors of a sealed log.
//!
//! **Another node is damaged only after the previous one is repaired.** A node is repaired when its
//! log contains no damage and none of its replicas is missing entries.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use nori_env::{BlockStore, ObjectId};
use nori_wal::{Inspected, Wal};
use norikv_testkit::Scope;
use norikv_types::Prng;

use crate::cluster::host::Host;
use crate::cluster::plan::Action;
use crate::cluster::system::Cluster;

/// Damages the log of a node. Returns `false` if there was nothing to damage.
pub(super) fn damage_log(cluster: &mut Cluster, host: usize, action: &Action) -> bool {
    let (machine, prng) = cluster.fault_target(host);

    let disk = &machine.log_disk;
    let sector = matches!(action, Action::LatentSector { .. });
    let proven = (prng.below(ACTIVE_IN) == 0)
        .then(|| machine.proven_byte(sector, prng))
        .flatten();
    let hit = match proven {
        Some((object, at)) if sector => disk.break_sector(object, at),
        Some((object, at)) => disk.flip_bit(object, at * 8 + prng.below(8)),
        None => match machine.closed_segment(prng) {
            Some(scope) if sector => disk.break_random_sector(prng, scope).is_some(),
            Some(scope) => disk.rot(prng, scope).is_some(),
            None => false,
        },
    };
    if hit {
        let node = machine.id;
        cluster.damage_mut().damaged_logs.insert(node);
    }
    hit
}

impl Host {
    /// Whether any object of the log still contains injected damage.
    pub(crate) fn log_is_damaged(&self) -> bool {
        let damage = self.log_disk.damage();
        let objects: BTreeSet<ObjectId> = match self.log_disk.list() {
            Ok(objects) => objects.into_iter().collect(),
            Err(_) => return !damage.is_empty(),
        };
        damage.iter().any(|damage| objects.contains(&damage.object))
    }

    /// Picks a random closed segment of the log.
    fn closed_segment(&self, prng: &mut Prng) -> Option<Scope> {
        let closed = match &self.process {
            Some(process) => process.closed_segments(),
            None => self.closed.clone(),
        };
        let nth = usize::try_from(prng.below(closed.len().max(1) as u64)).ok()?;
        closed
            .get(nth)
            .map(|number| Scope::Object(ObjectId::log(*number)))
    }

    /// Picks a byte of the active segment that a later commit group proves was synced. With
    /// `sector`, the proof must cover the byte's whole sector.
    fn proven_byte(&self, sector: bool, prng: &mut Prng) -> Option<(ObjectId, u64)> {
        let (number, proven) = self.process.as_ref()?.proven()?;
        let object = ObjectId::log(number);
        let mut frames: Vec<(u64, u64)> = Vec::new();
        let see = &mut |inspected: Inspected<'_>| {
            if let Inspected::Frame(frame) = inspected
                && frame.lsn < proven
            {
                frames.push((frame.offset, frame.offset + u64::from(frame.len)));
            }
        };
        Wal::inspect(&self.log_disk, object, see).ok()?;
        let (first, last) = (frames.first()?.0, frames.last()?.1);
        let unit = u64::from(self.log_disk.geometry().unit);
        let end = if sector { last / unit * unit } else { last };
        let span = end.checked_sub(first).filter(|span| *span > 0)?;
        Some((object, first + prng.below(span)))
    }
}

/// One in this many faults targets the active segment. Damage there is a special case, because the
/// log may have no table of group states after it.
const ACTIVE_IN: u64 = 3;
