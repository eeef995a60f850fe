//! Limits the memory of requests and of unread responses. The node itself bounds the responses that it has
//! not handed over yet.
//!
//! **Invariant: a connection keeps a response only if it has room for it.** The response then counts until
//! it is written to the socket. A client that does not read fills its connection's budget, and only its own
//! reads wait. Watches stop at half of it.
//!
//! A read reserves as much as its connection's recent responses needed. If its response is larger and does
//! not fit, it is dropped, and the read runs again with room for the largest one. A write cannot run again,
//! so one that returns values reserves that much at once. A request that waits for a leader or a lock gives
//! its room back, so that it delays no other.
//!
//! If all connections together hold half of the node's budget, the tenant that holds the most loses some of
//! its connections. `budget/node.rs` chooses them.

mod body;
mod charge;
mod node;
mod owner;
mod responses;
mod streams;

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{
    AtomicBool, AtomicU32, AtomicUsize,
    Ordering::{Relaxed, SeqCst},
};
use std::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Call, Failure, Response, Source};
use norikv_types::ErrorKind;
use tokio::sync::{Mutex, MutexGuard, Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

pub use self::body::Charged;
pub(crate) use self::body::ChargedBody;
pub use self::charge::Charge;
use self::charge::Kind;
pub(crate) use self::node::NodeBudget;
use self::node::Usage;
pub(crate) use self::owner::Owner;
pub use self::streams::StreamSlot;
pub(crate) use self::streams::streams_max;
use crate::ServiceHandle;

/// The memory budget of one connection. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Budget(Arc<Connection>);

#[derive(Debug)]
struct Connection {
    usage: Usage,
    /// Room that is set aside for the responses of reads in progress.
    reserved: AtomicUsize,
    /// An estimate of the next read's response.
    recent_bytes: AtomicUsize,
    /// Lets reads wait for room one at a time, in the order of their arrival.
    turn: Mutex<()>,
    released: Notify,
    /// Watches wait in a queue of their own, so that no read waits behind one.
    watch_turn: Mutex<()>,
    released_for_watch: Notify,
    /// Room for large uploads, in bytes.
    uploads: Arc<Semaphore>,
    /// Room for what HTTP/2 buffers of the large uploads that wait.
    waiting_uploads: Semaphore,
    /// The number of [`StreamSlot`]s.
    streams: AtomicU32,
    /// Whether it has ever had one.
    has_streamed: AtomicBool,
}

/// How much room a request reserves for its response.
#[derive(Debug, Clone, Copy)]
enum Allowance {
    Exactly(usize),
    RecentUpTo(usize),
}

/// Room in a connection's budget. Dropping it returns the room.
struct Reservation<'a> {
    connection: &'a Connection,
    bytes: usize,
}

impl Budget {
    /// Opens the budget of a new connection to `node`.
    pub(crate) fn new(node: &Arc<NodeBudget>) -> Self {
        Self(Arc::new(Connection::new(Usage::new(node))))
    }

    /// The size of the unread responses at which the connection's reads wait.
    #[must_use]
    pub fn connection_bytes(&self) -> usize {
        self.0.usage.node().connection_bytes()
    }

    /// Waits until the connection's earlier uploads leave room for one of `bytes`, of which `buffered_bytes` may
    /// arrive meanwhile. `None` if too many wait already.
    pub(crate) async fn admit_upload(
        self,
        bytes: usize,
        buffered_bytes: u32,
    ) -> Option<OwnedSemaphorePermit> {
        let _waiting = (self.0.waiting_uploads.try_acquire_many(buffered_bytes)).ok()?;
        let bytes = bytes.min(upload_bytes(&self.0.usage));
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
        let uploads = Arc::clone(&self.0.uploads);
        uploads.acquire_many_owned(bytes).await.ok()
    }

    /// Lets only a few uploads of the node continue in each round of the scheduler. Otherwise a round
    /// copies every waiting upload, and the node's heartbeats wait for it on the same thread.
    pub(crate) async fn pause_upload(self) {
        let _turn = self.0.usage.node().upload_turns.acquire().await;
        tokio::task::yield_now().await;
    }

    /// Counts `bytes` of requests until the charge is dropped. Requests never make reads wait: a
    /// read would wait for its own request.
    #[must_use]
    pub fn charge_request(&self, bytes: usize) -> Charge {
        Charge::new(self.clone(), Kind::Request, bytes)
    }

    /// Counts `bytes` of responses until the charge is dropped.
    #[must_use]
    pub fn charge_response(&self, bytes: usize) -> Charge {
        Charge::new(self.clone(), Kind::Response, bytes)
    }

    /// Waits until the client has read enough for `bytes` more of responses to fit.
    pub async fn room_for(&self, bytes: usize) {
        drop(self.0.reserve(Allowance::Exactly(bytes)).await);
    }

    /// Later connections of a node have higher ids.
    pub(crate) fn id(&self) -> u64 {
        self.0.usage.id()
    }

    pub(crate) fn owner(&self) -> Owner {
        self.0.usage.owner().clone()
    }

    pub(crate) fn is_owned_by(&self, owner: &Owner) -> bool {
        *self.0.usage.owner() == *owner
    }

    /// Counts all that the connection holds against `owner`.
    pub(crate) fn set_owner(&self, owner: Owner) {
        *self.0.usage.owner() = owner;
    }

    /// Whether the connection has no request, response or stream in progress.
    pub(crate) fn is_idle(&self) -> bool {
        self.0.usage.total() == 0
    }

    /// How long the client has left its responses unread.
    pub(crate) fn stalled_for(&self) -> Duration {
        self.0.usage.stalled_for()
    }

    /// Closes the connection, and logs `reason`.
    pub(crate) fn evict(&self, reason: &str) {
        self.0.usage.evict(reason);
    }

    /// Completes when the connection must be closed because it or its tenant holds too much.
    pub(crate) async fn evicted(&self) {
        self.0.usage.evicted().await;
    }

    /// Makes `call` once there is room for its response, and counts the response.
    ///
    /// # Errors
    /// The node's failure, or `overloaded` if there was no room within `limit`.
    pub(crate) async fn call(
        &self,
        node: &ServiceHandle,
        tenant: Tenant,
        mut call: Call,
        limit: Duration,
    ) -> Result<Response, Failure> {
        if matches!(call, Call::Watch(_)) {
            return self.watch(node, &call, limit).await;
        }
        let source = Source::new(tenant, self.0.usage.id());
        let largest = responses::bytes_max(&call);
        let mut allowance = match largest {
            0 => None,
            _ if call.is_write() => Some(Allowance::Exactly(largest)),
            _ => Some(Allowance::RecentUpTo(largest)),
        };
        let connection = &*self.0;
        loop {
            let mut reservation = match allowance {
                Some(allowance) => Some(match connection.try_reserve(allowance) {
                    Some(reservation) => reservation,
                    // Boxed, so that every request does not pay for the size of this future.
                    None => Box::pin(self.wait_for_room(allowance, &mut call, limit)).await?,
                }),
                None => None,
            };
            let repeatable = (allowance.is_some() && !call.is_write()).then(|| call.clone());
            let on_blocked = &mut || reservation = None;
            let mut response = node.execute_for(source, call, limit, on_blocked).await?;
            if let Some(read) = repeatable {
                let bytes = responses::size(&mut response).min(largest);
                connection.note_response(bytes);
                if !connection.may_keep(reservation.as_ref(), bytes) {
                    (call, allowance) = (read, Some(Allowance::Exactly(largest)));
                    continue;
                }
            }
            if allowance.is_some() {
                responses::charge(&mut response, self);
            }
            return Ok(response);
        }
    }

    async fn wait_for_room(
        &self,
        allowance: Allowance,
        call: &mut Call,
        limit: Duration,
    ) -> Result<Reservation<'_>, Failure> {
        let started = Instant::now();
        let mut reserving = pin!(self.0.reserve(allowance));
        let reservation = loop {
            match timeout(limit.max(WAIT_MIN), &mut reserving).await {
                Ok(reservation) => break reservation,
                // A slow reader gets back-pressure, not errors.
                Err(_elapsed) if self.0.is_slow_reader() => {}
                Err(_elapsed) => return Err(budget_exhausted(limit)),
            }
        };
        if let Some(idempotency) = call.idempotency_mut() {
            idempotency.add_wait(started.elapsed());
        }
        Ok(reservation)
    }

    /// Fetches a page of a watch. A watch waits most of the time, so it reserves nothing.
    /// A page that does not fit is dropped, and fetched again when there is room for it.
    async fn watch(
        &self,
        node: &ServiceHandle,
        call: &Call,
        limit: Duration,
    ) -> Result<Response, Failure> {
        let mut turn = None;
        loop {
            let mut response = node.call(call.clone(), limit).await?;
            // One write wakes many watches before the connection's task can close it.
            if self.0.usage.is_evicted() {
                let reason = "this connection holds too much memory, and is being closed";
                return Err(Failure::rejected(ErrorKind::Overloaded, reason));
            }
            let bytes = responses::size(&mut response);
            if bytes == 0 || turn.is_some() || self.0.has_room_for_page(bytes) {
                responses::charge(&mut response, self);
                return Ok(response);
            }
            drop(response);
            turn = Some(self.0.room_for_page(bytes).await);
        }
    }
}

impl Default for Connection {
    fn default() -> Self {
        Self::new(Usage::default())
    }
}

impl Connection {
    fn new(usage: Usage) -> Self {
        Self {
            reserved: AtomicUsize::new(0),
            recent_bytes: AtomicUsize::new(responses::PAGE_BYTES_MAX),
            turn: Mutex::new(()),
            released: Notify::new(),
            watch_turn: Mutex::new(()),
            released_for_watch: Notify::new(),
            uploads: Arc::new(Semaphore::new(upload_bytes(&usage))),
            waiting_uploads: Semaphore::new(waiting_upload_bytes(&usage)),
            streams: AtomicU32::new(0),
            has_streamed: AtomicBool::new(false),
            usage,
        }
    }

    /// Waits for room for a watch's page. The next watch waits until the guard is dropped.
    async fn room_for_page(&self, bytes: usize) -> MutexGuard<'_, ()> {
        let turn = self.watch_turn.lock().await;
        while !self.has_room_for_page(bytes) {
            self.released_for_watch.notified().await;
        }
        turn
    }

    fn has_room_for_page(&self, bytes: usize) -> bool {
        let half = self.usage.node().connection_bytes() / 2;
        self.usage.answers() + bytes.min(half) <= half
    }

    /// Fails if there is no room, or if earlier requests wait for some.
    fn try_reserve(&self, allowance: Allowance) -> Option<Reservation<'_>> {
        let _turn = self.turn.try_lock().ok()?;
        self.take(allowance)
    }

    async fn reserve(&self, allowance: Allowance) -> Reservation<'_> {
        // Awaiting a free lock would spend the task's cooperative budget, and split its batch.
        let _turn = match self.turn.try_lock() {
            Ok(turn) => turn,
            Err(_busy) => self.turn.lock().await,
        };
        loop {
            match self.take(allowance) {
                Some(reservation) => return reservation,
                None => self.released.notified().await,
            }
        }
    }

    /// The caller has the turn.
    fn take(&self, allowance: Allowance) -> Option<Reservation<'_>> {
        let bytes = match allowance {
            Allowance::Exactly(bytes) => bytes,
            Allowance::RecentUpTo(largest) => largest.min(self.recent_bytes.load(Relaxed)),
        };
        let bytes = bytes.min(self.usage.node().connection_bytes());
        self.has_capacity(bytes).then(|| {
            self.reserved.fetch_add(bytes, SeqCst);
            Reservation {
                connection: self,
                bytes,
            }
        })
    }

    /// A large response raises the estimate at once, and a few small ones lower it again.
    fn note_response(&self, bytes: usize) {
        let faded = self.recent_bytes.load(Relaxed) / 4;
        self.recent_bytes
            .store(bytes.max(faded).max(ALLOWANCE_BYTES_MIN), Relaxed);
    }

    /// Whether there is room for a read's response of `bytes`.
    fn may_keep(&self, reservation: Option<&Reservation<'_>>, bytes: usize) -> bool {
        let budget = self.usage.node().connection_bytes();
        match reservation {
            Some(reservation) => {
                let excess = bytes.min(budget).saturating_sub(reservation.bytes);
                excess == 0 || self.has_capacity(excess)
            }
            // It was blocked. Only unread responses count, or a read of a hot key might never end.
            None => self.usage.answers() < budget,
        }
    }

    fn has_capacity(&self, bytes: usize) -> bool {
        let used = self.usage.answers() + self.reserved.load(SeqCst);
        used + bytes <= self.usage.node().connection_bytes()
    }

    /// Whether unread answers take most of the budget.
    fn is_slow_reader(&self) -> bool {
        self.usage.answers() > self.usage.node().connection_bytes() / 2
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.connection.reserved.fetch_sub(self.bytes, SeqCst);
        self.connection.released.notify_one();
    }
}

/// How many bytes of large uploads a connection may have in progress.
fn upload_bytes(usage: &Usage) -> usize {
    (usage.node().connection_bytes() / 4).min(Semaphore::MAX_PERMITS)
}

/// With the uploads in progress, this stays below twice the budget, at which a connection is closed.
fn waiting_upload_bytes(usage: &Usage) -> usize {
    (usage.node().connection_bytes() / 16)
        .saturating_mul(27)
        .min(Semaphore::MAX_PERMITS)
}

fn budget_exhausted(waited: Duration) -> Failure {
    let reason = format!(
        "earlier reads held all response memory of this connection for {waited:.1?}; send fewer \
         concurrent reads, or use more connections"
    );
    Failure::rejected(ErrorKind::Overloaded, reason)
}

const ALLOWANCE_BYTES_MIN: usize = 4 << 10;
/// Keeps a call without time left from spinning while its client is behind.
const WAIT_MIN: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
