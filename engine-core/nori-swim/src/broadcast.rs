//! The queue of user broadcasts, and the set of those already seen.
//!
//! **Invariant: every broadcast expires.** It carries its remaining lifetime, and each member that
//! relays it subtracts some. A member remembers a broadcast for longer than its lifetime, so it
//! reports and relays it only once.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_types::{Mono, NodeId};

/// A broadcast as a packet carries it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Broadcast {
    pub(crate) origin: NodeId,
    /// Unique among the origin's broadcasts.
    pub(crate) id: u64,
    /// How much longer it is relayed.
    pub(crate) life_ms: u16,
    pub(crate) payload: Bytes,
}

/// The broadcasts that a member knows.
#[derive(Debug, Clone, Default)]
pub(crate) struct Broadcasts {
    /// Each with its expiry time.
    queue: BTreeMap<Place, (Broadcast, Mono)>,
    /// The total number of broadcasts queued so far.
    stamp: u64,
    seen: BTreeSet<(NodeId, u64)>,
    /// The entries of `seen`, oldest first, each with the time at which it is forgotten.
    forget: VecDeque<(Mono, (NodeId, u64))>,
}

/// A position in the queue. Broadcasts are ordered by how often they were sent, then oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    sent: u32,
    stamp: u64,
}

impl Broadcasts {
    /// Records `broadcast`; returns whether it is new. Returns false while `seen` is full: evicting
    /// an entry early could report a broadcast twice.
    pub(crate) fn mark_seen(&mut self, now: Mono, broadcast: &Broadcast) -> bool {
        while let Some((_, name)) = self.forget.pop_front_if(|(at, _)| *at <= now) {
            self.seen.remove(&name);
        }
        let name = (broadcast.origin, broadcast.id);
        let is_new = self.seen.len() < SEEN_MAX && self.seen.insert(name);
        if is_new {
            self.forget.push_back((now + SEEN_TTL, name));
        }
        is_new
    }

    /// Queues `broadcast`. A full queue drops the one that was sent most often.
    pub(crate) fn spread(&mut self, now: Mono, broadcast: Broadcast) {
        let life_ms = broadcast.life_ms.min(LIFE_MS).saturating_sub(HOP_MS);
        let end = now + Duration::from_millis(u64::from(life_ms));
        self.stamp += 1;
        let (sent, stamp) = (0, self.stamp);
        self.queue.insert(Place { sent, stamp }, (broadcast, end));
        if self.queue.len() > QUEUE_MAX {
            self.queue.pop_last();
        }
    }

    /// Drops expired broadcasts, and updates the remaining lifetime of the others.
    pub(crate) fn age(&mut self, now: Mono) {
        self.queue.retain(|_, (broadcast, end)| {
            broadcast.life_ms = u16::try_from(end.since(now).as_millis()).unwrap_or(LIFE_MS);
            broadcast.life_ms > 0
        });
    }

    /// Counts one more transmission of the broadcasts at `places`. A broadcast is dropped after
    /// `bound` transmissions.
    pub(crate) fn sent(&mut self, places: Vec<Place>, bound: u32) {
        for place in places {
            let sent = place.sent + 1;
            if let Some(queued) = self.queue.remove(&place).filter(|_| sent < bound) {
                self.queue.insert(Place { sent, ..place }, queued);
            }
        }
    }

    pub(crate) fn clear(&mut self) {
        self.queue.clear();
    }

    /// Passes the broadcasts that follow those in `taken` to `fits`, in order, until `fits` returns
    /// false. Adds the accepted broadcasts to `taken`.
    pub(crate) fn offer(&self, taken: &mut Vec<Place>, mut fits: impl FnMut(&Broadcast) -> bool) {
        let rest = self.queue.iter().skip(taken.len());
        let fitting = rest.take_while(|(_, (broadcast, _))| fits(broadcast));
        taken.extend(fitting.map(|(place, _)| *place));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Whether the queue is too long to accept this member's own broadcasts.
    pub(crate) fn is_busy(&self) -> bool {
        self.queue.len() >= BUSY_THRESHOLD
    }

    pub(crate) const fn stamp(&self) -> u64 {
        self.stamp
    }
}

/// The life of a new broadcast.
pub(crate) const LIFE_MS: u16 = 60_000;
/// The lifetime that each hop subtracts for network delay, which members cannot measure.
const HOP_MS: u16 = 1_000;
/// How long a broadcast is remembered.
const SEEN_TTL: Duration = Duration::from_millis(2 * LIFE_MS as u64);
const SEEN_MAX: usize = 1 << 16;
const BUSY_THRESHOLD: usize = 256;
const QUEUE_MAX: usize = 4 * BUSY_THRESHOLD;
