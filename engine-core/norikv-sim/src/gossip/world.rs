//! The event loop of a gossip run, which drives the member timers, the network and the faults.
//!
//! **Invariant: the next event is the earliest of the next fault, the next packet arrival and the
//! next deadline.** Ties are broken in that order.

mod disaster;
mod news;
pub(super) mod stepped;

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_swim::{Event, Incarnation, Input, MemberState, Output, Swim};
use norikv_testkit::{Channel, Network, Schedule, Slot};
use norikv_types::{Mono, NodeId, Prng};
use xxhash_rust::xxh3::Xxh3;

use self::disaster::{Cut, Due};
use self::news::{Broadcast, Death, StateChange};
use super::figures::Figures;
use super::invariant::{bounds, convergence, incarnations};
use super::journal::Journal;
use super::report::{GossipCounters, GossipReport};
use super::views::{Truth, Views};
use super::{GossipConfig, GossipViolation};

/// A run in progress.
pub(super) struct World {
    config: GossipConfig,
    now: Mono,
    network: Network<Bytes>,
    members: Vec<Member>,
    /// The deadline of each member.
    deadlines: Schedule<u32>,
    /// Faults that will begin or end.
    due: Schedule<Due>,
    /// Links that are cut for a while.
    cuts: Vec<Cut>,
    cuts_made: u64,
    views: Views,
    deaths: Vec<Death>,
    /// Metadata changes that are still spreading.
    broadcasts: Vec<Broadcast>,
    prng: Prng,
    steps: u64,
    settled_after: Duration,
    counters: GossipCounters,
    figures: Figures,
    trace: Xxh3,
    /// Only a run that is stepped keeps a journal.
    journal: Option<Journal>,
}

/// One member.
struct Member {
    id: NodeId,
    swim: Option<Swim>,
    deadline: Option<Slot>,
    /// The end of the member's current pause.
    paused_until: Option<Mono>,
    /// Whether the member's packets are held back in both directions while its timers keep running.
    stalled: bool,
    /// Packets that arrived while the member was paused or stalled.
    inbox: VecDeque<(NodeId, Bytes)>,
    /// Packets that the member sent while it was stalled.
    outbox: VecDeque<(NodeId, Bytes)>,
    /// Whether the member was ever paused, stalled or slow. If so, others may rightly suspect it.
    was_degraded: bool,
    left: bool,
    incarnation: Incarnation,
}

type Checked = Result<(), GossipViolation>;

impl World {
    pub(super) fn new(config: &GossipConfig) -> Self {
        let mut prng = Prng::new(config.seed);
        let network = Network::new(config.network.faults(true), prng.fork());
        let mut trace = Xxh3::new();
        trace.update(&config.seed.to_le_bytes());
        let members = (1..=config.members).map(|id| Member {
            id: NodeId(u64::from(id)),
            swim: None,
            deadline: None,
            paused_until: None,
            stalled: false,
            inbox: VecDeque::new(),
            outbox: VecDeque::new(),
            was_degraded: false,
            left: false,
            incarnation: Incarnation(0),
        });
        let mut world = Self {
            config: config.clone(),
            now: Mono::ZERO,
            network,
            members: members.collect(),
            deadlines: Schedule::new(),
            due: Schedule::new(),
            cuts: Vec::new(),
            cuts_made: 0,
            views: Views::new(config.members),
            deaths: Vec::new(),
            broadcasts: Vec::new(),
            prng,
            steps: 0,
            settled_after: Duration::ZERO,
            counters: GossipCounters::default(),
            figures: Figures::default(),
            trace,
            journal: None,
        };
        world.plan();
        world
    }

    /// Runs through all faults, then continues until all views are correct or the time bound
    /// expires.
    pub(super) fn run(&mut self) -> Checked {
        let until = Mono::ZERO + Duration::from_millis(self.config.until_ms);
        if self.config.formed {
            self.form()?;
        }
        self.run_until(until, |_| false)?;
        self.heal()?;
        if let Some(misjudged) = self.config.misjudge {
            let index = usize::try_from(misjudged).unwrap_or(0);
            self.views.set_truth(index.saturating_sub(1), Truth::Down);
        }
        let bound = if self.config.lossy_to_the_end {
            convergence::detection(&self.config)
        } else {
            convergence::settling(&self.config)
        };
        let judged = |world: &Self| {
            if world.config.lossy_to_the_end {
                world.deaths.iter().all(|death| death.unaware == 0)
            } else {
                world.views.wrong() == 0
            }
        };
        self.run_until(until + bound, judged)?;
        self.settled_after = self.now.since(until);
        self.end_broadcasts();
        if !self.config.lossy_to_the_end && self.views.wrong() > 0 {
            return Err(self.not_converged());
        }
        self.check_deaths_detected(until)?;
        for nth in 0..self.members.len() {
            let member = &self.members[nth];
            if let Some(swim) = &member.swim {
                bounds::member(member.id, swim, member.left, self.config.members)?;
            }
        }
        Ok(())
    }

    pub(super) fn report(self, violation: Option<GossipViolation>) -> GossipReport {
        GossipReport {
            seed: self.config.seed,
            hash: self.trace.digest(),
            steps: self.steps,
            at: self.now,
            settled_after: self.settled_after,
            counters: self.counters.clone(),
            network: self.network.counters(),
            figures: self.figures,
            violation,
        }
    }

    fn run_until(&mut self, until: Mono, done: impl Fn(&Self) -> bool) -> Checked {
        while !done(self) {
            let arrival = self.network.next_at();
            let deadline = self.deadlines.next_at();
            let due = self.due.next_at();
            let Some(next) = [due, arrival, deadline].into_iter().flatten().min() else {
                break;
            };
            if next > until {
                break;
            }
            self.now = self.now.max(next);
            if due == Some(next) {
                if let Some((_, due)) = self.due.pop() {
                    self.handle_due(due)?;
                }
            } else if arrival == Some(next) {
                if let Some((_, message)) = self.network.pop() {
                    self.arrive(index(message.to), message.from, message.payload)?;
                }
            } else if let Some((_, nth)) = self.deadlines.pop() {
                let nth = usize::try_from(nth).unwrap_or(0);
                self.members[nth].deadline = None;
                self.input(nth, Input::Timeout)?;
            }
        }
        if !done(self) {
            self.now = until;
        }
        Ok(())
    }

    fn arrive(&mut self, nth: usize, from: NodeId, bytes: Bytes) -> Checked {
        let member = &mut self.members[nth];
        if member.paused_until.is_some() || member.stalled {
            // A socket buffers only a limited number of packets for a process that is not reading.
            if member.inbox.len() < INBOX_MAX {
                member.inbox.push_back((from, bytes));
            }
            return Ok(());
        }
        if member.swim.is_none() {
            return Ok(());
        }
        self.input(nth, Input::Packet { from, bytes })
    }

    /// Passes an input to a running member and executes its outputs.
    fn input(&mut self, nth: usize, input: Input) -> Checked {
        let mut by_sync = false;
        if let Input::Packet { bytes, .. } = &input {
            self.trace.update(bytes);
            by_sync = is_sync(bytes);
        }
        self.call(nth, by_sync, |swim, now| swim.handle_input(now, input))
    }

    /// Calls a running member and executes its outputs. `by_sync` is true if the input is part of
    /// a full table sync.
    fn call(
        &mut self,
        nth: usize,
        by_sync: bool,
        call: impl FnOnce(&mut Swim, Mono) -> Result<(), nori_swim::Error>,
    ) -> Checked {
        let now = self.now;
        let member = &mut self.members[nth];
        let Some(swim) = &mut member.swim else {
            return Ok(());
        };
        self.steps += 1;
        self.trace.update(&now.as_nanos().to_le_bytes());
        self.trace.update(&member.id.0.to_le_bytes());
        call(swim, now).map_err(|error| GossipViolation::Settings { error })?;
        let id = member.id;
        let mut packets = 0;
        let mut reported = Vec::new();
        let mut ended = false;
        while let Some(output) = swim.poll_output() {
            match output {
                Output::Send { to, packet } => {
                    packets += 1;
                    self.counters.packets += 1;
                    self.counters.bytes += packet.len() as u64;
                    bounds::packet(id, packet.len())?;
                    if member.stalled {
                        member.outbox.push_back((to, packet));
                    } else {
                        send(
                            &mut self.network,
                            self.journal.as_mut(),
                            now,
                            id,
                            to,
                            packet,
                        );
                    }
                }
                Output::Event(Event::MemberChanged {
                    node,
                    state,
                    incarnation,
                    ..
                }) => reported.push((node, incarnation, state)),
                Output::Event(Event::Refuted { .. }) => self.counters.refutations += 1,
                Output::Event(Event::LeaveFinished) => ended = true,
                Output::Event(_) => {}
            }
        }
        bounds::burst(id, packets, self.config.members)?;
        let incarnation = swim.incarnation();
        incarnations::own(id, member.incarnation, incarnation)?;
        member.incarnation = incarnation;
        let own = swim.member(id).map(|own| own.state);
        if own.is_some_and(|state| matches!(state, MemberState::Suspect | MemberState::Faulty)) {
            bounds::member(id, swim, member.left, self.config.members)?;
        }
        if ended {
            member.swim = None;
        }
        self.set_deadline(nth);
        for (node, incarnation, state) in reported {
            self.record_report(nth, index(node), (incarnation, state), by_sync)?;
        }
        Ok(())
    }

    /// Checks and records the state that `observer` reports for `subject`.
    fn record_report(
        &mut self,
        observer: usize,
        subject: usize,
        current: (Incarnation, MemberState),
        by_sync: bool,
    ) -> Checked {
        if subject >= self.members.len() {
            return Ok(());
        }
        let before = self.views.reported(observer, subject);
        let (observer_id, subject_id) = (self.members[observer].id, self.members[subject].id);
        incarnations::reported(observer_id, subject_id, before, current)?;
        self.trace.update(&current.0.0.to_le_bytes());
        self.trace.update(current.1.as_str().as_bytes());
        self.views.record_report(observer, subject, current);
        if let Some(journal) = &mut self.journal {
            let before = before.map(|(_, state)| state);
            journal.believed(observer_id, subject_id, before, Some(current.1));
        }
        match current.1 {
            MemberState::Suspect => self.counters.suspicions += 1,
            MemberState::Faulty if self.views.truth(subject) == Truth::Up => {
                self.counters.false_verdicts += 1;
                self.counters.false_positives += u64::from(!self.members[subject].was_degraded);
            }
            MemberState::Faulty | MemberState::Alive | MemberState::Left => {}
        }
        let reported = StateChange {
            observer,
            subject,
            before,
            current,
            by_sync,
        };
        self.note_death(&reported);
        self.note_broadcast(&reported);
        Ok(())
    }

    fn set_deadline(&mut self, nth: usize) {
        let member = &mut self.members[nth];
        let running = member
            .swim
            .as_ref()
            .filter(|_| member.paused_until.is_none());
        let due = running.and_then(Swim::poll_timeout);
        let set = member.deadline.map(|slot| slot.at);
        if due == set {
            return;
        }
        if let Some(slot) = member.deadline.take() {
            self.deadlines.remove(slot);
        }
        let nth = u32::try_from(nth).unwrap_or(u32::MAX);
        member.deadline = due.map(|due| self.deadlines.push(due, nth));
    }

    fn not_converged(&self) -> GossipViolation {
        let (observer, subject) = self.views.first_wrong().unwrap_or_default();
        GossipViolation::NotConverged {
            wrong: self.views.wrong(),
            pairs: self.views.pairs(),
            after_ms: u64::try_from(self.settled_after.as_millis()).unwrap_or(u64::MAX),
            observer: self.members[observer].id,
            subject: self.members[subject].id,
            seen: self
                .views
                .reported(observer, subject)
                .map(|(_, state)| state),
        }
    }

    /// Checks that no member still sees a permanently dead member as live.
    fn check_deaths_detected(&self, faults_until: Mono) -> Checked {
        for death in &self.deaths {
            let left = self.views.live_view_count(death.subject);
            let after = self.now.since(death.at.max(faults_until));
            if left > 0 && after >= convergence::detection(&self.config) {
                return Err(GossipViolation::NotNoticed {
                    subject: self.members[death.subject].id,
                    left,
                    after_ms: u64::try_from(after.as_millis()).unwrap_or(u64::MAX),
                });
            }
        }
        Ok(())
    }
}

impl core::fmt::Debug for World {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("World")
            .field("now", &self.now)
            .field("steps", &self.steps)
            .finish_non_exhaustive()
    }
}

fn send(
    network: &mut Network<Bytes>,
    journal: Option<&mut Journal>,
    now: Mono,
    from: NodeId,
    to: NodeId,
    packet: Bytes,
) {
    let (kind, lost) = (kind(&packet), network.counters().lost);
    network.send(now, from, to, CHANNEL, packet);
    if let Some(journal) = journal {
        journal.sent(from, to, kind, network.counters().lost > lost);
    }
}

fn index(node: NodeId) -> usize {
    usize::try_from(node.0.saturating_sub(1)).unwrap_or(usize::MAX)
}

/// The kind of a packet. nori-swim's README describes the layout.
fn kind(packet: &Bytes) -> u8 {
    packet.get(3).copied().unwrap_or(0)
}

/// Whether a packet is part of a full table sync.
fn is_sync(packet: &Bytes) -> bool {
    kind(packet) == 8
}

const CHANNEL: Channel = Channel::loose(0);
const INBOX_MAX: usize = 200;
