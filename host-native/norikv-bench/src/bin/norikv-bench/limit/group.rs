//! Group commit: which puts form a batch, and when they may be acknowledged.
//!
//! **Invariant: at most one batch waits for its majority.** Puts that arrive meanwhile form the next
//! batch, so batches grow with the load.

use std::mem;

use bytes::{Bytes, BytesMut};

/// The leader's state. `W` identifies a client that waits for its answer.
#[derive(Debug)]
pub(super) struct Group<W> {
    next_batch: BytesMut,
    next_waiting: Vec<W>,
    /// The clients of the last batch, until a majority has synced it.
    waiting: Vec<W>,
    /// Number of batches that `cut` has returned.
    batch_count: u64,
    /// Batches that each node has synced.
    synced_counts: [u64; 3],
}

impl<W> Group<W> {
    pub(super) fn new() -> Self {
        Self {
            next_batch: BytesMut::new(),
            next_waiting: Vec::new(),
            waiting: Vec::new(),
            batch_count: 0,
            synced_counts: [0; 3],
        }
    }

    /// Adds a put to the next batch.
    pub(super) fn put(&mut self, record: &[u8], client: W) {
        self.next_batch.extend_from_slice(record);
        self.next_waiting.push(client);
    }

    /// Returns the next batch for all three nodes. Returns `None` if it is empty or the previous
    /// batch still waits for a majority.
    pub(super) fn cut(&mut self) -> Option<Bytes> {
        if !self.waiting.is_empty() || self.next_waiting.is_empty() {
            return None;
        }
        self.batch_count += 1;
        self.waiting = mem::take(&mut self.next_waiting);
        Some(self.next_batch.split().freeze())
    }

    /// Notes that `node` (0 to 2) has synced the first `count` batches. Returns the clients that may
    /// be answered now.
    pub(super) fn synced(&mut self, node: usize, count: u64) -> Vec<W> {
        self.synced_counts[node] = count;
        let counts = self.synced_counts.iter();
        match counts.filter(|count| **count >= self.batch_count).count() {
            MAJORITY.. => mem::take(&mut self.waiting),
            _ => Vec::new(),
        }
    }
}

const MAJORITY: usize = 2;

#[cfg(test)]
mod tests;
