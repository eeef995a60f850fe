//! The rate limit of compactions.
//!
//! **Invariant: in any interval, compactions read no more than the rate allows, plus one step. This
//! module never blocks.** The bytes of a step determine when the next step is due. Stepping a job
//! early, as a writer does to avoid a stall, adds to the debt, up to an hour.

use core::time::Duration;

use nori_env::sync::Mutex;
use norikv_types::Mono;

/// The rate of compactions, and what they owe.
#[derive(Debug)]
pub(crate) struct Rate {
    /// 0: no limit.
    bytes_per_second: u64,
    paid_at: Mutex<Mono>,
}

impl Rate {
    pub(crate) fn new(bytes_per_second: u64) -> Self {
        Self {
            bytes_per_second,
            paid_at: Mutex::new(Mono::ZERO),
        }
    }

    /// Charges `bytes` that a compaction has read.
    pub(crate) fn charge(&self, now: Mono, bytes: u64) {
        if self.bytes_per_second == 0 {
            return;
        }
        let nanos = u128::from(bytes) * NANOS_PER_SECOND / u128::from(self.bytes_per_second);
        let nanos = u64::try_from(nanos).unwrap_or(u64::MAX);
        let mut paid_at = self.paid_at.lock();
        // Idle time earns no credit.
        *paid_at = ((*paid_at).max(now) + Duration::from_nanos(nanos)).min(now + DEBT_MAX);
    }

    /// When the next step of a compaction is due; `None`: now.
    pub(crate) fn due(&self, now: Mono) -> Option<Mono> {
        if self.bytes_per_second == 0 {
            return None;
        }
        let paid_at = *self.paid_at.lock();
        (paid_at > now).then_some(paid_at)
    }
}

const NANOS_PER_SECOND: u128 = 1_000_000_000;
/// Under sustained overload, writers step compactions early all the time. Without a bound, that debt
/// would stop background compactions long after the load has ended.
const DEBT_MAX: Duration = Duration::from_secs(3_600);

#[cfg(test)]
mod tests;
