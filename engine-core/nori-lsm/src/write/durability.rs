//! Durability: tracks which writes would survive a power cut.
//!
//! **Invariant: every write at or below [`Writer::durable_seqno`] survives any crash, and this
//! seqno grows even when nothing more is written.** A sync that is due is a job like any other. So
//! the threads that run jobs are the timer, and a writer that makes a sync due wakes them.

use nori_env::IoErrorKind;
use nori_env::sync::{AtomicU64, Mutex, Ordering};
use nori_sstable::SeqNo;
use nori_wal::{Lsn, SyncPolicy, Wal};
use norikv_types::Mono;

use crate::Error;
use crate::write::Writer;
use crate::write::idle::IdleTimer;

/// What is known about syncs of the log.
#[derive(Debug)]
pub(crate) struct Durability {
    /// Every write at or below this seqno is in the synced part of the log.
    synced: AtomicU64,
    /// A writer that reaches this position in the log wakes the threads that run jobs.
    wake_at: AtomicU64,
    idle: Mutex<IdleTimer>,
}

impl Durability {
    /// The state of a store whose log holds everything up to `last` durably.
    pub(crate) const fn new(last: SeqNo) -> Self {
        Self {
            synced: AtomicU64::new(last.0),
            wake_at: AtomicU64::new(0),
            idle: Mutex::new(IdleTimer::new(last)),
        }
    }
}

impl Writer {
    /// Every write at or below this seqno survives any crash.
    pub(crate) fn durable_seqno(&self) -> SeqNo {
        match &self.wal {
            None => self.current.flushed_seqno(),
            Some(_) if self.context.options.sync.is_durable() => self.current.visible(),
            Some(wal) => {
                self.note_durable(wal, self.newest_logged());
                let synced = SeqNo(self.durability.synced.load(Ordering::Acquire));
                synced.max(self.current.flushed_seqno())
            }
        }
    }

    /// When the log next needs a job; `None`: not before a writer wakes the threads that run jobs.
    pub(crate) fn next_log_work(&self) -> Option<Mono> {
        let wal = self.wal.as_ref()?;
        let timed = matches!(self.context.options.sync, SyncPolicy::Interval(_));
        loop {
            let deadline = wal.next_sync();
            let first_write = deadline.is_none() && timed;
            let starts_idle_timer =
                self.context.options.sync.is_durable() && self.next_seal().is_none();
            let wake_at = match wal.wants_segment_at() {
                _ if starts_idle_timer => 0,
                Some(at) => at.0,
                None if first_write => 0,
                None => wal.next_sync_lsn().0,
            };
            self.durability.wake_at.store(wake_at, Ordering::SeqCst);
            // Check again only after the store above. Then either a writer sees the new `wake_at`,
            // or this thread sees its write.
            if wal.wants_segment() {
                return Some(Mono::ZERO);
            }
            let again = wal.next_sync();
            if again.is_some() || first_write || !timed {
                return again.into_iter().chain(self.next_seal()).min();
            }
        }
    }

    /// Whether the log has something for a job to do.
    pub(crate) fn is_log_work_due(&self) -> bool {
        let Some(wal) = &self.wal else { return false };
        let next = wal.next_sync().into_iter().chain(self.next_seal()).min();
        next.is_some_and(|at| at <= self.context.clock.now()) || wal.wants_segment()
    }

    /// Prepares the next segment of the log, and syncs or seals the log if that is due. Writers
    /// wait only for a seal.
    pub(crate) fn do_log_work(&self) -> Result<(), Error> {
        let Some(wal) = &self.wal else { return Ok(()) };
        wal.prepare()?;
        let newest = self.newest_logged();
        wal.sync_due(self.context.clock.now())?;
        self.note_durable(wal, newest);
        self.seal_if_idle(wal)
    }

    /// When the log is sealed, unless another write is synced before.
    fn next_seal(&self) -> Option<Mono> {
        let synced = if self.context.options.sync.is_durable() {
            self.current.visible()
        } else {
            SeqNo(self.durability.synced.load(Ordering::Acquire))
        };
        if synced <= self.current.flushed_seqno() {
            // The tables have everything that a seal would protect.
            return None;
        }
        let now = self.context.clock.now();
        self.durability.idle.lock().sample(synced, now)
    }

    fn seal_if_idle(&self, wal: &Wal) -> Result<(), Error> {
        let now = self.context.clock.now();
        let is_idle = self.durability.idle.lock().take_expired(now);
        // A seal would sync writes that the policy leaves unsynced. Their sync restarts the timer.
        if !is_idle || wal.durable_lsn() < wal.end_lsn() {
            return Ok(());
        }
        match wal.seal() {
            // No write has failed, and nobody waits for the seal.
            Err(nori_wal::Error::Io(error)) if error.kind == IoErrorKind::NoSpace => Ok(()),
            sealed => Ok(sealed?),
        }
    }

    /// Makes everything visible durable.
    pub(crate) fn sync_all(&self) -> Result<SeqNo, Error> {
        if let Some(wal) = &self.wal {
            self.repeat_failed_commit(wal, &mut self.staging.lock())?;
            let newest = self.newest_logged();
            wal.sync()?;
            self.note_durable(wal, newest);
            // A thread that looked during the sync saw no deadline.
            self.context.work.wake();
        }
        Ok(self.durable_seqno())
    }

    /// Called when the log holds everything up to `committed`. Wakes the threads that run jobs if
    /// the log needs a job.
    pub(super) fn arm_timer(&self, committed: Lsn) {
        let wake_at = &self.durability.wake_at;
        if committed.0 >= wake_at.load(Ordering::SeqCst) {
            // The woken thread sets it again before it sleeps.
            wake_at.store(u64::MAX, Ordering::SeqCst);
            self.context.work.wake();
        }
    }

    /// The last logged write that is visible, and where it ends in the log.
    fn newest_logged(&self) -> (SeqNo, Lsn) {
        let _filling = self.filling.lock();
        let view = self.current.view();
        let newest = view.memtables().find(|memtable| !memtable.is_empty());
        newest.map_or((SeqNo(0), Lsn(0)), |memtable| {
            (memtable.last(), memtable.log_end())
        })
    }

    fn note_durable(&self, wal: &Wal, (seqno, end): (SeqNo, Lsn)) {
        if wal.durable_lsn() >= end {
            self.durability.synced.fetch_max(seqno.0, Ordering::AcqRel);
        }
    }
}
