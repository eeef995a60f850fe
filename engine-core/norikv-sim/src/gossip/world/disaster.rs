//! Starts members and injects faults such as crashes, pauses and cut links.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_swim::{Incarnation, Input, Member, MemberState, Swim};
use norikv_types::{Mono, NodeId};

use super::{Checked, World, index, send};
use crate::gossip::GossipViolation;
use crate::gossip::fault::{GossipFaultKind, GossipKind};
use crate::gossip::views::Truth;

/// A scheduled event.
#[derive(Debug, Clone)]
pub(super) enum Due {
    /// A member starts.
    Start(usize),
    /// A fault is injected.
    Fault(GossipFaultKind),
    /// A paused member resumes.
    Resume(usize),
    /// A stalled member's packets are released in both directions.
    StallEnds(usize),
    /// A slow member returns to normal speed.
    SlownessEnds(usize),
    /// The cut with this number ends.
    CutEnds(u64),
}

impl World {
    /// Schedules the member starts and the faults.
    pub(super) fn plan(&mut self) {
        let all = 0..self.members.len();
        for nth in all.filter(|_| !self.config.formed) {
            let bound = Duration::from_millis(self.config.start_within_ms);
            let at = Mono::ZERO + self.prng.duration(Duration::ZERO, bound);
            self.due.push(at, Due::Start(nth));
        }
        for fault in &self.config.faults {
            let at = Mono::ZERO + Duration::from_millis(fault.at_ms);
            self.due.push(at, Due::Fault(fault.fault));
        }
    }

    pub(super) fn handle_due(&mut self, due: Due) -> Checked {
        match due {
            Due::Start(nth) => self.start(nth),
            Due::Fault(fault) => self.inject(fault),
            Due::Resume(nth) => self.resume(nth),
            Due::StallEnds(nth) => self.end_stall(nth),
            Due::SlownessEnds(nth) => {
                self.network
                    .slow_receiver(self.members[nth].id, Duration::ZERO);
                Ok(())
            }
            Due::CutEnds(number) => {
                self.cuts.retain(|cut| cut.number != number);
                self.apply_cuts();
                Ok(())
            }
        }
    }

    fn start(&mut self, nth: usize) -> Checked {
        let member = &mut self.members[nth];
        if member.swim.is_some() || member.left {
            return Ok(());
        }
        let id = u32::try_from(member.id.0).unwrap_or(u32::MAX);
        let mut config = self.config.swim(id, self.prng.next_u64());
        // Some members keep their incarnation over a restart, most do not.
        if self.prng.below(4) == 0 {
            config.incarnation = Incarnation(member.incarnation.0 + 1);
        }
        member.incarnation = config.incarnation;
        let swim = Swim::new(config, self.now);
        member.swim = Some(swim.map_err(|error| GossipViolation::Settings { error })?);
        self.views.set_truth(nth, Truth::Up);
        let seeds = (1..=SEEDS).map(NodeId).collect();
        self.input(nth, Input::Join { seeds })
    }

    fn inject(&mut self, fault: GossipFaultKind) -> Checked {
        let ms = Duration::from_millis;
        let running = |world: &Self, member: u32| {
            let nth = index(NodeId(u64::from(member)));
            let member = world.members.get(nth)?;
            let runs = member.swim.is_some() && member.paused_until.is_none() && !member.left;
            runs.then_some(nth)
        };
        match fault {
            GossipFaultKind::Crash {
                member,
                restart_after_ms,
            } => {
                if let Some(nth) = running(self, member) {
                    self.counters.faults.count(GossipKind::Crash);
                    self.stop(nth);
                    match restart_after_ms {
                        Some(after) => {
                            self.counters.faults.count(GossipKind::Restart);
                            self.due.push(self.now + ms(after), Due::Start(nth));
                        }
                        None => self.died(nth),
                    }
                }
            }
            GossipFaultKind::Pause { member, for_ms } => {
                if let Some(nth) = running(self, member) {
                    self.counters.faults.count(GossipKind::Pause);
                    self.members[nth].was_degraded = true;
                    let until = self.now + ms(for_ms);
                    self.members[nth].paused_until = Some(until);
                    self.set_deadline(nth);
                    self.due.push(until, Due::Resume(nth));
                }
            }
            GossipFaultKind::Stall { member, for_ms } => {
                if let Some(nth) = running(self, member).filter(|nth| !self.members[*nth].stalled) {
                    self.counters.faults.count(GossipKind::Stall);
                    self.members[nth].stalled = true;
                    self.members[nth].was_degraded = true;
                    self.due.push(self.now + ms(for_ms), Due::StallEnds(nth));
                }
            }
            GossipFaultKind::Slow {
                member,
                service_us,
                for_ms,
            } => {
                if let Some(nth) = running(self, member) {
                    self.counters.faults.count(GossipKind::Slow);
                    self.members[nth].was_degraded = true;
                    let service = Duration::from_micros(service_us);
                    self.network.slow_receiver(self.members[nth].id, service);
                    self.due.push(self.now + ms(for_ms), Due::SlownessEnds(nth));
                }
            }
            GossipFaultKind::OneWay { from, to, for_ms } => {
                if from != to {
                    self.counters.faults.count(GossipKind::OneWay);
                    self.cut(Shape::OneWay(from, to), for_ms);
                }
            }
            GossipFaultKind::Isolate { member, for_ms } => {
                self.counters.faults.count(GossipKind::Isolate);
                self.cut(Shape::Isolate(member), for_ms);
            }
            GossipFaultKind::Partition { up_to, for_ms } => {
                self.counters.faults.count(GossipKind::Partition);
                self.cut(Shape::Partition(up_to), for_ms);
            }
            GossipFaultKind::Announce { member } => {
                if let Some(nth) = running(self, member) {
                    self.counters.faults.count(GossipKind::Announce);
                    let metadata = Bytes::copy_from_slice(&self.now.as_nanos().to_le_bytes());
                    let next = self.members[nth].incarnation.next();
                    self.announced(nth, next);
                    return self.call(nth, false, |swim, now| swim.set_metadata(now, metadata));
                }
            }
            GossipFaultKind::Leave { member } => {
                if let Some(nth) = running(self, member) {
                    self.counters.faults.count(GossipKind::Leave);
                    self.members[nth].left = true;
                    self.views.set_truth(nth, Truth::Down);
                    return self.input(nth, Input::Leave);
                }
            }
        }
        Ok(())
    }

    /// Stops the process. Packets in flight to and from it are lost.
    pub(super) fn stop(&mut self, nth: usize) {
        let member = &mut self.members[nth];
        member.swim = None;
        member.paused_until = None;
        member.stalled = false;
        member.inbox.clear();
        member.outbox.clear();
        self.network.drop_node(member.id);
        self.set_deadline(nth);
        self.views.set_truth(nth, Truth::Down);
        if let Some(journal) = &mut self.journal {
            for subject in (0..self.members.len()).filter(|subject| *subject != nth) {
                let before = self.views.reported(nth, subject).map(|(_, state)| state);
                journal.believed(self.members[nth].id, self.members[subject].id, before, None);
            }
        }
    }

    /// Ends a pause. The member's timers are overdue, and it receives all queued packets at once.
    fn resume(&mut self, nth: usize) -> Checked {
        let member = &mut self.members[nth];
        if member.paused_until.is_none_or(|until| until > self.now) {
            return Ok(());
        }
        member.paused_until = None;
        if member.stalled {
            self.set_deadline(nth);
            return Ok(());
        }
        let waiting: Vec<_> = member.inbox.drain(..).collect();
        // The member's loop may look at its timers first, or at its socket.
        let timers_first = self.prng.below(2) == 0;
        if timers_first {
            self.input(nth, Input::Timeout)?;
        }
        for (from, bytes) in waiting {
            self.input(nth, Input::Packet { from, bytes })?;
        }
        self.set_deadline(nth);
        Ok(())
    }

    /// Ends a stall by releasing the member's outgoing and incoming packets.
    fn end_stall(&mut self, nth: usize) -> Checked {
        let member = &mut self.members[nth];
        if !core::mem::take(&mut member.stalled) {
            return Ok(());
        }
        let id = member.id;
        for (to, packet) in member.outbox.drain(..) {
            let journal = self.journal.as_mut();
            send(&mut self.network, journal, self.now, id, to, packet);
        }
        if member.paused_until.is_some() {
            return Ok(());
        }
        let waiting: Vec<_> = member.inbox.drain(..).collect();
        for (from, bytes) in waiting {
            self.input(nth, Input::Packet { from, bytes })?;
        }
        Ok(())
    }

    /// Starts all members with complete tables, as after a long time without faults.
    pub(super) fn form(&mut self) -> Checked {
        let everybody = |id| initial_member(NodeId(u64::from(id)));
        for nth in 0..self.members.len() {
            let id = u32::try_from(nth + 1).unwrap_or(u32::MAX);
            let config = self.config.swim(id, self.prng.next_u64());
            let others = (1..=self.config.members).filter(|other| *other != id);
            let swim = Swim::with_members(config, others.map(everybody), self.now);
            self.members[nth].swim =
                Some(swim.map_err(|error| GossipViolation::Settings { error })?);
            self.set_deadline(nth);
        }
        self.views.form();
        Ok(())
    }

    /// Ends all remaining faults.
    pub(super) fn heal(&mut self) -> Checked {
        self.cuts.clear();
        self.apply_cuts();
        let losing = self.config.lossy_to_the_end;
        self.network.set_faults(self.config.network.faults(losing));
        let mut waiting = Vec::new();
        while let Some((_, due)) = self.due.pop() {
            waiting.push(due);
        }
        for due in waiting {
            match due {
                Due::Resume(nth) => {
                    self.members[nth].paused_until = Some(self.now);
                    self.resume(nth)?;
                }
                Due::Start(_) | Due::SlownessEnds(_) | Due::StallEnds(_) => self.handle_due(due)?,
                Due::Fault(_) | Due::CutEnds(_) => {}
            }
        }
        Ok(())
    }

    fn cut(&mut self, shape: Shape, for_ms: u64) {
        self.cuts_made += 1;
        let number = self.cuts_made;
        self.cuts.push(Cut { number, shape });
        self.apply_cuts();
        let until = self.now + Duration::from_millis(for_ms);
        self.due.push(until, Due::CutEnds(number));
    }

    /// Reconfigures the network so that exactly the active cuts apply.
    fn apply_cuts(&mut self) {
        self.network.heal();
        let all: Vec<NodeId> = self.members.iter().map(|member| member.id).collect();
        for cut in &self.cuts {
            match cut.shape {
                Shape::OneWay(from, to) => {
                    let [from, to] = [from, to].map(|id| NodeId(u64::from(id)));
                    self.network.cut(from, to);
                }
                Shape::Isolate(member) => {
                    self.network.isolate(NodeId(u64::from(member)), &all);
                }
                Shape::Partition(up_to) => {
                    let at = usize::try_from(up_to).unwrap_or(0).min(all.len());
                    let (low, high) = all.split_at(at);
                    self.network.partition(&[low, high]);
                }
            }
        }
    }
}

/// The initial record of a member.
fn initial_member(node: NodeId) -> Member {
    Member {
        node,
        state: MemberState::Alive,
        incarnation: Incarnation(0),
        metadata: Bytes::new(),
    }
}

/// Links that are cut for a while.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cut {
    number: u64,
    shape: Shape,
}

#[derive(Debug, Clone, Copy)]
enum Shape {
    OneWay(u32, u32),
    Isolate(u32),
    Partition(u32),
}

/// The number of seed members, through which all others join.
const SEEDS: u64 = 3;
