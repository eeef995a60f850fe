//! Limits how many snapshot transfers stream at once.
//!
//! **Invariant: no transfer is queued twice, and waiting transfers begin in the order of arrival.**

use alloc::collections::{BTreeSet, VecDeque};

/// Transfers in one direction.
#[derive(Debug)]
pub(crate) struct TransferQueue<K> {
    streaming: BTreeSet<K>,
    waiting: VecDeque<K>,
}

impl<K: Copy + Ord> TransferQueue<K> {
    /// Queues a transfer, unless it is queued or streaming already.
    pub(super) fn enter(&mut self, key: K) {
        if !self.streaming.contains(&key) && !self.waiting.contains(&key) {
            self.waiting.push_back(key);
        }
    }

    /// Removes a transfer, whether it waits or streams.
    pub(crate) fn leave(&mut self, key: K) {
        if !self.streaming.remove(&key) {
            self.waiting.retain(|waiting| *waiting != key);
        }
    }

    /// Starts the next waiting transfer if fewer than `max` are streaming.
    pub(super) fn admit(&mut self, max: u32) -> Option<K> {
        if self.streaming.len() >= usize::try_from(max.max(1)).unwrap_or(usize::MAX) {
            return None;
        }
        let key = self.waiting.pop_front()?;
        self.streaming.insert(key);
        Some(key)
    }

    /// The streaming transfers, and the one that would start next.
    pub(super) fn with_next(&self) -> impl Iterator<Item = K> {
        self.streaming.iter().chain(self.waiting.front()).copied()
    }

    pub(super) fn is_streaming(&self, key: K) -> bool {
        self.streaming.contains(&key)
    }

    /// Whether a transfer is waiting.
    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }
}

impl<K> Default for TransferQueue<K> {
    fn default() -> Self {
        Self {
            streaming: BTreeSet::new(),
            waiting: VecDeque::new(),
        }
    }
}

#[cfg(test)]
mod tests;
