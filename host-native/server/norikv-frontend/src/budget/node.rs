//! The budget of a node, which all of its client sockets share.
//!
//! **Invariant: when the budget is exhausted, only the tenant that holds the most loses a connection.** Among its
//! connections, the one whose responses have not moved for longest goes first. If all are moving, the largest does.
//! The size of a connection alone says little: many stalled watchers each hold less than one healthy list.

use std::collections::{BTreeMap, BinaryHeap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use nori_observe::{Counter, Gauge};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Owner;
use super::charge::Kind;
use crate::ConnectionLimits;
use crate::connections::LogThrottle;

/// The memory for the clients of one node.
#[derive(Debug)]
pub(crate) struct NodeBudget {
    limits: ConnectionLimits,
    /// The bytes of requests and answers over all connections.
    held: Gauge,
    evictions: Counter,
    pub(super) upload_turns: Semaphore,
    next_id: AtomicU64,
    started: Instant,
    connections: Mutex<BTreeMap<u64, Arc<ConnectionUsage>>>,
    log: Mutex<LogThrottle>,
}

/// One connection's share of the node's budget.
#[derive(Debug)]
pub(super) struct Usage {
    node: Arc<NodeBudget>,
    id: u64,
    held: Arc<ConnectionUsage>,
}

#[derive(Debug, Default)]
struct ConnectionUsage {
    requests: AtomicUsize,
    answers: AtomicUsize,
    /// When `answers` last fell, or rose from 0, in milliseconds since the node's start.
    moved_at_ms: AtomicU64,
    owner: Mutex<Owner>,
    evicted: CancellationToken,
}

/// What one tenant holds.
#[derive(Default)]
struct Holdings {
    bytes: usize,
    connections: BinaryHeap<Candidate>,
}

/// A connection that holds memory. The greatest is closed first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// Whole seconds, so that a response that is merely on its way does not count as stalled.
    stalled_s: u64,
    bytes: usize,
    id: u64,
}

impl NodeBudget {
    pub(crate) fn new(limits: ConnectionLimits, held: Gauge, evictions: Counter) -> Arc<Self> {
        Arc::new(Self {
            limits,
            held,
            evictions,
            upload_turns: Semaphore::new(UPLOADS_PER_ROUND),
            next_id: AtomicU64::new(0),
            started: Instant::now(),
            connections: Mutex::default(),
            log: Mutex::default(),
        })
    }

    pub(super) const fn connection_bytes(&self) -> usize {
        self.limits.connection_bytes
    }

    const fn held_max(&self) -> usize {
        self.limits.node_bytes / 2
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Closes connections until the others fit.
    fn evict_until_within_budget(&self) {
        let connections = self.connections.lock();
        // A closed connection frees its bytes in a moment, so it no longer counts.
        let open = (connections.iter()).filter(|(_, held)| !held.evicted.is_cancelled());
        if open.clone().map(|(_, held)| held.total()).sum::<usize>() <= self.held_max() {
            return;
        }
        let now_ms = self.now_ms();
        let mut tenants = BTreeMap::<Owner, Holdings>::new();
        for (&id, held) in open {
            let (stalled_s, bytes) = (held.stalled_ms(now_ms) / 1_000, held.total());
            if bytes > 0 {
                let tenant = tenants.entry(held.owner.lock().clone()).or_default();
                tenant.bytes += bytes;
                tenant.connections.push(Candidate {
                    stalled_s,
                    bytes,
                    id,
                });
            }
        }
        let mut total: usize = tenants.values().map(|tenant| tenant.bytes).sum();
        while total > self.held_max()
            && let Some(largest) = tenants.values_mut().max_by_key(|tenant| tenant.bytes)
            && let Some(victim) = largest.connections.pop()
        {
            largest.bytes -= victim.bytes;
            total -= victim.bytes;
            self.evict(
                &connections[&victim.id],
                "the node's `client_memory_bytes` limit is exhausted, and its tenant holds the most; \
                 raise the limit or `memory`",
            );
        }
    }

    fn evict(&self, connection: &ConnectionUsage, reason: &str) {
        if connection.evicted.is_cancelled() {
            return;
        }
        connection.evicted.cancel();
        self.evictions.add(1);
        let (bytes, owner) = (connection.total(), connection.owner.lock().clone());
        self.log.lock().emit(|times| {
            tracing::warn!(times, bytes, "closed the connection of {owner}: {reason}");
        });
    }
}

impl Usage {
    pub(super) fn new(node: &Arc<NodeBudget>) -> Self {
        let (id, held) = (node.next_id.fetch_add(1, SeqCst), Arc::default());
        node.connections.lock().insert(id, Arc::clone(&held));
        let node = Arc::clone(node);
        Self { node, id, held }
    }

    pub(super) const fn id(&self) -> u64 {
        self.id
    }

    pub(super) fn node(&self) -> &NodeBudget {
        &self.node
    }

    pub(super) fn answers(&self) -> usize {
        self.held.answers.load(SeqCst)
    }

    pub(super) fn total(&self) -> usize {
        self.held.total()
    }

    /// How long the client has left its responses unread.
    pub(super) fn stalled_for(&self) -> Duration {
        Duration::from_millis(self.held.stalled_ms(self.node.now_ms()))
    }

    pub(super) fn owner(&self) -> MutexGuard<'_, Owner> {
        self.held.owner.lock()
    }

    pub(super) fn evict(&self, reason: &str) {
        self.node.evict(&self.held, reason);
    }

    pub(super) fn is_evicted(&self) -> bool {
        self.held.evicted.is_cancelled()
    }

    pub(super) async fn evicted(&self) {
        self.held.evicted.cancelled().await;
    }

    pub(super) fn add(&self, kind: Kind, bytes: usize) {
        let node = &self.node;
        if matches!(kind, Kind::Response) && self.answers() == 0 {
            self.note_movement();
        }
        self.held.of(kind).fetch_add(bytes, SeqCst);
        node.held.add(signed(bytes));
        // Requests and the encoding of responses do not wait for room.
        if self.held.total() > node.connection_bytes().saturating_mul(2) {
            self.evict("it holds twice the per-connection memory budget");
        }
        if node.held.value() > signed(node.held_max()) {
            node.evict_until_within_budget();
        }
    }

    pub(super) fn remove(&self, kind: Kind, bytes: usize) {
        let before = self.held.of(kind).fetch_sub(bytes, SeqCst);
        self.node.held.add(-signed(bytes));
        if matches!(kind, Kind::Response) && before > bytes {
            self.note_movement();
        }
    }

    fn note_movement(&self) {
        self.held.moved_at_ms.store(self.node.now_ms(), SeqCst);
    }
}

impl Default for Usage {
    /// The only connection of a node with the default limits.
    fn default() -> Self {
        let limits = ConnectionLimits::of_open_files(u64::MAX);
        let node = NodeBudget::new(limits, Gauge::default(), Counter::default());
        Self::new(&node)
    }
}

impl Drop for Usage {
    fn drop(&mut self) {
        self.node.connections.lock().remove(&self.id);
    }
}

impl ConnectionUsage {
    const fn of(&self, kind: Kind) -> &AtomicUsize {
        match kind {
            Kind::Request => &self.requests,
            Kind::Response => &self.answers,
        }
    }

    /// A connection without unsent responses is idle, not stalled.
    fn stalled_ms(&self, now_ms: u64) -> u64 {
        match self.answers.load(SeqCst) {
            0 => 0,
            _ => now_ms.saturating_sub(self.moved_at_ms.load(SeqCst)),
        }
    }

    fn total(&self) -> usize {
        self.requests.load(SeqCst) + self.answers.load(SeqCst)
    }
}

fn signed(bytes: usize) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

const UPLOADS_PER_ROUND: usize = 4;
