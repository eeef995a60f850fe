//! Fits bulk transfers to a slow line: the size of a page, and the number of writes in flight.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use norikv_client::{Client, Consistency, Error, Item, Page, Scan};
use tokio::sync::Semaphore;

/// Reads the keys with a prefix, each group and each page at its own time.
#[derive(Debug, Clone)]
pub(crate) struct Pages {
    client: Client,
    prefix: Bytes,
    after: Option<Bytes>,
    size: PageSize,
}

impl Pages {
    pub(crate) fn new(client: &Client, prefix: &[u8]) -> Self {
        Self {
            client: client.clone(),
            prefix: Bytes::copy_from_slice(prefix),
            after: None,
            size: PageSize(PAGE_KEYS_MAX),
        }
    }

    /// The page after the last one.
    ///
    /// # Errors
    /// The client's. `TooSlow` only if even one record takes too long.
    pub(crate) async fn next(&mut self) -> Result<Page, Error> {
        loop {
            let (after, start) = (self.after.as_deref(), Instant::now());
            let page = (self.client).scan(&self.prefix, after, self.size.0, Consistency::PerGroup);
            if let Some(page) = self.size.adapt(page.await, start)? {
                if let Some(last) = page.items.last() {
                    self.after = Some(last.key.clone());
                }
                return Ok(page);
            }
        }
    }
}

/// Reads the keys with a prefix from one snapshot, unless the level is weaker or the cluster's version below 7.
#[derive(Debug)]
pub(crate) struct SnapshotPages {
    pub(crate) scan: Scan,
    size: PageSize,
}

impl SnapshotPages {
    pub(crate) fn new(client: &Client, prefix: &[u8], consistency: Consistency) -> Self {
        Self {
            scan: client.scan_all(prefix, consistency),
            size: PageSize(PAGE_KEYS_MAX),
        }
    }

    /// Like [`Pages::next`]. There are no items after the last page.
    pub(crate) async fn next(&mut self) -> Result<Vec<Item>, Error> {
        loop {
            let start = Instant::now();
            let page = self.scan.next(self.size.0).await;
            if let Some(items) = self.size.adapt(page, start)? {
                return Ok(items.unwrap_or_default());
            }
        }
    }
}

/// The number of keys with which a page arrives within the client's timeout.
#[derive(Debug, Clone)]
struct PageSize(u32);

impl PageSize {
    /// Learns from a page that was requested at `start`. Returns `None` if a smaller one may succeed.
    fn adapt<T>(&mut self, page: Result<T, Error>, start: Instant) -> Result<Option<T>, Error> {
        if matches!(page, Err(Error::TooSlow { .. })) && self.0 > 1 {
            self.0 = self.0.div_ceil(8);
            return Ok(None);
        }
        if start.elapsed() < QUICK_PAGE {
            self.0 = (self.0 * 2).min(PAGE_KEYS_MAX);
        }
        page.map(Some)
    }
}

/// Limits the writes in flight. Each quick write admits one more, and each slow write one less. So
/// their number doubles with every round trip, until they begin to queue.
#[derive(Debug)]
pub(crate) struct Window {
    turns: Semaphore,
    size: Mutex<usize>,
    size_max: usize,
}

impl Window {
    pub(crate) fn new(size_max: usize) -> Self {
        // A full window could time out as a whole, and no write would ever report the queue.
        let size = size_max.clamp(1, WINDOW_FIRST);
        Self {
            turns: Semaphore::new(size),
            size: size.into(),
            size_max,
        }
    }

    /// Waits for a turn, and then for `write`.
    pub(crate) async fn run<T>(&self, write: impl Future<Output = T>) -> T {
        // The semaphore is never closed.
        let turn = self.turns.acquire().await.ok();
        let start = Instant::now();
        let result = write.await;
        let mut size = self.size.lock().unwrap_or_else(PoisonError::into_inner);
        let next = resized(*size, self.size_max, start.elapsed());
        if next < *size
            && let Some(turn) = turn
        {
            turn.forget();
        }
        self.turns.add_permits(next.saturating_sub(*size));
        *size = next;
        result
    }
}

/// The size of a window after a write that `took` this long.
fn resized(size: usize, size_max: usize, took: Duration) -> usize {
    let size = if took < SLOW_WRITE {
        size + 1
    } else {
        size - 1
    };
    size.min(size_max).max(1)
}

const PAGE_KEYS_MAX: u32 = 2_000;
const QUICK_PAGE: Duration = Duration::from_millis(500);
const WINDOW_FIRST: usize = 4;
/// Less than half of an attempt's timeout, since the next round may take twice as long.
const SLOW_WRITE: Duration = Duration::from_millis(1_200);

#[cfg(test)]
mod tests;
