//! Waits for another thread. On a single-threaded host the waiter does the work itself.
//!
//! **Invariant: a wait never misses a wake that came after its [`Park::ticket`].** Take the ticket,
//! look at the condition, then wait.

use core::fmt;
use core::time::Duration;

use super::{AtomicU64, Ordering};

/// A place where threads wait for a change that another thread announces.
///
/// On Unix and Windows a waiter sleeps. Elsewhere there is one thread, so a waiter does the work
/// it waits for: it calls `step` until it is woken or nothing is left to do.
#[derive(Default)]
pub struct Park {
    wakes: AtomicU64,
    #[cfg(any(unix, windows))]
    lock: parking_lot::Mutex<()>,
    #[cfg(any(unix, windows))]
    changed: parking_lot::Condvar,
}

/// Why a wait ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Waited {
    /// A thread called [`Park::wake`].
    Woken,
    /// The timeout passed first.
    TimedOut,
    /// There is no other thread and nothing left to step: waiting longer cannot help.
    Idle,
}

impl Park {
    /// A place without waiters.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of wakes so far, to pass to [`wait`](Self::wait).
    #[must_use]
    pub fn ticket(&self) -> u64 {
        self.wakes.load(Ordering::Acquire)
    }

    /// Ends every wait whose ticket was taken before.
    pub fn wake(&self) {
        #[cfg(any(unix, windows))]
        {
            let guard = self.lock.lock();
            self.wakes.fetch_add(1, Ordering::AcqRel);
            drop(guard);
            self.changed.notify_all();
        }
        #[cfg(not(any(unix, windows)))]
        self.wakes.fetch_add(1, Ordering::AcqRel);
    }

    /// Sleeps for at most `timeout`, until there has been a wake since `ticket` was taken. `step`
    /// is not called.
    #[cfg(any(unix, windows))]
    pub fn wait(
        &self,
        ticket: u64,
        timeout: Option<Duration>,
        _step: &mut dyn FnMut() -> bool,
    ) -> Waited {
        let mut guard = self.lock.lock();
        while self.wakes.load(Ordering::Acquire) == ticket {
            match timeout {
                None => self.changed.wait(&mut guard),
                Some(timeout) => {
                    let timed_out = self.changed.wait_for(&mut guard, timeout).timed_out();
                    if timed_out && self.wakes.load(Ordering::Acquire) == ticket {
                        return Waited::TimedOut;
                    }
                }
            }
        }
        Waited::Woken
    }

    /// Calls `step`, which does a piece of the awaited work, until a wake arrives or `step` returns
    /// false (nothing to do). `timeout` is ignored: there is no clock here.
    #[cfg(not(any(unix, windows)))]
    pub fn wait(
        &self,
        ticket: u64,
        _timeout: Option<Duration>,
        step: &mut dyn FnMut() -> bool,
    ) -> Waited {
        while self.wakes.load(Ordering::Acquire) == ticket {
            if !step() {
                let woken = self.wakes.load(Ordering::Acquire) != ticket;
                return if woken { Waited::Woken } else { Waited::Idle };
            }
        }
        Waited::Woken
    }
}

impl fmt::Debug for Park {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Park")
            .field("wakes", &self.ticket())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
