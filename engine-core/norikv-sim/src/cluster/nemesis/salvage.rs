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
use nori_raft as raft;
use nori_wal::{Inspected, Wal};
use norikv_node::LogReport;
use norikv_testkit::Scope;
use norikv_types::{GroupId, NodeId, Prng};
use serde::Serialize;

use crate::cluster::Simulation;
use crate::cluster::host::Host;
use crate::cluster::plan::Action;

/// Counts of detected and repaired log damage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Salvaged {
    /// Process starts with corrupt bytes in the log.
    pub starts: u64,
    /// How often a replica found unreadable entries, at startup or while running.
    pub found: u64,
    /// How often a replica completed the repair of its log.
    pub repaired: u64,
    /// Replicas that may have forgotten their vote, counted at each process start.
    pub doubted: u64,
}

impl Salvaged {
    pub(crate) fn add(&mut self, other: &Self) {
        self.starts += other.starts;
        self.found += other.found;
        self.repaired += other.repaired;
        self.doubted += other.doubted;
    }
}

impl Simulation {
    /// Damages the log of a node. Returns `false` if there was nothing to damage.
    pub(super) fn damage_log(&mut self, host: usize, action: &Action) -> bool {
        let prng = &mut self.nemesis.prng;
        let machine = &self.hosts[host];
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
            self.nemesis.damaged_logs.insert(machine.id);
        }
        hit
    }

    /// Removes a node from `damaged_logs` once its log is intact and all its replicas can vote.
    pub(super) fn forget_repaired_logs(&mut self) {
        let mut damaged_logs = core::mem::take(&mut self.nemesis.damaged_logs);
        damaged_logs.retain(|node| {
            self.host_of(*node)
                .is_none_or(|host| !self.is_log_intact(host))
        });
        self.nemesis.damaged_logs = damaged_logs;
    }

    fn is_log_intact(&self, host: usize) -> bool {
        let machine = &self.hosts[host];
        let mut lacking = self.all_groups().filter(|group| {
            let id = machine.id;
            self.is_lacking(id, *group) || self.invariants.is_doubtful(id, *group)
        });
        machine.process.is_some() && !machine.log_is_damaged() && lacking.next().is_none()
    }

    /// Whether the replica is missing part of its log, according to its own report or to the
    /// invariant checks.
    pub(crate) fn is_lacking(&self, node: NodeId, group: GroupId) -> bool {
        self.nemesis.in_repair.contains(&(node, group)) || self.invariants.is_lacking(node, group)
    }

    /// Records that a process started with the readable part of its log.
    pub(crate) fn salvaged(&mut self, node: NodeId, report: &LogReport) {
        self.nemesis.salvaged.starts += u64::from(report.corrupt_bytes > 0);
        self.nemesis.in_repair.retain(|(own, _)| *own != node);
    }

    /// Records a replica's report of damaged or repaired entries.
    pub(crate) fn log_changed(&mut self, node: NodeId, group: GroupId, event: &raft::Event) {
        let nemesis = &mut self.nemesis;
        match event {
            raft::Event::EntriesDamaged { .. } => {
                nemesis.salvaged.found += 1;
                nemesis.in_repair.insert((node, group));
            }
            raft::Event::Repaired => {
                nemesis.salvaged.repaired += 1;
                nemesis.in_repair.remove(&(node, group));
            }
            _ => {}
        }
    }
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
