//! Starts a simulated process from the contents of its disks, and stops it.
//!
//! **Invariant: only the disks survive a process.** Clients and peers that are waiting for the
//! process notice when it stops.

use alloc::string::ToString;
use core::time::Duration;

use norikv_node::host::Stored;
use norikv_node::{PortError, PortErrorKind, ReplicatedLog as _, Router as _};
use norikv_types::GroupId;

use crate::cluster::host::RecoveredGroup;
use crate::cluster::nemesis::NemesisEvent;
use crate::cluster::simulation::SimEvent;
use crate::cluster::view::Happened;
use crate::cluster::{Simulation, Violation};

impl Simulation {
    /// Starts a process. If a disk loses power during startup, the start is retried later.
    pub(crate) fn start(&mut self, host: usize) {
        let boot = self.prng.next_u64();
        let machine = &mut self.hosts[host];
        if machine.retired {
            return;
        }
        let found = machine.start(self.now, &self.config, &self.router, boot);
        let lost_power = machine.log_disk.is_off() || machine.data_disk.is_off();
        let id = machine.id;
        match found {
            _ if lost_power => {
                self.stop(host, true);
                let again_ms = 20 + self.prng.below(1_000);
                self.restart_after(host, again_ms);
            }
            Err(PortError {
                kind: PortErrorKind::NoSpace,
                ..
            }) if machine.full_until >= self.now => {
                let wait = machine.full_until.since(self.now);
                self.schedule.push(
                    self.now + wait + Duration::from_millis(1),
                    SimEvent::Nemesis(NemesisEvent::Restart { host }),
                );
            }
            Err(PortError {
                kind: PortErrorKind::Corrupt | PortErrorKind::LogMissing,
                ..
            }) if self.has_disk_damage(host) => {
                self.nemesis.detected += 1;
                self.hosts[host].retired = true;
            }
            Err(PortError {
                kind: PortErrorKind::LogMissing,
                ..
            }) if self.hosts[host].is_log_deleted => self.nemesis.detected += 1,
            Err(error) => self.record_violation(Violation::CannotOpen {
                node: id,
                error: error.to_string(),
            }),
            Ok(found) => {
                self.hosts[host].log_disk.clear_failures();
                self.hosts[host].data_disk.clear_failures();
                self.hosts[host].halted = false;
                self.hosts[host].disk_failing = false;
                self.trace.started(self.now, id);
                let process = self.hosts[host].process.as_ref();
                let report = process.map(|process| process.wal.report());
                self.salvaged(id, &report.unwrap_or_default());
                for found in if self.is_split { &[][..] } else { &found } {
                    let checked = self.invariants.restarted(id, found);
                    self.check(checked);
                    self.nemesis.salvaged.doubted += u64::from(found.restored.amnesia);
                }
                self.events
                    .push(self.now, || Happened::Started { node: id });
                for found in found.iter().filter(|found| found.exists) {
                    self.events
                        .push_for_playback(self.now, || Happened::Restored {
                            node: id,
                            group: found.group,
                            term: found.restored.hard_state.term,
                        });
                }
                self.read_named_keys(host);
                self.drain(host);
                self.connect(host);
            }
        }
    }

    /// Checks a replica that has rejoined, or that starts after its repair like any other at the start of
    /// its process.
    pub(crate) fn check_late_start(&mut self, host: usize, group: GroupId, stored: Stored) {
        if self.is_split {
            return;
        }
        let id = self.hosts[host].id;
        let process = self.hosts[host]
            .process
            .as_mut()
            .expect("it has just had an input");
        let founders =
            stored.first_members(process.node.config(), group, self.router.replicas(group));
        let mut found = RecoveredGroup {
            group,
            log: None,
            exists: process.node.holds(group),
            founders: founders.to_vec(),
            restored: stored.raft,
        };
        let at_start = process
            .suspended
            .extract_if(.., |found| found.group == group)
            .next();
        let checked = if let Some(at_start) = at_start {
            found.log = at_start.log;
            self.invariants.restarted(id, &found)
        } else {
            self.invariants.rejoined(id, &found)
        };
        self.check(checked);
    }

    /// Stops a process.
    pub(crate) fn stop(&mut self, host: usize, power_cut: bool) {
        let machine = &mut self.hosts[host];
        let id = machine.id;
        let calls = machine
            .process
            .as_mut()
            .map(|process| core::mem::take(&mut process.calls));
        let ran = calls.is_some();
        machine.stop(power_cut, &mut self.prng);
        if ran {
            self.trace.stopped(self.now, id);
            self.events.push(self.now, || Happened::Stopped {
                node: id,
                power_cut,
            });
            self.fail_calls(calls.unwrap_or_default());
            self.disconnect(id);
        }
    }
}
