//! Opening the log, and filling memtables with its batches that are in no table.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockStore, Entropy, ObjectId, ObjectKind, Owner};
use nori_sstable::SeqNo;
use nori_wal::{CorruptRange, LogEnd, Lsn, LsnRange, Replayed, Wal};

use crate::base::options::Options;
use crate::memory::batch;
use crate::memory::memtable::Memtable;
use crate::tree::version_edit::LiveSet;
use crate::{Damage, Error};

/// Fills memtables from the log.
pub(crate) struct Replay {
    flushed: SeqNo,
    pub(crate) last: SeqNo,
    memtable_bytes: u64,
    seed: u64,
    pub(crate) active: Arc<Memtable>,
    pub(crate) waiting: Vec<Arc<Memtable>>,
    /// The LSN of the first record that is not in tables.
    pub(crate) unflushed: Option<Lsn>,
    pub(crate) failed: Option<Error>,
}

impl Replay {
    /// Skips the batches up to `flushed`; `seed` seeds the memtables.
    pub(crate) fn new(flushed: SeqNo, options: &Options, seed: u64) -> Self {
        Self {
            flushed,
            last: SeqNo(0),
            memtable_bytes: options.memtable_bytes,
            seed,
            active: Arc::new(Memtable::new(1, seed)),
            waiting: Vec::new(),
            unflushed: None,
            failed: None,
        }
    }

    pub(crate) fn record(&mut self, record: &Replayed<'_>) {
        let Replayed::Record { lsn, payload, .. } = record else {
            return;
        };
        if self.failed.is_some() {
            return;
        }
        let good = batch::decode(payload).filter(|decoded| {
            let last = decoded.last();
            // A batch is flushed whole or not at all.
            self.last < decoded.first && (decoded.first > self.flushed || last <= self.flushed)
        });
        let Some(decoded) = good else {
            self.failed = Some(Error::Corrupt {
                object: ObjectId::log(0),
                offset: lsn.0,
                what: Damage::Batch,
            });
            return;
        };
        self.last = decoded.last();
        if decoded.first <= self.flushed {
            return;
        }
        self.unflushed.get_or_insert(*lsn);
        self.active.add(payload, *lsn);
        if self.active.is_full(self.memtable_bytes) {
            let next = Arc::new(self.active.successor(self.seed));
            let full = core::mem::replace(&mut self.active, next);
            self.waiting.insert(0, full);
        }
    }
}

/// Opens the log for writing; it has to hold everything from `from` on, and reach `reached`.
pub(crate) fn open_log(
    log: Arc<dyn BlockStore>,
    entropy: &Arc<dyn Entropy>,
    options: &Options,
    owner: Owner,
    (from, reached): (Lsn, Lsn),
    replayed: &mut dyn FnMut(Replayed<'_>),
) -> Result<Wal, Error> {
    let wal_options = nori_wal::Options {
        segment_bytes: options.log_segment_bytes,
        first_segment_bytes: options.log_segment_bytes.min(16 << 20),
        // The log adds a few bytes to each record.
        batch_bytes_max: options.batch_bytes_max + 64,
        owner: Some(owner),
        sync: options.sync,
        compress_min: options.log_compress_min,
        from,
        ..nori_wal::Options::default()
    };
    let check = &mut |end| match end {
        LogEnd::Present { lsn, .. } => check_reached(lsn, reached),
        _ => check_reached(Lsn(0), reached),
    };
    let (wal, _) = Wal::open_checked(log, Arc::clone(entropy), wal_options, replayed, check)?;
    Ok(wal)
}

/// Rejects a store whose own log has writes that are in no table. An opening without that log would
/// reuse their seqnos, and the next replay would then skip some of them and reorder the others.
pub(crate) fn check_flushed(store: &dyn BlockStore, live: &LiveSet) -> Result<(), Error> {
    if !store.list()?.iter().any(|id| id.kind == ObjectKind::Log) {
        return Ok(());
    }
    let mut has_unflushed = false;
    let replayed = Wal::replay(store, nori_wal::OpenMode::Strict, &mut |record| {
        if let Replayed::Record { payload, .. } = record {
            let batch = batch::decode(payload);
            has_unflushed |= batch.is_some_and(|batch| batch.last() > live.flushed_seqno);
        }
    });
    // Unless the manifest needs the log, it is left over, or it is the caller's own.
    let is_needed = live.log_from > Lsn(0);
    match replayed {
        _ if has_unflushed => Err(Error::UnflushedLog),
        Err(nori_wal::Error::Corrupt(_)) if is_needed => Err(Error::UnflushedLog),
        Err(error) if is_needed => Err(error.into()),
        _ => Ok(()),
    }
}

/// Rejects a log that ends before a position that it had reached: its newest segments were removed.
pub(crate) fn check_reached(end: Lsn, reached: Lsn) -> Result<(), nori_wal::Error> {
    if end >= reached {
        return Ok(());
    }
    Err(nori_wal::Error::Corrupt(CorruptRange {
        object: ObjectId::log(0),
        start: 0,
        end: 0,
        lsns: LsnRange {
            start: end,
            end: reached,
        },
        damage: nori_wal::Damage::Missing,
    }))
}
