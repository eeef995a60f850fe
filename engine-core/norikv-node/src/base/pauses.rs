//! Pauses of this node, during which requests wait unread in its sockets.
//!
//! **Invariant: a request that is read soon after a pause counts as having arrived when the pause
//! began.** The node cannot tell such a request from a new one. Its client may have given up, repeated
//! the write elsewhere and written a newer value.
//!
//! Peers' messages wait in the sockets too. So a pause is *excused*: it does not count as their silence.

use core::time::Duration;

use norikv_types::Mono;

#[cfg(feature = "mutants")]
use super::mutants;

/// The latest pause, or run of pauses.
#[derive(Debug, Default)]
pub(crate) struct Pauses {
    began: Mono,
    /// By this time the node has read everything that arrived during the pause.
    drained_at: Mono,
    /// The time up to which the allowance for excuses is spent.
    excused_until: Mono,
}

impl Pauses {
    /// Notes that the node had no input between `previous` and `now`. `due` is its next deadline: an
    /// idle node has no inputs either, but it meets its deadlines. Returns the delay to excuse.
    pub(crate) fn note_gap(
        &mut self,
        previous: Mono,
        now: Mono,
        due: Option<Mono>,
    ) -> Option<Duration> {
        let delay = now.since(due?.max(previous));
        if delay >= PAUSE_MIN {
            self.note_pause(previous, now);
        }
        (delay >= DELAY_MIN).then(|| self.excuse(now, delay))
    }

    /// At most half of all time is excused, so a node that is always late still detects a dead peer.
    fn excuse(&mut self, now: Mono, delay: Duration) -> Duration {
        let allowance = (now.since(self.excused_until) / 2).min(EXCUSE_MAX);
        let excused = delay.min(allowance);
        self.excused_until = now - allowance.saturating_sub(excused) * 2;
        excused
    }

    fn note_pause(&mut self, previous: Mono, now: Mono) {
        if previous >= self.drained_at {
            self.began = previous;
        }
        self.drained_at = self
            .drained_at
            .max(now + now.since(previous).min(DRAIN_MAX));
    }

    /// How long a request that is read at `now` may have waited, in milliseconds.
    pub(crate) fn unread_ms(&self, now: Mono) -> u64 {
        #[cfg(feature = "mutants")]
        if mutants::pause_not_counted() {
            return 0;
        }
        if now >= self.drained_at {
            return 0;
        }
        u64::try_from(now.since(self.began).as_millis()).unwrap_or(u64::MAX)
    }
}

/// A shorter delay is ordinary scheduling.
pub(crate) const DELAY_MIN: Duration = Duration::from_millis(20);
/// After a longer pause, the peers have moved on without this node.
const EXCUSE_MAX: Duration = Duration::from_secs(1);
/// A shorter delay does not add to the age of requests.
const PAUSE_MIN: Duration = Duration::from_millis(250);
/// A node reads its backlog in less time than the pause took, and within this time.
const DRAIN_MAX: Duration = Duration::from_secs(5);
