//! Decides when an idle log is sealed.
//!
//! Without a seal, recovery cannot tell corruption of the last writes from a torn tail. The timer
//! only samples the last synced write, so writers never read the clock for it.

use core::time::Duration;

use nori_sstable::SeqNo;
use norikv_types::Mono;

/// Expires once each time that the log has gone [`SEAL_AFTER`] without a new synced write.
#[derive(Debug)]
pub(super) struct IdleTimer {
    /// The last synced write at the previous sample.
    synced: SeqNo,
    deadline: Option<Mono>,
}

impl IdleTimer {
    /// A stopped timer: opening has already proven the writes up to `synced` durable.
    pub(super) const fn new(synced: SeqNo) -> Self {
        Self {
            synced,
            deadline: None,
        }
    }

    /// Restarts the timer if `synced` is new, and returns its deadline.
    pub(super) fn sample(&mut self, synced: SeqNo, now: Mono) -> Option<Mono> {
        if synced > self.synced {
            self.synced = synced;
            self.deadline = Some(now + SEAL_AFTER);
        }
        self.deadline
    }

    /// Stops the timer if it has expired, and returns whether it had.
    pub(super) fn take_expired(&mut self, now: Mono) -> bool {
        self.deadline.take_if(|deadline| *deadline <= now).is_some()
    }
}

const SEAL_AFTER: Duration = Duration::from_secs(1);
