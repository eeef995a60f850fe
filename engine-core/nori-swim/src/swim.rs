//! The machine: one member of the cluster.
//!
//! **Invariant: this node's incarnation never decreases, and a record is replaced only by one that
//! overrides it. The node's own state is alive or, after [`Input::Leave`], left, whatever others
//! report.**

mod broadcasting;
mod dissemination;
mod exchange;
#[cfg(feature = "mutants")]
mod mutants;
mod probing;
mod roster;

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_types::{Mono, NodeId, Prng};
use serde::{Deserialize, Serialize};

use self::exchange::{JOIN_ATTEMPTS, Joining};
use self::roster::REAP_AFTER;
use crate::broadcast::Broadcasts;
use crate::gossip::{Gossip, retransmissions};
use crate::health::Health;
use crate::member::check_metadata;
use crate::packet::{self, Builder, Header, Message, Packet, Record, Share};
use crate::probe::Prober;
use crate::proxy::Proxies;
use crate::reaper::Reaper;
use crate::suspicion::Suspicions;
use crate::table::Table;
use crate::{Config, Error, Event, Incarnation, Member, MemberState, PacketError};

/// One member of a SWIM cluster, as a state machine that uses no I/O, clock or threads.
///
/// The host must:
/// 1. Pass every incoming packet to [`handle_input`](Self::handle_input), with the sender that the
///    transport reports. Read the time when making the call.
/// 2. After each call that takes `now`, call [`poll_output`](Self::poll_output) until it returns
///    `None`, and send the packets. They may be lost, duplicated, delayed or reordered.
/// 3. Pass in [`Input::Timeout`] at the deadline from [`poll_timeout`](Self::poll_timeout). Any
///    call may change the deadline, so read it again each time.
#[derive(Debug, Clone)]
pub struct Swim {
    config: Config,
    table: Table,
    prober: Prober,
    proxies: Proxies,
    suspicions: Suspicions,
    health: Health,
    /// How often this member has refuted being alive with other metadata.
    overridden_count: u32,
    gossip: Gossip,
    broadcasts: Broadcasts,
    joining: Joining,
    join_attempts: u32,
    reaper: Reaper,
    reap_after: Duration,
    /// The nodes that may be members, ascending; `None` if the host gave no list.
    roster: Option<Vec<NodeId>>,
    prng: Prng,
    sequence: u32,
    /// When the next round of gossip is sent; `None` while there is nothing to send.
    gossip_at: Option<Mono>,
    /// The earliest time of the next round: one interval after the last.
    gossip_from: Mono,
    sync_at: Mono,
    recover_at: Mono,
    outputs: VecDeque<Output>,
    stats: Stats,
}

/// An input from the host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Input {
    /// A packet arrived.
    Packet {
        /// The sender, as reported by the transport or by
        /// [`inspect::sender`](crate::inspect::sender).
        from: NodeId,
        /// The packet.
        bytes: Bytes,
    },
    /// Joins a cluster through any of the seeds. The node retries until one of them responds.
    Join {
        /// The nodes to contact. This node's own id is ignored.
        seeds: Vec<NodeId>,
    },
    /// Leaves the cluster gracefully, so that the other members record this node as left rather
    /// than failed.
    Leave,
    /// The deadline from [`Swim::poll_timeout`] has passed.
    Timeout,
}

/// An action or notification for the host, returned by [`Swim::poll_output`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Output {
    /// Send a packet. The protocol tolerates packet loss.
    Send {
        /// The recipient.
        to: NodeId,
        /// The packet, at most [`Config::packet_bytes_max`] bytes long.
        packet: Bytes,
    },
    /// An event occurred.
    Event(Event),
}

/// Packet counters since the member was created.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stats {
    /// Packets queued for the host to send.
    pub sent: u64,
    /// Packets received and accepted.
    pub received: u64,
    /// Packets dropped because they were not meant for this node. See [`PacketError::is_foreign`].
    pub foreign: u64,
    /// Packets dropped because they were corrupt or malformed.
    pub malformed: u64,
}

impl Swim {
    /// Creates a member that knows no other members yet. Its first protocol period starts within
    /// one probe interval.
    ///
    /// # Errors
    /// Fails if a setting in `config` is out of range.
    pub fn new(config: Config, now: Mono) -> Result<Self, Error> {
        config.check()?;
        let mut prng = Prng::new(config.seed);
        let first_period = now + prng.duration(Duration::ZERO, config.probe_interval);
        let sequence = u32::try_from(prng.below(1 << 32)).unwrap_or(0);
        let own = Member {
            node: config.id,
            state: MemberState::Alive,
            incarnation: config.incarnation,
            metadata: config.metadata.clone(),
        };
        Ok(Self {
            table: Table::new(own),
            prober: Prober::new(first_period),
            proxies: Proxies::default(),
            suspicions: Suspicions::default(),
            health: Health::new(config.health_max),
            overridden_count: 0,
            gossip: Gossip::default(),
            broadcasts: Broadcasts::default(),
            joining: Joining::default(),
            join_attempts: JOIN_ATTEMPTS,
            reaper: Reaper::default(),
            reap_after: REAP_AFTER,
            roster: None,
            sequence,
            gossip_at: None,
            gossip_from: now,
            sync_at: now + prng.duration(Duration::ZERO, config.sync_interval),
            recover_at: now + config.recover_interval,
            outputs: VecDeque::new(),
            stats: Stats::default(),
            prng,
            config,
        })
    }

    /// Creates a member that starts with the records in `members`, so that it does not have to
    /// rediscover a large cluster.
    ///
    /// Live members are assumed to be alive until they are found to have failed, and the others are
    /// skipped. If `members` includes this node's own record, the node starts with a higher
    /// incarnation than that record.
    ///
    /// # Errors
    /// Fails if a setting in `config` is out of range, or a record in `members` is invalid.
    pub fn with_members(
        mut config: Config,
        members: impl IntoIterator<Item = Member>,
        now: Mono,
    ) -> Result<Self, Error> {
        let mut known = Vec::new();
        for member in members {
            check_metadata(&member.metadata)?;
            if member.node.0 == 0 {
                return Err(Error::NodeZero);
            }
            if member.incarnation > Incarnation::MAX {
                return Err(Error::Incarnation(member.incarnation));
            }
            if member.node == config.id {
                config.incarnation = config.incarnation.max(member.incarnation.next());
            } else if member.state.is_live() {
                known.push(member);
            }
        }
        let mut swim = Self::new(config, now)?;
        for member in known {
            let member = Member {
                state: MemberState::Alive,
                ..member
            };
            let before = swim.table.get(member.node);
            if before.is_none_or(|known| member.overrides(known)) {
                swim.table.set(member);
            }
        }
        swim.prober.begin_round(&swim.table, &mut swim.prng);
        Ok(swim)
    }

    /// Processes one input. The caller must then drain the outputs.
    ///
    /// # Errors
    /// Returns [`Error::Left`] for [`Input::Join`] and [`Input::Leave`] if this member has already
    /// left. The state is unchanged. An invalid packet is not an error: it is counted in [`Stats`]
    /// and reported as [`Event::PacketDropped`].
    pub fn handle_input(&mut self, now: Mono, input: Input) -> Result<(), Error> {
        match input {
            Input::Packet { from, bytes } => self.receive(now, from, &bytes),
            Input::Join { .. } | Input::Leave if self.has_left() => return Err(Error::Left),
            Input::Join { seeds } => self.join(now, seeds),
            Input::Leave => self.leave(now),
            Input::Timeout => self.tick(now),
        }
        Ok(())
    }

    /// Returns the next output, or `None` if there are no more.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The time at which to pass in [`Input::Timeout`], or `None` once this member has left and
    /// finished announcing it.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Mono> {
        // This runs after every input: for speed, an absent deadline counts as [`Mono::MAX`].
        let at = |moment: Option<Mono>| moment.unwrap_or(Mono::MAX);
        let mut next = at(self.gossip_at)
            .min(at(self.proxies.next_deadline()))
            .min(at(self.suspicions.next_deadline()));
        if !self.has_left() {
            let probe = self.prober.current.as_ref();
            next = next
                .min(self.prober.period_end)
                .min(at(probe.and_then(|probe| probe.retry_ping_at)))
                .min(at(self.joining.retry_at))
                .min(self.sync_at)
                .min(self.recover_at);
        }
        (next < Mono::MAX).then_some(next)
    }

    /// All known members, including this node, in ascending order of id.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.table.iter()
    }

    /// This node's record of `node`, if it has one.
    #[must_use]
    pub fn member(&self, node: NodeId) -> Option<&Member> {
        self.table.get(node)
    }

    /// This node's own incarnation.
    #[must_use]
    pub fn incarnation(&self) -> Incarnation {
        self.table.own().incarnation
    }

    /// The local health score (Lifeguard §III), where 0 is healthy.
    ///
    /// The score rises on signs that this node itself is slow, such as failed probes, and falls
    /// with each successful probe. The probe interval and timeout are multiplied by the score plus
    /// one.
    #[must_use]
    pub const fn health(&self) -> u32 {
        self.health.score()
    }

    /// A hash of the records of all live members. Nodes that agree on those records have the same
    /// digest.
    #[must_use]
    pub fn digest(&self) -> u64 {
        self.table.digest()
    }

    /// The packet counters.
    #[must_use]
    pub const fn stats(&self) -> Stats {
        self.stats
    }

    /// Rejects a call if this member has left.
    fn check_not_left(&self) -> Result<(), Error> {
        if self.has_left() {
            Err(Error::Left)
        } else {
            Ok(())
        }
    }

    fn has_left(&self) -> bool {
        self.table.own().state == MemberState::Left
    }

    fn receive(&mut self, now: Mono, from: NodeId, bytes: &[u8]) {
        match packet::decode(bytes).and_then(|packet| self.admit(from, packet)) {
            Ok(packet) => {
                self.stats.received += 1;
                self.accept(now, packet);
            }
            Err(reason) => {
                if reason.is_foreign() {
                    self.stats.foreign += 1;
                } else {
                    self.stats.malformed += 1;
                }
                self.emit(Event::PacketDropped { from, reason });
            }
        }
    }

    /// Rejects packets of another cluster, from a false or unknown sender, or for another node.
    fn admit(&self, from: NodeId, packet: Packet) -> Result<Packet, PacketError> {
        let header = packet.header;
        if header.cluster != self.config.cluster {
            return Err(PacketError::Cluster {
                got: header.cluster,
            });
        }
        if header.from != from || from == self.config.id {
            return Err(PacketError::Sender {
                claimed: header.from,
            });
        }
        if header.to != self.config.id {
            return Err(PacketError::Recipient { meant: header.to });
        }
        if !self.admits(from) {
            return Err(PacketError::Stranger);
        }
        Ok(packet)
    }

    fn accept(&mut self, now: Mono, packet: Packet) {
        let Packet {
            header,
            message,
            mut records,
            broadcasts,
        } = packet;
        let by_table = matches!(message, Message::Table { .. });
        self.drop_non_members(header.from, by_table, &mut records);
        if by_table {
            self.demote_faulty_to_suspect(header.from, &mut records);
        }
        // Records first, so that the reply already reflects them: the ack to a ping that brought a
        // suspicion carries the refutation.
        let joins = message == Message::Join;
        for record in &records {
            if !(joins && self.differs_in_metadata(header.from, record)) {
                self.apply_record(now, record);
            }
        }
        let from = header.from;
        if !by_table {
            self.confirm_late_suspicions(from, &records);
        }
        let sender_is_stale = |known: &Member| {
            (known.incarnation, known.state) > (header.incarnation, MemberState::Alive)
        };
        let remind = self.table.get(from).is_some_and(sender_is_stale);
        let ahead = |known: &Member| header.incarnation > known.incarnation;
        let needs_sync = self.table.get(from).is_none_or(ahead);
        match message {
            Message::Ping { sequence } => self.send(from, Message::Ack { sequence }, remind),
            Message::Ack { sequence } => self.acknowledged(from, sequence),
            Message::PingReq { sequence, target } => self.proxy_probe(now, from, sequence, target),
            Message::Nack { sequence } => self.nacked(from, sequence),
            Message::Gossip => self.receive_broadcasts(now, broadcasts),
            Message::Join => self.answer_join(from),
            Message::Digest { digest } => self.compare(from, digest),
            Message::Table {
                first,
                last,
                answer,
            } => {
                self.note_table_received(now, from);
                if !answer {
                    self.complete(from, first, last, &records);
                }
            }
        }
        // The sender's incarnation is newer than our record: ask for the rest of its table.
        let asks = matches!(
            message,
            Message::Ping { .. } | Message::Ack { .. } | Message::Gossip
        );
        if needs_sync && asks && !self.has_left() {
            let digest = self.table.digest();
            self.send(from, Message::Digest { digest }, false);
        }
    }

    /// Whether `node` reports metadata that differs from our record at the same incarnation, which
    /// means that it has restarted and lost its state. The response to its join contains its old
    /// record. The node then overrides that record with a higher incarnation, which all other
    /// members accept.
    fn differs_in_metadata(&self, node: NodeId, record: &Record) -> bool {
        let claim = &record.member;
        let differs = |known: &Member| {
            known.incarnation == claim.incarnation && known.metadata != claim.metadata
        };
        claim.node == node && self.table.get(node).is_some_and(differs)
    }

    /// Handles all expired timers.
    fn tick(&mut self, now: Mono) {
        let late = self
            .poll_timeout()
            .map_or(Duration::ZERO, |due| now.since(due));
        if late > self.config.probe_interval {
            self.wake(now, late);
        }
        while let Some(proxied) = self.proxies.unanswered(now) {
            self.send(
                proxied.asker,
                Message::Nack {
                    sequence: proxied.sequence,
                },
                false,
            );
        }
        if !self.has_left() {
            self.tick_probe(now);
            self.tick_exchange(now);
        }
        // This runs after the probe, because a failed probe may be the confirmation that ends a
        // suspicion.
        while let Some(node) = self.suspicions.expired(now) {
            self.declare_faulty(now, node);
        }
        if self.gossip_at.is_some_and(|at| at <= now) {
            self.gossip_to(now, self.config.gossip_fanout);
            self.finish_leaving();
        }
    }

    /// Handles a pause: this node did not run for `late`. It may have missed responses in that
    /// time, so it suspects no member for them.
    fn wake(&mut self, now: Mono, late: Duration) {
        self.suspicions.postpone(late);
        self.prober.current = None;
        self.prober.period_end = now;
        let late_ms = u64::try_from(late.as_millis()).unwrap_or(u64::MAX);
        self.emit(Event::Overslept { late_ms });
        self.update_health(|health| health.worsen(1));
    }

    /// Sends `message` with as many rumours as fit. The recipient's own record goes first if this
    /// node does not consider it alive (Lifeguard §III, the buddy system), or if `remind` is set.
    fn send(&mut self, to: NodeId, message: Message, remind: bool) {
        let Self {
            config,
            table,
            gossip,
            broadcasts,
            suspicions,
            ..
        } = self;
        let mut builder = Builder::new(header(config, table, to), message, config.packet_bytes_max);
        let me = config.id;
        let about = table
            .get(to)
            .filter(|known| remind || known.state != MemberState::Alive);
        if let Some(known) = about {
            builder.push(known, suspicions.accuser(to).unwrap_or(me));
        }
        if message == Message::Join {
            builder.push(table.own(), me);
        }
        let recipient_included = about.is_some();
        let bound = retransmissions(config.retransmit_multiplier, table.live());
        // Broadcasts first get up to half of the packet, and finally any space that the records
        // leave.
        let mut taken = Vec::new();
        if message == Message::Gossip {
            broadcasts.offer(&mut taken, |it| builder.push_broadcast(it, Share::Half));
        }
        gossip.take(bound, |node, accuser| {
            let member = table
                .get(node)
                .filter(|_| !(recipient_included && node == to));
            member.is_some_and(|member| builder.push(member, accuser.unwrap_or(me)))
        });
        if message == Message::Gossip {
            broadcasts.offer(&mut taken, |it| builder.push_broadcast(it, Share::Rest));
            broadcasts.sent(taken, bound);
        }
        self.output_packet(to, builder);
    }

    fn output_packet(&mut self, to: NodeId, builder: Builder) {
        self.stats.sent += 1;
        self.outputs.push_back(Output::Send {
            to,
            packet: builder.finish(),
        });
    }

    fn update_health(&mut self, change: impl FnOnce(&mut Health)) {
        let before = self.health.score();
        change(&mut self.health);
        let score = self.health.score();
        if score != before {
            self.emit(Event::HealthChanged { score });
        }
    }

    fn emit(&mut self, event: Event) {
        self.outputs.push_back(Output::Event(event));
    }

    fn next_sequence(&mut self) -> u32 {
        self.sequence = self.sequence.wrapping_add(1);
        self.sequence
    }
}

fn header(config: &Config, table: &Table, to: NodeId) -> Header {
    Header {
        cluster: config.cluster,
        from: config.id,
        to,
        incarnation: table.own().incarnation,
    }
}

#[cfg(test)]
mod tests;
