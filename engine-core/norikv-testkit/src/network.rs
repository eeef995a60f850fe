//! A network that delays, loses, duplicates, reorders, replays, damages and holds back messages,
//! and that can be partitioned.
//!
//! **Invariant: the same seed and the same calls give the same deliveries, ordered by (time,
//! sequence).**
//!
//! Messages on one channel of a link keep their order unless they are reordered or replayed. Strict
//! channels have neither of these faults. A cut link drops both the messages in flight and those
//! sent while it is cut. A clogged link and a slow receiver delay messages but never lose them.

mod faults;
mod memory;
mod payload;
mod receiver;
mod topology;

use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;

use norikv_types::{Mono, NodeId, Prng};

use self::faults::chance;
pub use self::faults::{Delay, LinkFaults};
use self::memory::ReplayBuffer;
pub use self::payload::{Harm, Payload};
use self::receiver::Receiver;
use crate::counters::counters;
use crate::schedule::{Schedule, Slot};

/// A simulated network that carries messages of type `T` between nodes.
#[derive(Debug, Clone)]
pub struct Network<T> {
    faults: LinkFaults,
    prng: Prng,
    in_flight: Schedule<InFlight<T>>,
    cuts: BTreeSet<(NodeId, NodeId)>,
    flaps: BTreeMap<(NodeId, NodeId), Flap>,
    /// Clogged links, each with the time until which it holds messages back.
    clogs: BTreeMap<(NodeId, NodeId), Mono>,
    receivers: BTreeMap<NodeId, Receiver>,
    /// Links with faults of their own.
    links: BTreeMap<(NodeId, NodeId), LinkFaults>,
    /// The arrival time of the last in-order message on each channel of each link.
    last_arrival: BTreeMap<(NodeId, NodeId, Channel), Mono>,
    /// The size at which past entries are dropped from `last_arrival`.
    prune_at: usize,
    memory: ReplayBuffer<T>,
    /// Whether any link replays.
    replays: bool,
    counters: NetworkCounters,
}

/// A message in flight.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message<T> {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The channel.
    pub channel: Channel,
    /// When it was sent.
    pub sent: Mono,
    /// How the message was damaged, if at all.
    pub harmed: Option<Harm>,
    /// The content.
    pub payload: T,
}

/// One of the independent streams from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Channel {
    /// Identifies the channel within its link.
    pub number: u8,
    /// Whether the channel never duplicates, reorders or replays, like a stream of a connection.
    /// Loss and damage are still possible.
    pub strict: bool,
}

counters! {
    /// Counts the messages and faults of a network since its creation.
    pub struct NetworkCounters {
        work {
            /// Messages sent.
            sent,
            /// Messages delivered, including duplicates.
            delivered,
        }
        faults {
            /// Messages whose delay came from the tail of the distribution.
            tailed,
            /// Messages lost by chance.
            lost,
            /// Second copies made.
            duplicated,
            /// Messages that arrived out of order.
            reordered,
            /// Old messages that were sent again.
            replayed,
            /// Messages that were truncated.
            truncated,
            /// Messages with a flipped bit.
            flipped,
            /// Messages that were lost on a cut link.
            cut,
            /// Messages that were lost on a flapping link while it was down.
            flapped,
            /// Messages that a clogged link held back.
            clogged,
            /// Messages that had to wait for a slow receiver.
            slowed,
        }
    }
}

#[derive(Debug, Clone)]
struct InFlight<T> {
    message: Message<T>,
    /// Whether the message has arrived and is queued at a slow receiver. Link faults can no longer
    /// drop it.
    arrived: bool,
}

/// A link that is up for half a period and down for the other.
#[derive(Debug, Clone, Copy)]
struct Flap {
    half_nanos: u64,
    until: Mono,
}

impl<T: Payload> Network<T> {
    /// A network without cuts, whose links all behave like `faults`.
    #[must_use]
    pub fn new(faults: LinkFaults, prng: Prng) -> Self {
        Self {
            faults,
            prng,
            in_flight: Schedule::new(),
            cuts: BTreeSet::new(),
            flaps: BTreeMap::new(),
            clogs: BTreeMap::new(),
            receivers: BTreeMap::new(),
            links: BTreeMap::new(),
            last_arrival: BTreeMap::new(),
            prune_at: PRUNE_MIN,
            memory: ReplayBuffer::new(),
            replays: faults.replay_ppm > 0,
            counters: NetworkCounters::default(),
        }
    }

    /// Sends a message. `now` must not decrease between calls.
    pub fn send(&mut self, now: Mono, from: NodeId, to: NodeId, channel: Channel, payload: T) {
        self.counters.sent += 1;
        let link = (from, to);
        if self.drops(link, now) {
            return;
        }
        let faults = self.faults_of(link);
        if !channel.strict && chance(faults.replay_ppm, &mut self.prng) {
            self.replay(now, link, &faults);
        }
        if chance(faults.loss_ppm, &mut self.prng) {
            self.counters.lost += 1;
            return;
        }
        let mut arrives = self.arrival(now, link, &faults);
        if !channel.strict && chance(faults.reorder_ppm, &mut self.prng) {
            self.counters.reordered += 1;
        } else {
            self.prune(now);
            let last = self.last_arrival.entry((from, to, channel)).or_default();
            arrives = arrives.max(*last);
            *last = arrives;
        }
        let mut message = Message {
            from,
            to,
            channel,
            sent: now,
            harmed: None,
            payload,
        };
        if !channel.strict && chance(faults.duplicate_ppm, &mut self.prng) {
            self.counters.duplicated += 1;
            let again = self.arrival(arrives, link, &faults);
            self.insert(again, message.clone());
        }
        self.harm(&mut message, &faults);
        self.insert(arrives, message);
    }

    /// Removes and returns the next message to arrive. Messages that are lost on cut links are
    /// skipped.
    pub fn pop(&mut self) -> Option<(Slot, Message<T>)> {
        self.settle();
        let (slot, InFlight { message, arrived }) = self.in_flight.pop()?;
        self.counters.delivered += 1;
        if !arrived
            && let Some(receiver) = self.receivers.get_mut(&message.to)
            && receiver.take(slot.at)
        {
            self.receivers.remove(&message.to);
        }
        if self.replays && !message.channel.strict && message.harmed.is_none() {
            let faults = self.faults_of((message.from, message.to));
            if faults.replay_ppm > 0 {
                self.memory.keep(&message, &mut self.prng);
            }
        }
        Some((slot, message))
    }

    fn replay(&mut self, now: Mono, link: (NodeId, NodeId), faults: &LinkFaults) {
        if let Some(message) = self.memory.draw(link, &mut self.prng) {
            self.counters.replayed += 1;
            let arrives = self.arrival(now, link, faults);
            self.insert(arrives, message);
        }
    }

    fn harm(&mut self, message: &mut Message<T>, faults: &LinkFaults) {
        let prng = &mut self.prng;
        if chance(faults.truncate_ppm, prng) && message.payload.truncate(prng) {
            self.counters.truncated += 1;
            message.harmed = Some(Harm::Truncated);
        } else if chance(faults.flip_ppm, prng) && message.payload.flip_bit(prng) {
            self.counters.flipped += 1;
            message.harmed = Some(Harm::Flipped);
        }
    }
}

impl<T> Network<T> {
    /// When the next message arrives.
    pub fn next_at(&mut self) -> Option<Mono> {
        self.settle();
        self.in_flight.next_at()
    }

    /// Drops all messages in flight to or from `node`, as if its process had died. A restarted node
    /// has fresh links. Old messages may still be replayed, as on a real network.
    pub fn drop_node(&mut self, node: NodeId) {
        self.in_flight
            .retain(|own| own.message.from != node && own.message.to != node);
        self.last_arrival
            .retain(|(from, to, _), _| *from != node && *to != node);
        if let Some(receiver) = self.receivers.get_mut(&node) {
            receiver.reset();
        }
    }

    /// Sets the default faults, which apply to every link without faults of its own.
    pub fn set_faults(&mut self, faults: LinkFaults) {
        self.faults = faults;
        self.forget_if_nothing_replays();
    }

    /// Sets the faults of one direction of a link. `None` restores the default faults.
    pub fn set_link(&mut self, from: NodeId, to: NodeId, faults: Option<LinkFaults>) {
        match faults {
            Some(faults) => self.links.insert((from, to), faults),
            None => self.links.remove(&(from, to)),
        };
        self.forget_if_nothing_replays();
    }

    /// Holds back all messages from `from` to `to`, including those in flight. At `until` they are
    /// all delivered, in order. Clogging a link again can only extend the clog.
    pub fn clog(&mut self, from: NodeId, to: NodeId, until: Mono) {
        let clogged = self.clogs.entry((from, to)).or_default();
        *clogged = until.max(*clogged);
        // A message that arrives at exactly `until` must be delivered after the held messages.
        let held = self.in_flight.extract(|slot, own| {
            let link = (own.message.from, own.message.to);
            slot.at <= until && !own.arrived && link == (from, to)
        });
        for (slot, own) in held {
            self.counters.clogged += u64::from(slot.at < until);
            self.in_flight.push(until, own);
        }
    }

    /// Makes the link from `from` to `to` flap until `until`. The link is up in the first half of
    /// each `period`, counted from time zero, and down in the second half. Like a cut link, it
    /// drops messages that are sent or arrive while it is down.
    ///
    /// # Panics
    /// When `period` is below two nanoseconds.
    pub fn flap(&mut self, from: NodeId, to: NodeId, period: Duration, until: Mono) {
        let half_nanos = u64::try_from(period.as_nanos() / 2).unwrap_or(u64::MAX);
        assert!(half_nanos > 0, "half a period is some time");
        self.flaps.insert((from, to), Flap { half_nanos, until });
    }

    /// Limits `node` to one message per `service` interval. Other messages are queued in order. A
    /// zero interval removes the limit once the queue has drained.
    pub fn slow_receiver(&mut self, node: NodeId, service: Duration) {
        let receiver = self.receivers.entry(node).or_insert_with(Receiver::new);
        receiver.set(service);
    }

    /// Whether a message would be lost at `at`: the link is cut, or flaps and is down.
    #[must_use]
    pub fn is_down(&self, from: NodeId, to: NodeId, at: Mono) -> bool {
        let flap = self.flaps.get(&(from, to));
        self.is_cut(from, to) || flap.is_some_and(|flap| flap.is_down(at))
    }

    /// The number of messages in flight.
    #[must_use]
    pub fn in_flight_count(&self) -> usize {
        self.in_flight.len()
    }

    /// All messages in flight, in order of arrival.
    pub fn in_flight(&self) -> impl Iterator<Item = (Slot, &Message<T>)> {
        self.in_flight
            .iter()
            .map(|(slot, own)| (slot, &own.message))
    }

    /// The network's message and fault counters.
    #[must_use]
    pub const fn counters(&self) -> NetworkCounters {
        self.counters
    }

    /// Takes a message in flight out of the network.
    pub fn remove(&mut self, slot: Slot) -> Option<Message<T>> {
        self.in_flight.remove(slot).map(|own| own.message)
    }

    /// Schedules a message to arrive at `at`. It may overtake others on its channel.
    pub fn insert(&mut self, at: Mono, message: Message<T>) -> Slot {
        let arrived = false;
        self.in_flight.push(at, InFlight { message, arrived })
    }

    fn faults_of(&self, link: (NodeId, NodeId)) -> LinkFaults {
        if self.links.is_empty() {
            return self.faults;
        }
        self.links.get(&link).copied().unwrap_or(self.faults)
    }

    /// Draws the arrival time of a message sent at `now`.
    fn arrival(&mut self, now: Mono, link: (NodeId, NodeId), faults: &LinkFaults) -> Mono {
        let (delay, tail) = faults.delay.draw_with_tail_flag(&mut self.prng);
        self.counters.tailed += u64::from(tail);
        let arrives = now + delay;
        if self.clogs.is_empty() {
            return arrives;
        }
        match self.clogs.get(&link) {
            Some(until) if *until <= now => {
                self.clogs.remove(&link);
                arrives
            }
            Some(until) if *until > arrives => {
                self.counters.clogged += 1;
                *until
            }
            _ => arrives,
        }
    }

    /// Whether the link drops a message at `at`. Counts the drop.
    fn drops(&mut self, link: (NodeId, NodeId), at: Mono) -> bool {
        if !self.cuts.is_empty() && self.cuts.contains(&link) {
            self.counters.cut += 1;
            return true;
        }
        if self.flaps.is_empty() {
            return false;
        }
        let down = self.flaps.get(&link).is_some_and(|flap| flap.is_down(at));
        self.counters.flapped += u64::from(down);
        down
    }

    /// Drops and delays messages until the first one in flight can be delivered when it is due.
    fn settle(&mut self) {
        if self.cuts.is_empty() && self.flaps.is_empty() && self.receivers.is_empty() {
            return;
        }
        while let Some((slot, own)) = self.in_flight.peek() {
            let (link, arrived) = ((own.message.from, own.message.to), own.arrived);
            if arrived {
                return;
            }
            if self.drops(link, slot.at) {
                self.in_flight.pop();
                continue;
            }
            let Some(receiver) = self.receivers.get_mut(&link.1) else {
                return;
            };
            let due = receiver.due(slot.at);
            if due == slot.at {
                return;
            }
            receiver.take(due);
            self.counters.slowed += 1;
            if let Some((_, mut own)) = self.in_flight.pop() {
                own.arrived = true;
                self.in_flight.push(due, own);
            }
        }
    }

    /// Drops past entries from `last_arrival`. This happens so rarely that the amortised cost is
    /// negligible.
    fn prune(&mut self, now: Mono) {
        if self.last_arrival.len() >= self.prune_at {
            self.last_arrival.retain(|_, at| *at > now);
            self.prune_at = PRUNE_MIN.max(self.last_arrival.len() * 2);
        }
    }

    fn forget_if_nothing_replays(&mut self) {
        let replays = |faults: &LinkFaults| faults.replay_ppm > 0;
        self.replays = replays(&self.faults) || self.links.values().any(replays);
        if !self.replays {
            self.memory.clear();
        }
    }
}

impl Flap {
    const fn is_down(self, at: Mono) -> bool {
        let nth_half = at.as_nanos() / self.half_nanos;
        at.as_nanos() < self.until.as_nanos() && nth_half % 2 == 1
    }
}

impl Channel {
    /// Duplicates, reorders and replays if the link does.
    #[must_use]
    pub const fn loose(number: u8) -> Self {
        Self {
            number,
            strict: false,
        }
    }

    /// Keeps its order and duplicates nothing.
    #[must_use]
    pub const fn strict(number: u8) -> Self {
        Self {
            number,
            strict: true,
        }
    }
}

/// `last_arrival` is not pruned below this size.
const PRUNE_MIN: usize = 256;

#[cfg(test)]
mod tests;
