//! Limits the total rate at which a node reads and sends snapshots.
//!
//! **Invariant: within any time t at most rate × (t + [`BURST`]) bytes plus one chunk are read.**
//! Transfers take turns, chunk by chunk, so none of them starves.

use alloc::collections::VecDeque;
use core::time::Duration;

use norikv_types::Mono;

use crate::SessionId;

/// The transfers that want their next chunk.
#[derive(Debug, Default)]
pub(crate) struct RateLimiter {
    waiting: VecDeque<SessionId>,
    /// When the next chunk may be read.
    next: Mono,
}

impl RateLimiter {
    /// Queues a transfer for its next chunk, unless it is queued already.
    pub(super) fn enter(&mut self, session: SessionId) {
        if !self.waiting.contains(&session) {
            self.waiting.push_back(session);
        }
    }

    /// The transfer whose turn it is, if a chunk may be read now.
    pub(crate) fn turn(&mut self, now: Mono) -> Option<SessionId> {
        if now < self.next {
            return None;
        }
        self.waiting.pop_front()
    }

    /// Accounts for a chunk of `bytes` bytes. A rate of 0 is no limit.
    pub(crate) fn count(&mut self, now: Mono, bytes: u32, bytes_per_second: u64) {
        self.next = self.next.max(now - BURST) + time_for(bytes, bytes_per_second);
    }

    /// Corrects the account of a chunk that was `counted` before its `real` size was known. A small
    /// group's only chunk is far smaller, and a chunk with a large value is larger.
    pub(crate) fn correct(&mut self, counted: u32, real: u32, bytes_per_second: u64) {
        let next = self.next + time_for(real, bytes_per_second);
        self.next = next - time_for(counted, bytes_per_second);
    }

    /// When the next transfer has its turn.
    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        (!self.waiting.is_empty()).then_some(self.next)
    }
}

fn time_for(bytes: u32, bytes_per_second: u64) -> Duration {
    let nanos = (u64::from(bytes) * 1_000_000_000).checked_div(bytes_per_second);
    Duration::from_nanos(nanos.unwrap_or(0))
}

/// The burst size: up to this much time of unused budget may be spent at once.
const BURST: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
