//! Transactions: reads and writes that take effect as one.
//!
//! **Invariant: a transaction that commits could have run alone, at the moment of its commit.** It
//! reads a snapshot and records what it reads. Its writes lie in a memtable of its own above the
//! snapshot, so that it reads them too. The commit fails if anything that it read has been written
//! since, or has expired.

use alloc::sync::Arc;
use core::fmt;
use core::ops::{Bound, RangeBounds};

use bytes::Bytes;
use nori_sstable::{SeqNo, ValueKind};
use nori_wal::Lsn;
use norikv_types::WallMs;

use crate::Error;
use crate::base::bounds::{self, KeyBounds};
use crate::base::expiry::{self, EarliestExpiry};
use crate::base::keys::{self, DEFAULT};
use crate::memory::batch::Batch;
use crate::memory::memtable::Memtable;
use crate::read::cursor::Cursor;
use crate::read::entries::Entries;
use crate::read::iter::Iter;
use crate::read::pins::Pin;
use crate::read::snapshot::Snapshot;
use crate::read::view::{OWN_SEQNO_MIN, View};
use crate::store::keyspace::Keyspace;
use crate::store::lsm::Lsm;
use crate::store::write_batch::WriteBatch;
use crate::store::writing_methods::writing_methods;
use crate::write::read_set::ReadSet;
use crate::write::reservation::Reservation;

/// An optimistic transaction: it blocks no other thread, and [`commit`](Self::commit) fails with
/// [`Error::Conflict`] when something that it read was written or has expired meanwhile. Then
/// nothing was written; try again with a new transaction. Dropping a transaction discards it.
///
/// Only reads can conflict. Blind writes and operands are therefore always accepted.
pub struct Transaction {
    lsm: Lsm,
    /// The snapshot that it began with.
    base: Snapshot,
    /// The view of `base` with the transaction's own writes.
    pin: Arc<Pin>,
    own: Arc<Memtable>,
    /// The number of its last write.
    last: SeqNo,
    batch: Batch,
    reads: ReadSet,
    /// Shared with the view in `pin`, since iterators read without the transaction.
    earliest_expiry: Arc<EarliestExpiry>,
}

impl Transaction {
    pub(crate) fn new(lsm: Lsm) -> Self {
        let base = lsm.snapshot();
        let own = Arc::new(Memtable::new(u64::MAX, lsm.engine.writer.seed()));
        let earliest_expiry = Arc::new(EarliestExpiry::new());
        let view = View {
            own: Some(Arc::clone(&own)),
            ..base.pin.view().noting_expiry(&earliest_expiry)
        };
        let mut batch = Batch::new();
        batch.bind(lsm.id());
        Self {
            lsm,
            base,
            pin: Pin::new(Arc::new(view)),
            own,
            last: OWN_SEQNO_MIN,
            batch,
            reads: ReadSet::default(),
            earliest_expiry,
        }
    }

    /// The store as it was when the transaction began, without its own writes. Reads there are not
    /// recorded and cannot conflict.
    #[must_use]
    pub const fn snapshot(&self) -> &Snapshot {
        &self.base
    }

    /// The value of `key`, with the transaction's own writes.
    ///
    /// # Errors
    /// As [`Lsm::get`].
    pub fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.read(DEFAULT, key)
    }

    /// As [`get`](Self::get), in a keyspace.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub fn get_in(&mut self, keyspace: &Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.lsm.id().check(keyspace.store())?;
        self.read(keyspace.id(), key)
    }

    /// The keys of `range`, in order, with the transaction's own writes so far. All of the range
    /// counts as read, however far the iterator goes.
    #[must_use]
    pub fn iter(&mut self, range: impl RangeBounds<Bytes>) -> Iter {
        self.read_range(keys::tree_range(DEFAULT, &bounds::of(&range)))
    }

    /// As [`iter`](Self::iter), in a keyspace.
    #[must_use]
    pub fn iter_in(&mut self, keyspace: &Keyspace, range: impl RangeBounds<Bytes>) -> Iter {
        self.read_range(keys::tree_range(keyspace.id(), &bounds::of(&range)))
            .in_store(keyspace.store())
    }

    /// As [`iter`](Self::iter), with keys of any type and as an [`Iterator`].
    #[must_use]
    pub fn range(&mut self, range: impl KeyBounds) -> Entries {
        self.read_range(keys::tree_range(DEFAULT, &range))
            .into_iter()
    }

    /// As [`range`](Self::range), in a keyspace.
    #[must_use]
    pub fn range_in(&mut self, keyspace: &Keyspace, range: impl KeyBounds) -> Entries {
        self.read_range(keys::tree_range(keyspace.id(), &range))
            .in_store(keyspace.store())
            .into_iter()
    }

    /// The first key of `range` and its value. Only the keys up to it count as read, so writes
    /// after it do not conflict.
    ///
    /// # Errors
    /// As [`Iter::next`].
    pub fn first(&mut self, range: impl KeyBounds) -> Result<Option<(Bytes, Bytes)>, Error> {
        self.read_first(DEFAULT, &range)
    }

    /// As [`first`](Self::first), in a keyspace.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub fn first_in(
        &mut self,
        keyspace: &Keyspace,
        range: impl KeyBounds,
    ) -> Result<Option<(Bytes, Bytes)>, Error> {
        self.lsm.id().check(keyspace.store())?;
        self.read_first(keyspace.id(), &range)
    }

    /// A cursor over `range` with the transaction's own writes so far. All of the range counts as
    /// read.
    #[must_use]
    pub fn cursor(&mut self, range: impl RangeBounds<Bytes>) -> Cursor {
        let range = keys::tree_range(DEFAULT, &bounds::of(&range));
        self.reads.add_range(range.0.clone(), range.1.clone());
        Cursor::new(&self.now(), range)
    }

    writing_methods!();

    /// The error that the commit will return, once the writes exceed a limit; see
    /// [`WriteBatch::refusal`](crate::WriteBatch::refusal).
    #[must_use]
    pub const fn refusal(&self) -> Option<&Error> {
        self.batch.refusal()
    }

    /// Writes everything at once, if nothing that was read has changed; returns the number of the
    /// last write.
    ///
    /// # Errors
    /// `Conflict`: nothing was written; begin again. Otherwise as [`Lsm::write`].
    pub fn commit(self) -> Result<SeqNo, Error> {
        self.commit_with(None)
    }

    pub(super) const fn reads(&self) -> &ReadSet {
        &self.reads
    }

    /// When the first of the values that it has read expires.
    pub(super) fn expires_at(&self) -> Option<WallMs> {
        self.earliest_expiry.get()
    }

    pub(super) fn commit_with(
        mut self,
        reservation: Option<&Reservation<'_>>,
    ) -> Result<SeqNo, Error> {
        self.reads.expires_at = self.expires_at();
        if self.reads.is_empty() && reservation.is_none() {
            self.lsm.write(WriteBatch(self.batch))
        } else {
            self.lsm
                .write_if(self.batch, &self.base, self.reads, reservation)
        }
    }

    fn bind(&mut self, keyspace: &Keyspace) -> &mut Self {
        self.batch.bind(keyspace.store());
        self
    }

    fn hold(&mut self, keyspace: &Keyspace) -> &mut Self {
        self.batch.hold(keyspace.lease());
        self
    }

    fn add_version(
        &mut self,
        keyspace: u16,
        kind: ValueKind,
        key: &[u8],
        value: &[&[u8]],
    ) -> &mut Self {
        let mut one = Batch::new();
        one.add_version(keyspace, kind, key, value);
        self.add(one)
    }

    fn add_range_tombstone(
        &mut self,
        keyspace: u16,
        bounds: (Bound<&[u8]>, Bound<&[u8]>),
    ) -> &mut Self {
        let mut one = Batch::new();
        one.add_range_tombstone(keyspace, bounds);
        self.add(one)
    }

    fn add(&mut self, one: Batch) -> &mut Self {
        if self.refusal().is_some() {
            return self;
        }
        self.batch.append(&one);
        if !one.is_empty() {
            self.last = SeqNo(self.last.0 + 1);
            self.own.add(&one.seal(self.last), Lsn(0));
        }
        self
    }

    fn read(&mut self, keyspace: u16, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let key = keys::tree_key(keyspace, key);
        if !self.has_set(&key) {
            self.reads.add_key(key.clone());
        }
        Ok(self.now().get(&key)?.map(|found| found.value))
    }

    /// Whether the value of `key` depends on the transaction's own writes alone.
    fn has_set(&self, key: &[u8]) -> bool {
        let covering = self.own.ranges().covering(key, SeqNo::MAX);
        let mut at = SeqNo::MAX;
        while let Some(found) = self.own.get(key, at) {
            let is_covered = covering.is_some_and(|covering| found.seqno < covering);
            if is_covered || found.kind != ValueKind::Merge {
                return true;
            }
            at = SeqNo(found.seqno.0 - 1);
        }
        covering.is_some()
    }

    fn read_first(
        &mut self,
        keyspace: u16,
        range: &impl KeyBounds,
    ) -> Result<Option<(Bytes, Bytes)>, Error> {
        let (start, mut end) = keys::tree_range(keyspace, range);
        let first = Iter::new(&self.now(), (start.clone(), end.clone())).next()?;
        if let Some((key, _)) = &first {
            end = keys::successor(&keys::tree_key(keyspace, key));
        }
        self.reads.add_range(start, end);
        Ok(first)
    }

    fn read_range(&mut self, range: (Bytes, Bytes)) -> Iter {
        self.reads.add_range(range.0.clone(), range.1.clone());
        Iter::new(&self.now(), range)
    }

    /// The store as the transaction sees it now.
    fn now(&self) -> Snapshot {
        Snapshot {
            pin: Arc::clone(&self.pin),
            own: self.last,
            ..self.base
        }
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("base", &self.base.seqno)
            .field("writes", &self.batch.len())
            .finish_non_exhaustive()
    }
}
