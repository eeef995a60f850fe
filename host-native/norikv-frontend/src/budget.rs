//! Limits the memory that a node holds for its clients.
//!
//! **Invariant: a read starts only when there is room for its largest possible answer.** The answer
//! then counts with its real size until it is written to the socket. A client that does not read
//! fills its connection's budget, and only its own reads wait. Watches stop at half of it.
//!
//! A read that waits for a leader or a lock gives its room back, so that it delays no other read.
//!
//! | part of the node's budget | holds | when it is used up |
//! |---|---|---|
//! | a half | requests and unsent answers | the connection that holds most is closed |
//! | three eighths | room for the answers of gets, edits and transactions | further ones wait in turn |
//! | an eighth | room for the pages of scans | further scans wait in turn; gets do not |

mod answers;
mod body;
mod charge;
mod node;
mod streams;

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Answer, Call, Failure, Source};
use norikv_types::ErrorKind;
use tokio::sync::{Mutex, MutexGuard, Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

use self::answers::Pool;
pub use self::body::Charged;
pub(crate) use self::body::ChargedBody;
pub use self::charge::Charge;
use self::charge::Kind;
pub(crate) use self::node::NodeBudget;
use self::node::{NodeReservation, Usage};
pub(crate) use self::streams::OPEN_STREAMS_MAX;
pub use self::streams::StreamSlot;
use crate::Service;

/// The memory budget of one connection. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Budget(Arc<Connection>);

#[derive(Debug)]
struct Connection {
    usage: Usage,
    /// Room that is set aside for the answers of reads in progress.
    reserved: AtomicUsize,
    /// Lets reads wait for room one at a time, in the order of their arrival.
    turn: Mutex<()>,
    released: Notify,
    /// Watches wait in a queue of their own, so that no read waits behind one.
    watch_turn: Mutex<()>,
    released_for_watch: Notify,
    /// Room for large uploads, in bytes.
    uploads: Arc<Semaphore>,
    /// The number of [`StreamSlot`]s.
    streams: AtomicU32,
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

    /// Waits until the connection's earlier uploads leave room for one of `bytes`. Never `None`: the
    /// semaphore is never closed.
    pub(crate) async fn admit_upload(self, bytes: usize) -> Option<OwnedSemaphorePermit> {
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

    /// Counts `bytes` of answers until the charge is dropped.
    #[must_use]
    pub fn charge_answer(&self, bytes: usize) -> Charge {
        Charge::new(self.clone(), Kind::Answer, bytes)
    }

    /// Waits until the client has read enough for `bytes` more of answers to fit.
    pub async fn room_for(&self, bytes: usize) {
        drop(self.0.reserve(bytes).await);
    }

    /// Completes when the connection must be closed because it holds too much.
    pub(crate) async fn evicted(&self) {
        self.0.usage.evicted().await;
    }

    /// Makes `call` once there is room for its answer, and counts the answer.
    ///
    /// # Errors
    /// The node's failure, or `overloaded` if there was no room within `limit`.
    pub(crate) async fn call<S: Service>(
        &self,
        node: &S,
        tenant: Tenant,
        mut call: Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        if matches!(call, Call::Watch(_)) {
            return self.watch(node, &call, limit).await;
        }
        let source = Source::new(tenant, self.0.usage.id());
        let (pool, bytes) = answers::reservation_for(&call);
        if bytes == 0 {
            return node.call_for(source, call, limit, || {}).await;
        }
        loop {
            let started = Instant::now();
            let mut reservation = Some(self.reserve_for_read(tenant, pool, bytes, limit).await?);
            if let Some(idempotency) = call.idempotency_mut() {
                idempotency.add_wait(started.elapsed());
            }
            let repeatable = (!call.is_write()).then(|| call.clone());
            let on_blocked = || reservation = None;
            let mut answer = node.call_for(source, call, limit, on_blocked).await?;
            let is_unread = || self.0.usage.answers() >= self.0.usage.node().connection_bytes();
            match repeatable {
                // Its room has gone to other reads, whose responses the client has yet to take.
                Some(read) if reservation.is_none() && is_unread() => call = read,
                _ => {
                    answers::charge(&mut answer, self);
                    return Ok(answer);
                }
            }
        }
    }

    /// Waits for room in the budgets of the connection and of the node.
    async fn reserve_for_read(
        &self,
        tenant: Tenant,
        pool: Pool,
        bytes: usize,
        limit: Duration,
    ) -> Result<(Reservation<'_>, NodeReservation<'_>), Failure> {
        let connection = &*self.0;
        let mut reservation = pin!(async {
            let own = connection.reserve(bytes).await;
            (
                own,
                connection.usage.node().reserve(tenant, pool, bytes).await,
            )
        });
        loop {
            match timeout(limit.max(WAIT_MIN), &mut reservation).await {
                Ok(reservation) => return Ok(reservation),
                // A slow reader gets back-pressure, not errors.
                Err(_elapsed) if connection.is_slow_reader() => {}
                Err(_elapsed) => return Err(budget_exhausted(limit)),
            }
        }
    }

    /// Fetches a page of a watch. A watch waits most of the time, so it reserves nothing.
    /// A page that does not fit is dropped, and fetched again when there is room for it.
    async fn watch<S: Service>(
        &self,
        node: &S,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let mut turn = None;
        loop {
            let mut answer = node.call(call.clone(), limit).await?;
            // One write wakes many watches before the connection's task can close it.
            if self.0.usage.is_evicted() {
                let why = "this connection holds too much memory, and is being closed";
                return Err(Failure::refused(ErrorKind::Overloaded, why));
            }
            let bytes = answers::size(&mut answer);
            if bytes == 0 || turn.is_some() || self.0.has_room_for_page(bytes) {
                answers::charge(&mut answer, self);
                return Ok(answer);
            }
            drop(answer);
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
            turn: Mutex::new(()),
            released: Notify::new(),
            watch_turn: Mutex::new(()),
            released_for_watch: Notify::new(),
            uploads: Arc::new(Semaphore::new(upload_bytes(&usage))),
            streams: AtomicU32::new(0),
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

    async fn reserve(&self, bytes: usize) -> Reservation<'_> {
        let bytes = bytes.min(self.usage.node().connection_bytes());
        // Awaiting a free lock would spend the task's cooperative budget, and split its batch.
        let _turn = match self.turn.try_lock() {
            Ok(turn) => turn,
            Err(_busy) => self.turn.lock().await,
        };
        while !self.has_capacity(bytes) {
            self.released.notified().await;
        }
        self.reserved.fetch_add(bytes, SeqCst);
        Reservation {
            connection: self,
            bytes,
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

fn budget_exhausted(waited: Duration) -> Failure {
    let why = format!(
        "earlier reads held all response memory for {waited:.1?}; send fewer concurrent reads, or \
         raise `client_memory_bytes` under [tuning]"
    );
    Failure::refused(ErrorKind::Overloaded, why)
}

/// Keeps a call without time left from spinning while its client is behind.
const WAIT_MIN: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
