//! A series of reads, of which one is in flight at a time.

use core::time::Duration;

use norikv_types::Mono;

/// `T` is what the feed remembers about the read in flight.
#[derive(Debug)]
pub(super) struct Reader<T> {
    in_flight: Option<T>,
    retry_at: Mono,
    /// When the first of the latest run of failures came.
    failing_since: Option<Mono>,
}

impl<T> Reader<T> {
    pub(super) fn is_ready(&self, now: Mono) -> bool {
        self.in_flight.is_none() && now >= self.retry_at
    }

    pub(super) const fn retry_at(&self) -> Mono {
        self.retry_at
    }

    pub(super) fn begin(&mut self, now: Mono, read: T) {
        // Nobody has needed a read for a while, so an earlier failure says nothing about this one.
        if now.since(self.retry_at) >= FAILING_MAX {
            self.failing_since = None;
        }
        let before = self.in_flight.replace(read);
        assert!(before.is_none(), "one read is in flight at a time");
    }

    /// Ends the read in flight, if there is one.
    pub(super) fn end(&mut self, now: Mono, has_succeeded: bool) -> Option<T> {
        if has_succeeded {
            self.failing_since = None;
        } else {
            self.failing_since.get_or_insert(now);
            self.retry_at = now + RETRY_DELAY;
        }
        self.in_flight.take()
    }

    /// Returns whether reads have failed for longer than an election takes. If so, the count starts again.
    pub(super) fn give_up(&mut self, now: Mono) -> bool {
        (self.failing_since)
            .take_if(|since| now.since(*since) >= FAILING_MAX)
            .is_some()
    }
}

impl<T> Default for Reader<T> {
    fn default() -> Self {
        Self {
            in_flight: None,
            retry_at: Mono::ZERO,
            failing_since: None,
        }
    }
}

const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Kubernetes lists all its objects again when a watch ends for lack of a leader.
const FAILING_MAX: Duration = Duration::from_secs(3);
