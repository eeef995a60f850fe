//! A node that receives messages slowly.

use core::time::Duration;

use norikv_types::Mono;

/// Delivers a node's messages one at a time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Receiver {
    /// The time between two deliveries. It is always positive, so two messages are never delivered
    /// at the same time and a later message cannot overtake a queued one.
    service: Duration,
    /// Whether the slowdown has been lifted. Queued messages are still delivered first.
    ending: bool,
    /// The earliest time of the next delivery.
    free_at: Mono,
}

impl Receiver {
    pub(super) const fn new() -> Self {
        Self {
            service: SERVICE_MIN,
            ending: true,
            free_at: Mono::ZERO,
        }
    }

    pub(super) fn set(&mut self, service: Duration) {
        self.service = service.max(SERVICE_MIN);
        self.ending = service.is_zero();
    }

    /// The delivery time of a message that arrives at `at`.
    pub(super) fn due(&self, at: Mono) -> Mono {
        self.free_at.max(at)
    }

    /// Records a delivery at `at`. Returns whether the slowdown is over and the queue has drained.
    pub(super) fn take(&mut self, at: Mono) -> bool {
        let waited = self.free_at > at;
        self.free_at = at + self.service;
        self.ending && !waited
    }

    /// Clears the queue when the node restarts.
    pub(super) const fn reset(&mut self) {
        self.free_at = Mono::ZERO;
    }
}

const SERVICE_MIN: Duration = Duration::from_nanos(1);
