//! The running log: staging, group commit, rotation, release.
//!
//! **Invariant: `durable` advances only to the end of a frame whose append and sync returned `Ok`,
//! and frames become durable in order.** One leader writes at a time. Each frame carries `durable`
//! as its watermark, which proves that the frames below it were synced. `written` runs ahead of
//! `durable` if the policy does not wait for syncs.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::borrow::Borrow;

use nori_env::sync::{Mutex, Park};
use nori_env::{BlockStore, Entropy, IoErrorKind, Owner};
use norikv_types::Mono;

use crate::event::Event;
use crate::format::{FRAME_HEADER_LEN, Kind, LINK_BODY_LEN, RECORD_HEADER_LEN, STEP, aligned};
use crate::mark::tail_reserve;
use crate::record::{LogId, Outgoing};
use crate::recovery::{Recovery, Replayed};
use crate::rotate::Cause;
use crate::segment::{Segment, SegmentInfo};
use crate::state::{Health, State};
use crate::{Error, Limit, Lsn, LsnRange, OpenMode, Options, SyncPolicy};

/// A write-ahead log. All methods take `&self`, so threads can share it.
#[derive(Debug)]
pub struct Wal {
    pub(crate) store: Arc<dyn BlockStore>,
    pub(crate) entropy: Arc<dyn Entropy>,
    pub(crate) options: Options,
    /// The owner of the store's lock, unless the lock is the host's.
    drawn_owner: Option<Owner>,
    /// Frames start at multiples of this.
    pub(crate) align: u32,
    /// Bytes at the end of a segment that records must leave free.
    tail_reserve: u64,
    pub(crate) state: Mutex<State>,
    pub(crate) park: Park,
    /// For each log, the position below which its records were released.
    pub(crate) released: Mutex<BTreeMap<LogId, u64>>,
    /// Serialises releases, and all else that deletes objects.
    pub(crate) releasing: Mutex<()>,
}

impl Wal {
    /// Opens the log in the directory `path`, which is created if it is missing.
    /// [`iter`](Self::iter) reads what it holds. [`drain_events`](Self::drain_events) reports a torn
    /// tail that was cut, and in salvage mode the damaged ranges.
    ///
    /// # Errors
    /// As [`open`](Self::open). `Io` with `Fenced` when the log is open already. On the calling
    /// thread, the error's message names `path`.
    #[cfg(any(unix, windows))]
    pub fn open_dir(path: impl AsRef<std::path::Path>, config: Options) -> Result<Self, Error> {
        let open = || {
            let store = Arc::new(nori_env::DirStore::open(&path)?);
            let (wal, _) = Self::open(store, Arc::new(nori_env::OsEntropy), config, &mut |_| {})?;
            Ok(wal)
        };
        open().inspect_err(|error| nori_env::FailedOpen(error).note(path.as_ref()))
    }

    /// Opens the log in `store`, replays what it holds, and begins a new segment.
    ///
    /// `replay` is called, in order, for each segment's table (if it has one) and for every record.
    /// The last call is [`Replayed::End`], where the callback may supply a table for the new
    /// segment. Corruption may be found after some calls, so use the replayed state only if opening
    /// succeeds. When this returns, everything replayed is durable.
    ///
    /// A log also opens if the disk has no room for a new segment, unless it is new or the callback
    /// supplies a table. It reports [`Event::NoSpace`], and can be read and released. Writes fail
    /// with `NoSpace` until there is room. Until then its last records are synced in place but not
    /// rewritten. That does not undo an earlier failed sync, so [`durable_lsn`](Self::durable_lsn)
    /// does not cover them.
    ///
    /// # Errors
    /// `Corrupt` (strict mode only), `Version`, `Io`; the log is as it was.
    pub fn open(
        store: Arc<dyn BlockStore>,
        entropy: Arc<dyn Entropy>,
        options: Options,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<(Self, Recovery), Error> {
        Self::open_checked(store, entropy, options, replay, &mut |_| Ok(()))
    }

    /// Replays the log in `store`, as [`open`](Self::open) does, without opening it: takes no lock
    /// and changes nothing. [`Replayed::End`] is not handed out. Records that are not proven
    /// durable are replayed too, although a power cut may still lose them.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn replay(
        store: &dyn BlockStore,
        mode: OpenMode,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<Recovery, Error> {
        crate::recovery::read_all(store, mode, replay)
    }

    pub(crate) fn new(
        store: Arc<dyn BlockStore>,
        entropy: Arc<dyn Entropy>,
        options: Options,
        drawn_owner: Option<Owner>,
        state: State,
    ) -> Self {
        let align = frame_align(store.as_ref());
        let tail_reserve = tail_reserve(store.as_ref());
        Self {
            store,
            entropy,
            options,
            drawn_owner,
            align,
            tail_reserve,
            state: Mutex::new(state),
            park: Park::new(),
            released: Mutex::default(),
            releasing: Mutex::new(()),
        }
    }

    /// Copies `batch` into the open group. The batch is atomic: after a crash either all of its
    /// records exist or none do. Returns the end position of the batch. The batch is durable once
    /// [`durable_lsn`](Self::durable_lsn) reaches that position. Without compression, record `i`
    /// starts at that position minus the sizes of the records from `i` on. The size of a record is
    /// its payload plus [`RECORD_OVERHEAD`](Self::RECORD_OVERHEAD).
    ///
    /// Does no I/O unless the group or the segment is full; then it commits or rotates first.
    ///
    /// # Errors
    /// `TooLarge`, `Closed`, `Poisoned`, `Io`: nothing was staged.
    pub fn stage(&self, batch: &[&[u8]]) -> Result<Lsn, Error> {
        self.stage_to(LogId::MAIN, batch)
    }

    /// As [`stage`](Self::stage), for `log`. Each record takes four more bytes than a record of
    /// [`LogId::MAIN`].
    ///
    /// # Errors
    /// As [`stage`](Self::stage).
    pub fn stage_to(&self, log: LogId, batch: &[&[u8]]) -> Result<Lsn, Error> {
        self.check_batch(log, batch)?;
        if self.options.compress_min.is_none() {
            let records = batch
                .iter()
                .map(|payload| Outgoing::new(log, payload, None));
            return self.stage_records(log, records);
        }
        let min = self.options.compress_min;
        let records: Vec<_> = (batch.iter())
            .map(|payload| Outgoing::new(log, payload, min))
            .collect();
        self.stage_records(log, records.iter())
    }

    fn stage_records<'a, R: Borrow<Outgoing<'a>>>(
        &self,
        log: LogId,
        records: impl Iterator<Item = R> + Clone,
    ) -> Result<Lsn, Error> {
        let lens = records.clone().map(|record| record.borrow().len());
        let add: u64 = lens.sum();
        let mut state = self.state.lock();
        loop {
            state.check()?;
            if add == 0 {
                return Ok(Lsn(state.staged_end()));
            }
            if state.pending.is_some() {
                drop(state);
                self.resume()?;
                state = self.state.lock();
            } else if state.rolling {
                state = self.wait(state);
            } else if !self.groups(&state, add) {
                state = self.lead_or_wait(state)?;
            } else if !self.fits(&state, add) {
                drop(state);
                self.roll(&[], Cause::Full(add))?;
                state = self.state.lock();
            } else {
                for record in records {
                    state.open.push(record.borrow());
                }
                let end = state.staged_end();
                state.active().note(log, end);
                return Ok(Lsn(end));
            }
        }
    }

    /// Writes all batches that were staged before the call in one append, and syncs them if the
    /// [`SyncPolicy`](crate::SyncPolicy) requires it. Concurrent callers share the append and the
    /// sync. Returns the committed position: everything below is as safe as the policy promises.
    ///
    /// # Errors
    /// `Io` with `NoSpace`: nothing of the group is durable; it stays staged. Any other `Io` and
    /// `Poisoned`: whether the group survives is unknown, and the log accepts nothing more.
    pub fn commit(&self) -> Result<Lsn, Error> {
        let state = self.state.lock();
        let target = state.staged_end();
        self.wait_written(state, target)
    }

    /// [`stage`](Self::stage) and [`commit`](Self::commit); returns the end of the batch.
    ///
    /// # Errors
    /// As those two. On a full disk the error says which of them failed. `Io` with `NoSpace`:
    /// nothing was staged, so repeat the `append`. `Uncommitted`: the batch stays staged, so call
    /// `commit`.
    pub fn append(&self, batch: &[&[u8]]) -> Result<Lsn, Error> {
        self.append_to(LogId::MAIN, batch)
    }

    /// As [`append`](Self::append), for `log`.
    ///
    /// # Errors
    /// As [`append`](Self::append).
    pub fn append_to(&self, log: LogId, batch: &[&[u8]]) -> Result<Lsn, Error> {
        let end = self.stage_to(log, batch)?;
        match self.wait_written(self.state.lock(), end.0) {
            Err(Error::Io(source)) if source.kind == IoErrorKind::NoSpace => {
                Err(Error::Uncommitted { end, source })
            }
            written => written.map(|_| end),
        }
    }

    /// Commits, and makes everything durable under any policy. Returns the durable position.
    ///
    /// # Errors
    /// As [`commit`](Self::commit).
    pub fn sync(&self) -> Result<Lsn, Error> {
        self.resume()?;
        let target = self.commit()?;
        let state = self.wait_durable(self.state.lock(), target.0)?;
        Ok(Lsn(state.durable))
    }

    /// When to call [`sync_due`](Self::sync_due). If the time is in the past, call it at once.
    /// `None` while there is nothing to sync, or a sync is running.
    pub fn next_sync(&self) -> Option<Mono> {
        self.state.lock().next_sync(self.options.sync)
    }

    /// The position at which so much is unsynced that a sync is due under every policy. During a
    /// sync, it is the position for the next one.
    pub fn next_sync_lsn(&self) -> Lsn {
        let state = self.state.lock();
        let synced = if state.syncing {
            state.written
        } else {
            state.durable
        };
        Lsn(synced + state.unsynced_bytes_max(synced))
    }

    /// Syncs the written frames if a sync is due; returns whether it did. Appends continue
    /// meanwhile. With [`SyncPolicy::Interval`](crate::SyncPolicy::Interval) the host must call
    /// this at [`next_sync`](Self::next_sync), or the tail of a burst is never synced.
    ///
    /// # Errors
    /// `Io`: the log is poisoned, and time counts from the last successful sync. `Poisoned`.
    pub fn sync_due(&self, now: Mono) -> Result<bool, Error> {
        let state = self.state.lock();
        state.check_not_poisoned()?;
        let next = state.next_sync(self.options.sync);
        if next.is_none_or(|at| at > now) {
            return Ok(false);
        }
        self.sync_written(state)?.synced_at = now;
        Ok(true)
    }

    /// Makes all staged batches durable, ends the active segment and begins a new one. The new
    /// segment starts with `table`, unless that is empty. The table is durable when this returns,
    /// and the largest batch fits after it.
    ///
    /// # Errors
    /// `TooLarge`, `Closed`. `Io` with `NoSpace`: the active segment stays. Else as
    /// [`commit`](Self::commit).
    pub fn rotate(&self, table: &[u8]) -> Result<(), Error> {
        self.check_table(table)?;
        self.roll(table, Cause::Rotate)
    }

    /// Commits, then writes a frame that proves that the last group is durable. Call this when the
    /// log becomes idle: until then, corruption of the log's last sector looks like a torn tail. The
    /// frame goes into the next sector, so a seal takes up to a sector of space. Does nothing if
    /// nothing was committed since the last seal.
    ///
    /// # Errors
    /// As [`commit`](Self::commit).
    pub fn seal(&self) -> Result<(), Error> {
        self.write_durability_proof()
    }

    /// Commits, marks the log as cleanly closed, and accepts nothing more. Ends the store's lock,
    /// unless [`Options::owner`] is set.
    ///
    /// # Errors
    /// As [`commit`](Self::commit); `Closed` when it was closed before.
    pub fn close(&self) -> Result<(), Error> {
        self.mark_closed()?;
        // A release or a preallocation that began earlier must not run beside the next owner.
        let _one = self.releasing.lock();
        let mut state = self.state.lock();
        while state.preparing {
            state = self.wait(state);
        }
        drop(state);
        if let Some(owner) = self.drawn_owner {
            self.store.unlock(owner);
        }
        Ok(())
    }

    pub(crate) fn mark_closed(&self) -> Result<(), Error> {
        let mut state = self.state.lock();
        if state.pending.is_some() {
            // Nothing was written since opening, and there may be no room for the mark.
            state.check()?;
            state.health = Health::Closed;
            state.events.push(Event::Closed);
            self.reopen_staging(state);
            return Ok(());
        }
        drop(state);
        let state = self.stop_staging()?;
        self.mark_and_reopen(state, Kind::Close)
    }

    /// The position below which all records are durable.
    pub fn durable_lsn(&self) -> Lsn {
        let state = self.state.lock();
        Lsn(state
            .pending
            .as_ref()
            .map_or(state.durable, |bridge| bridge.watermark))
    }

    /// The position below which all records were written to the store. They may be unsynced.
    pub fn written_lsn(&self) -> Lsn {
        Lsn(self.state.lock().written)
    }

    /// The end of the last staged batch.
    pub fn end_lsn(&self) -> Lsn {
        Lsn(self.state.lock().staged_end())
    }

    /// The oldest position that the log still holds.
    pub fn first_lsn(&self) -> Lsn {
        let state = self.state.lock();
        Lsn(state
            .segments
            .front()
            .map_or(state.durable, |oldest| oldest.base))
    }

    /// The events since the last call, oldest first. The log keeps the last 256 events.
    pub fn drain_events(&self) -> Vec<Event> {
        self.state.lock().events.drain()
    }

    /// Bytes that can be staged before the active segment is full.
    pub fn segment_remaining(&self) -> u64 {
        let state = self.state.lock();
        let used = self.frame_end(&state, 0) + self.tail_reserve;
        state.active().capacity.saturating_sub(used)
    }

    /// The segment that is being written.
    pub fn active_segment(&self) -> SegmentInfo {
        self.state.lock().active().info()
    }

    /// The segments, oldest first; the last one is being written.
    pub fn segments(&self) -> Vec<SegmentInfo> {
        let state = self.state.lock();
        state
            .segments
            .iter()
            .map(|segment| segment.info())
            .collect()
    }

    /// The number of unsynced bytes at which a sync is due under every policy. The limit exists
    /// because a rotation has to wait until these bytes are synced. Near the end of a segment a sync
    /// is due earlier: see [`next_sync_lsn`](Self::next_sync_lsn).
    pub const UNSYNCED_BYTES_MAX: u64 = 8 << 20;

    /// Bytes that each record takes besides its payload.
    pub const RECORD_OVERHEAD: u64 = RECORD_HEADER_LEN as u64;

    /// The range that can be read now, and the segments that hold it.
    pub(crate) fn readable(&self) -> (LsnRange, Vec<Arc<Segment>>) {
        let state = self.state.lock();
        let first = state
            .segments
            .front()
            .map_or(state.durable, |oldest| oldest.base);
        (
            LsnRange::new(first, state.durable),
            state.segments.iter().map(Arc::clone).collect(),
        )
    }

    pub(crate) fn check_table(&self, table: &[u8]) -> Result<(), Error> {
        let (got, max) = (table.len() as u64, u64::from(self.options.batch_bytes_max));
        if got > max {
            let limit = Limit::TableBytesMax;
            return Err(Error::TooLarge { limit, max, got });
        }
        Ok(())
    }

    fn check_batch(&self, log: LogId, batch: &[&[u8]]) -> Result<(), Error> {
        let max = u64::from(self.options.batch_bytes_max).min(GROUP_BYTES_MAX);
        let got = (batch.iter()).fold(0u64, |sum, payload| {
            sum.saturating_add(Outgoing::new(log, payload, None).len())
        });
        if got > max {
            let limit = Limit::BatchBytesMax;
            return Err(Error::TooLarge { limit, max, got });
        }
        Ok(())
    }

    /// Whether `add` more bytes keep the open group below its limit.
    fn groups(&self, state: &State, add: u64) -> bool {
        if self.options.sync == SyncPolicy::Always && !state.open.is_empty() {
            return false;
        }
        let max = FRAME_HEADER_LEN as u64 + u64::from(self.options.batch_bytes_max);
        state.open.len() + add <= max
    }

    /// Where the open frame would end in the active segment with `add` more bytes.
    pub(crate) fn frame_end(&self, state: &State, add: u64) -> u64 {
        let len = state.open.len() + add;
        aligned(state.active().offset(state.open.lsn) + len, self.align)
    }

    pub(crate) fn fits(&self, state: &State, add: u64) -> bool {
        self.frame_end(state, add) + self.tail_reserve <= state.active().capacity
    }
}

/// The alignment of frames in `store`. Without power-safe overwrite, a frame must not share a unit
/// with a later frame.
pub(crate) fn frame_align(store: &dyn BlockStore) -> u32 {
    let geometry = store.geometry();
    if geometry.psow {
        STEP
    } else {
        geometry.unit.max(STEP)
    }
}

/// The largest batch whose length fits into the length field of a record.
const GROUP_BYTES_MAX: u64 = (1 << 30) - 64;
pub(crate) const LINK_LEN: u64 = (FRAME_HEADER_LEN + LINK_BODY_LEN) as u64;
