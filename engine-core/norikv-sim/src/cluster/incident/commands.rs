//! An operator's commands while one node is dead, empty or cut off.
//!
//! **Invariant: no command costs a group its majority.** Every group takes writes while the node is
//! away, and the commands can be undone afterwards.

use alloc::vec::Vec;
use alloc::{format, vec};

use norikv_placement::MapChange;
use norikv_protocol::{Admin, Call};
use norikv_types::{ErrorKind, GroupId, WallMs};

use super::{CUT_NOTICED_MS, Script};
use crate::cluster::operator::CALL_TIMEOUT_MS;
use crate::cluster::system::Caller;

impl Script<'_> {
    pub(super) fn command_at_a_bad_moment(&mut self, away: usize) {
        let node = self.host(away).id;
        let is_silent = self.take_away(away);
        self.invariants_mut().replication = 1;
        let mut given = Vec::new();
        for _ in 0..=self.below(3) {
            let command = self.draw_command();
            self.give(&command, away);
            given.push(command);
        }
        for _ in 0..CALL_TIMEOUT_MS / 100 {
            self.run_for_ms(100);
            let plans = self.newest_map().map_or(&[][..], |map| &map.groups);
            let is_stranded = plans
                .iter()
                .any(|plan| !plan.pinned && plan.replicas == [node]);
            if is_silent && is_stranded {
                self.mishandled(format!(
                    "the map places a group's only replica on {node}, which is unavailable, after {given:?}"
                ));
            }
        }
        self.world
            .must_take_writes(&format!("while {node} is unavailable, after {given:?}"));
        self.heal();
        if self.host(away).process.is_none() {
            self.start(away);
        }
        self.undo_commands();
    }

    /// Kills, cuts off or empties a node, and gives its peers time to notice. Returns whether it
    /// stays silent.
    fn take_away(&mut self, host: usize) -> bool {
        let way = self.below(3);
        if way == 0 {
            self.cut_off(&[host]);
            self.run_for_ms(CUT_NOTICED_MS);
        } else {
            self.stop(host, false);
            self.run_for_ms(1_000);
        }
        if way == 2 {
            let delay_ms = self.below(300);
            self.replace(host, delay_ms);
        }
        way != 2
    }

    fn draw_command(&mut self) -> Call {
        let host = self.pick_other(&[]);
        let node = self.host(host).id;
        let group = GroupId(u32::try_from(self.below(self.config().groups.into())).unwrap_or(0));
        let change = |add, remove| Call::Admin(Admin::ChangeReplicas { group, add, remove });
        Call::ChangeMap(match self.below(14) {
            0 | 1 => return change(vec![], vec![node]),
            2 => return change(vec![node], vec![]),
            3 => return Call::Admin(Admin::Transfer { group, to: node }),
            4 => return Call::Admin(Admin::Flush { group }),
            5 => MapChange::Drain(node),
            6 => MapChange::Remove(node),
            7 => MapChange::Pause(true),
            8 => MapChange::Rebalance,
            9 => MapChange::Invite {
                until: WallMs(u64::MAX),
            },
            10 => MapChange::SetReplication(5),
            _ => MapChange::SetReplication(1),
        })
    }

    /// Sends a command once or twice. The node that takes it may lose power meanwhile.
    fn give(&mut self, command: &Call, away: usize) {
        for _ in 0..=self.below(2) {
            let host = self.pick_other(&[away]);
            self.send_call(Caller::Script, host, command.clone(), None);
            let delay_ms = self.below(30);
            self.run_for_ms(delay_ms);
            if self.below(6) == 0 {
                self.stop(host, true);
                self.start(host);
            }
        }
    }

    fn undo_commands(&mut self) {
        let mut changes = Vec::from_iter(
            self.members()
                .iter()
                .map(|host| MapChange::Restore(self.host(*host).id)),
        );
        changes.push(MapChange::SetReplication(self.config().replication));
        changes.extend([MapChange::Pause(false), MapChange::Rebalance]);
        for change in changes {
            self.change_map_at_a_member(change);
        }
        self.scrap_removed();
        self.start_invited();
        while self.violation().is_none()
            && self.members().len() < self.config().replication as usize
        {
            self.change_map_at_a_member(MapChange::Invite {
                until: WallMs(u64::MAX),
            });
            self.start_invited();
        }
    }

    fn change_map_at_a_member(&mut self, change: MapChange) {
        let call = Call::ChangeMap(change);
        for _ in 0..ATTEMPTS_MAX {
            self.scrap_removed();
            let host = self.pick_other(&[]);
            // A node that has left cannot be restored.
            match self.call(host, call.clone()) {
                Err(failure) if failure.kind != ErrorKind::Invalid => self.run_for_ms(200),
                _ => return,
            }
        }
        self.mishandled(format!("no member accepts {call:?}"));
    }

    fn scrap_removed(&mut self) {
        for host in self.members() {
            let node = self.host(host).id;
            if self.newest_map().is_some_and(|map| map.was_removed(node)) {
                self.scrap(host);
            }
        }
    }
}

const ATTEMPTS_MAX: u32 = 10;
