//! Decides what to log about a collector that does not answer.

use std::time::{Duration, Instant};

/// Remembers the last warning.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    /// When the last warning was logged.
    warned: Option<Instant>,
    /// Whether the logged outage is still in progress.
    lasts: bool,
}

/// A change to log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum News {
    /// The collector does not accept telemetry.
    Began,
    /// The collector accepts telemetry again.
    Ended,
}

impl Outage {
    /// Records whether a push at `now` succeeded, and returns what to log: at most one warning an
    /// hour, and the end of an outage that was logged.
    pub(crate) fn note(&mut self, well: bool, now: Instant) -> Option<News> {
        if well {
            return core::mem::take(&mut self.lasts).then_some(News::Ended);
        }
        let quiet = self
            .warned
            .is_some_and(|warned| now.duration_since(warned) < WARN_EVERY);
        (!quiet).then(|| {
            self.warned = Some(now);
            self.lasts = true;
            News::Began
        })
    }
}

const WARN_EVERY: Duration = Duration::from_secs(3_600);

#[cfg(test)]
mod tests;
