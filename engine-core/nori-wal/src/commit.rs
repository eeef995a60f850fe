//! Group commit: one leader writes, the others wait or stage the next group.
//!
//! **Invariant: at most one leader, and only the leader touches the active object.** The lock is
//! never held during I/O.
//!
//! If commits do not wait for syncs, one caller at a time syncs the written frames, while leaders
//! continue to write.

use alloc::sync::Arc;

use nori_env::sync::MutexGuard;
use nori_env::{BlockObject, IoError, IoErrorKind};

use crate::format::{FrameBuf, Kind};
use crate::metrics::Stopwatch;
use crate::state::{Health, State};
use crate::{Error, Lsn, Wal};

/// The exclusive right to write, or to sync concurrently with the writer. If a panic drops this
/// guard, it poisons the log, so other callers do not wait forever.
#[derive(Debug)]
pub(crate) struct Leader<'a> {
    wal: &'a Wal,
    role: Role,
    armed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Write,
    Sync,
}

impl Wal {
    /// Sleeps until another thread changes the state.
    pub(crate) fn wait<'a>(&'a self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        let ticket = self.park.ticket();
        drop(state);
        self.park.wait(ticket, None, &mut || false);
        self.state.lock()
    }

    /// Returns once `target` is written, and synced if the policy requires it. The caller either
    /// writes as the leader or waits for the current leader.
    pub(crate) fn wait_written<'a>(
        &'a self,
        mut state: MutexGuard<'a, State>,
        target: u64,
    ) -> Result<Lsn, Error> {
        while state.written < target {
            state = self.lead_or_wait(state)?;
        }
        Ok(Lsn(state.written))
    }

    /// Returns once `target`, which must already be written, is durable. The caller either syncs or
    /// waits for a running sync.
    pub(crate) fn wait_durable<'a>(
        &'a self,
        mut state: MutexGuard<'a, State>,
        target: u64,
    ) -> Result<MutexGuard<'a, State>, Error> {
        while state.durable < target {
            state.check()?;
            state = if state.syncing {
                self.wait(state)
            } else {
                self.sync_written(state)?
            };
        }
        Ok(state)
    }

    /// Syncs what was written so far, outside the lock; others continue to write meanwhile.
    pub(crate) fn sync_written<'a>(
        &'a self,
        mut state: MutexGuard<'a, State>,
    ) -> Result<MutexGuard<'a, State>, Error> {
        // A rotation syncs the segment that it ends, so everything unsynced is in the active one.
        let segment = Arc::clone(state.active());
        let (target, rooted) = (state.written, state.grown);
        let records = (state.metrics.as_mut()).map(|metrics| metrics.take_unsynced_records());
        let stopwatch = Stopwatch::start(&state);
        let syncer = self.begin_sync(&mut state);
        drop(state);
        let synced = segment.object.sync();
        let mut state = syncer.done();
        match &synced {
            Ok(()) => {
                state.durable = state.durable.max(target);
                segment.extend(target);
                state.rooted |= rooted;
                state.events.synced(target);
                if let (Some(metrics), Some(records)) = (&state.metrics, records) {
                    metrics.synced(stopwatch, records);
                }
            }
            Err(error) => {
                state.health = Health::Poisoned;
                state.events.failed(error);
            }
        }
        drop(state);
        self.park.wake();
        synced?;
        self.measure_size();
        Ok(self.state.lock())
    }

    /// Commits and syncs all staged batches, and waits for the leader to finish. Staging is blocked
    /// until [`reopen_staging`](Self::reopen_staging).
    pub(crate) fn stop_staging(&self) -> Result<MutexGuard<'_, State>, Error> {
        self.resume()?;
        let mut state = self.state.lock();
        while state.rolling {
            state = self.wait(state);
        }
        state.check()?;
        state.rolling = true;
        loop {
            let unwritten = state.busy || state.refused.is_some() || !state.open.is_empty();
            if !unwritten && state.durable == state.written {
                break;
            }
            let target = state.written;
            let next = if unwritten {
                self.lead_or_wait(state)
            } else {
                self.wait_durable(state, target)
            };
            state = match next {
                Ok(state) => state,
                Err(error) => {
                    self.reopen_staging(self.state.lock());
                    return Err(error);
                }
            };
        }
        if let Err(error) = state.check() {
            self.reopen_staging(state);
            return Err(error);
        }
        Ok(state)
    }

    pub(crate) fn reopen_staging(&self, mut state: MutexGuard<'_, State>) {
        state.rolling = false;
        drop(state);
        self.park.wake();
    }

    /// Writes the group that is due, or waits for the leader.
    pub(crate) fn lead_or_wait<'a>(
        &'a self,
        mut state: MutexGuard<'a, State>,
    ) -> Result<MutexGuard<'a, State>, Error> {
        if state.busy {
            return Ok(self.wait(state));
        }
        state.check()?;
        let frame = if let Some(frame) = state.refused.take() {
            frame
        } else {
            let start = state.active().offset(state.open.lsn);
            let next = state.open.lsn + (self.frame_end(&state, 0) - start);
            let buffer = core::mem::take(&mut state.idle);
            let open = FrameBuf::new(Kind::Group, next, buffer);
            core::mem::replace(&mut state.open, open)
        };
        self.write(state, frame)
    }

    /// Appends one group to the active segment, outside the lock, and syncs it. The policy may
    /// defer the sync.
    fn write<'a>(
        &'a self,
        mut state: MutexGuard<'a, State>,
        mut frame: FrameBuf,
    ) -> Result<MutexGuard<'a, State>, Error> {
        let segment = Arc::clone(state.active());
        let watermark = state.durable;
        #[cfg(feature = "mutants")]
        let watermark = crate::mutants::stale_watermark(&segment).unwrap_or(watermark);
        let durable = self.options.sync.is_durable();
        let stopwatch = if durable {
            Stopwatch::start(&state)
        } else {
            Stopwatch::default()
        };
        let leader = self.lead(&mut state);
        drop(state);
        let offset = segment.offset(frame.lsn);
        frame.finish(segment.uid, offset, watermark, self.align);
        let written = append(segment.object.as_ref(), offset, frame.bytes());
        let written = written.and_then(|()| {
            if !durable {
                return Ok(());
            }
            #[cfg(feature = "mutants")]
            if crate::mutants::fakes_sync(&segment) {
                return Ok(());
            }
            segment.object.sync()
        });
        let mut state = leader.done();
        let mut is_size_stale = false;
        let result = match written {
            // A sync failed meanwhile: earlier frames may be lost, and so may this one.
            Ok(()) if state.health == Health::Poisoned => Err(Error::Poisoned),
            Ok(()) => {
                assert!(state.written == frame.lsn, "frames are written in order");
                state.written = frame.lsn + frame.len();
                state.grown = true;
                segment.mark(frame.lsn);
                if durable {
                    assert!(state.durable == frame.lsn, "frames become durable in order");
                    state.durable = state.written;
                    segment.extend(state.durable);
                    state.rooted = true;
                    let end = state.durable;
                    state.events.synced(end);
                }
                if let Some(metrics) = &mut state.metrics {
                    is_size_stale = metrics.wrote(&frame);
                    if durable {
                        let records = metrics.take_unsynced_records();
                        metrics.synced(stopwatch, records);
                    }
                }
                state.sealed = false;
                state.keep_buffer(frame);
                Ok(())
            }
            Err(error) => {
                state.events.failed(&error);
                if error.kind == IoErrorKind::NoSpace {
                    state.refused = Some(frame);
                } else {
                    state.health = Health::Poisoned;
                }
                Err(error.into())
            }
        };
        drop(state);
        self.park.wake();
        result?;
        if is_size_stale {
            self.measure_size();
        }
        Ok(self.state.lock())
    }

    /// Becomes the leader.
    pub(crate) fn lead<'a>(&'a self, state: &mut State) -> Leader<'a> {
        assert!(!state.busy, "one leader at a time");
        state.busy = true;
        Leader {
            wal: self,
            role: Role::Write,
            armed: true,
        }
    }

    /// Makes the caller the only thread that syncs.
    fn begin_sync<'a>(&'a self, state: &mut State) -> Leader<'a> {
        assert!(!state.syncing, "one sync at a time");
        state.syncing = true;
        Leader {
            wal: self,
            role: Role::Sync,
            armed: true,
        }
    }
}

impl State {
    /// Keeps the frame's buffer for the next group, unless a rare large one made it huge.
    fn keep_buffer(&mut self, frame: FrameBuf) {
        let buffer = frame.into_bytes();
        if buffer.capacity() > self.idle.capacity() && buffer.capacity() <= IDLE_BYTES_MAX {
            self.idle = buffer;
        }
    }
}

impl<'a> Leader<'a> {
    /// The write or the sync has ended, with or without an error.
    pub(crate) fn done(mut self) -> MutexGuard<'a, State> {
        self.armed = false;
        let mut state = self.wal.state.lock();
        self.role.leave(&mut state);
        state
    }
}

impl Role {
    const fn leave(self, state: &mut State) {
        match self {
            Self::Write => state.busy = false,
            Self::Sync => state.syncing = false,
        }
    }
}

impl Drop for Leader<'_> {
    fn drop(&mut self) {
        if self.armed {
            let mut state = self.wal.state.lock();
            self.role.leave(&mut state);
            state.rolling = false;
            state.health = Health::Poisoned;
            drop(state);
            self.wal.park.wake();
        }
    }
}

/// Appends, and tries again if the call was interrupted before it did anything.
pub(crate) fn append(object: &dyn BlockObject, at: u64, bytes: &[u8]) -> Result<(), IoError> {
    let mut left = INTERRUPTED_MAX;
    loop {
        match object.append(at, &[bytes]) {
            Err(error) if error.kind == IoErrorKind::Interrupted && left > 0 => left -= 1,
            other => return other,
        }
    }
}

const INTERRUPTED_MAX: u32 = 100;
const IDLE_BYTES_MAX: usize = 1 << 20;
