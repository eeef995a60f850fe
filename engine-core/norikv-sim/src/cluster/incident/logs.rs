//! A log loses acknowledged entries at the worst moment: one node is behind, one is damaged, and
//! the healthy ones boot last.
//!
//! The first two are a majority that lacks the entries. So the damaged node must notice its loss,
//! and must not vote.

use nori_env::{BlockStore as _, ObjectId, ObjectKind};
use nori_wal::{Inspected, Wal};

use super::Script;

impl Script<'_> {
    pub(super) fn break_last_log_sector(&mut self, host: usize) {
        let behind = self.leave_one_behind(host);
        let Some(process) = &self.host(host).process else {
            return;
        };
        process.wal.seal().expect("the disk is healthy");
        let active = process.wal.segments().pop().expect("a log has a segment");
        self.cut_power_during_seals();

        // The last sector is the one most likely to be mistaken for a torn tail.
        let sectors_back = self.below(4).saturating_sub(1);
        let (disk, segment) = (&self.host(host).log_disk, ObjectId::log(active.number));
        let mut last_frame = 0;
        let inspected = Wal::inspect(disk, segment, &mut |inspected| {
            if let Inspected::Frame(frame) = inspected {
                last_frame = frame.offset;
            }
        });
        inspected.expect("the disk is healthy");
        let offset = last_frame.saturating_sub(sectors_back * u64::from(disk.geometry().unit));
        assert!(disk.break_sector(segment, offset), "the sector exists");
        let node = self.host(host).id;
        self.damage_mut().damaged_logs.insert(node);
        self.boot_healthy_nodes_last([host, behind]);
    }

    pub(super) fn delete_log_files(&mut self, host: usize) {
        let behind = self.leave_one_behind(host);
        self.cut_power_during_seals();

        let leaves_empty_files = self.below(2) == 0;
        let disk = &self.host(host).log_disk;
        for id in disk.list().expect("the disk is healthy") {
            if id.kind == ObjectKind::Log {
                disk.delete(id).expect("the disk is healthy");
                if leaves_empty_files {
                    disk.create(id, None).expect("the disk is healthy");
                }
            }
        }
        self.host_mut(host).is_log_deleted = true;
        self.boot_healthy_nodes_last([host, behind]);
        // The node has refused to start. The operator moves its store aside.
        self.replace(host, 0);
    }

    /// The last byte of a running node's log that is known to be synced. Usually no table of all groups
    /// follows it.
    pub(super) fn end_of_log(&self, host: usize) -> Option<(ObjectId, u64)> {
        let machine = self.host(host);
        let (number, proven) = machine.process.as_ref()?.proven()?;
        let (segment, mut offset) = (ObjectId::log(number), None);
        let inspected = Wal::inspect(&machine.log_disk, segment, &mut |inspected| {
            if let Inspected::Frame(frame) = inspected
                && frame.lsn < proven
            {
                offset = Some(frame.offset + u64::from(frame.len) - 1);
            }
        });
        // An earlier corruption may still be in the segment.
        Some((segment, inspected.ok().and(offset)?))
    }

    pub(super) fn corrupt_log(&mut self, host: usize, byte: Option<(ObjectId, u64)>) {
        let machine = self.host(host);
        if byte.is_some_and(|(segment, offset)| machine.log_disk.flip_bit(segment, offset * 8)) {
            let node = machine.id;
            self.damage_mut().damaged_logs.insert(node);
        }
    }

    /// Stops a node other than `host`, commits writes without it, and lets the cluster go idle.
    /// Returns the stopped node.
    fn leave_one_behind(&mut self, host: usize) -> usize {
        let behind = self.pick_other(&[host]);
        self.stop(behind, false);
        self.world.must_take_writes("while one node is down");
        self.world.workload.stop_random_operations();
        self.run_for_ms(IDLE_MS);
        behind
    }

    /// Cuts the power of all nodes, each before, during or after the seal of its idle log.
    fn cut_power_during_seals(&mut self) {
        for host in self.members() {
            let operations = self.below(6);
            let machine = self.host(host);
            if let Some(process) = &machine.process {
                machine.log_disk.power_off_after(operations);
                let _interrupted = process.wal.seal();
                // A later write would make the log's last sector unsealed again.
                machine.log_disk.power_off();
            }
            self.stop(host, true);
        }
    }

    fn boot_healthy_nodes_last(&mut self, first: [usize; 2]) {
        for host in first {
            self.start(host);
        }
        self.run_for_ms(ELECTIONS_MS);
        for host in self.members() {
            if !first.contains(&host) {
                self.start(host);
            }
        }
        self.world
            .must_take_writes("after the healthy nodes have booted");
    }
}

/// A native host seals its log after this time without writes.
const IDLE_MS: u64 = 200;
/// Long enough for several elections.
const ELECTIONS_MS: u64 = 2_000;
