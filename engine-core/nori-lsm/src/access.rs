//! Reads and writes of the default keyspace, and access to the other keyspaces.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::RangeBounds;

use bytes::Bytes;
use nori_env::sync::Ordering;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::cursor::Cursor;
use crate::expiry::Expiry;
use crate::iter::Iter;
use crate::keyspace::{self, Keyspace};
use crate::lsm::Lsm;
use crate::snapshot::Snapshot;
use crate::space::Space;
use crate::transaction::Transaction;
use crate::{Error, KeyspaceOptions, Versioned};

impl Lsm {
    const fn space(&self) -> Space<'_> {
        Space::new(self, keyspace::DEFAULT)
    }

    /// Sets `key` to `value`: a batch of one.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn put(&self, key: &[u8], value: &[u8]) -> Result<SeqNo, Error> {
        self.space().put(key, value)
    }

    /// Sets `key` to `value` until `at`; from then on it reads as deleted. A batch of one.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn put_expiring(&self, key: &[u8], value: &[u8], at: WallMs) -> Result<SeqNo, Error> {
        self.space().put_expiring(key, value, at)
    }

    /// Merges `operand` onto the value of `key`, by the keyspace's
    /// [merge operator](crate::MergeOperator): a batch of one. Nothing is read.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn merge(&self, key: &[u8], operand: &[u8]) -> Result<SeqNo, Error> {
        self.space().merge(key, operand)
    }

    /// Removes `key`: a batch of one.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn delete(&self, key: &[u8]) -> Result<SeqNo, Error> {
        self.space().delete(key)
    }

    /// Removes the keys at or behind `start` and before `end`: a batch of one, at the same cost for
    /// any number of keys. An empty range removes nothing.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn delete_range(&self, start: &[u8], end: &[u8]) -> Result<SeqNo, Error> {
        self.space().delete_range(start, end)
    }

    /// Sets `key` to `value`, or removes the key if `value` is `None`, provided that its version is
    /// `expected`: the version that [`get_versioned`](Self::get_versioned) returned, or `None` for
    /// an absent key. Of several threads that expect the same version, one succeeds. Returns the
    /// new version.
    ///
    /// # Errors
    /// `Conflict`: the key has another version, or another write to it is under way; nothing was
    /// written. Otherwise as [`write`](Self::write) and [`get`](Self::get).
    pub fn compare_and_set(
        &self,
        key: &[u8],
        expected: Option<SeqNo>,
        value: Option<&[u8]>,
    ) -> Result<SeqNo, Error> {
        self.space().compare_and_set(key, expected, value)
    }

    /// The value of `key` now.
    ///
    /// # Errors
    /// `Table` when a block that may hold the key cannot be read: whether the key exists is
    /// unknown. `Merge` or `NoMergeOperator` when the key has operands that cannot be merged.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.space().get(key)
    }

    /// The value of `key` now, and its version.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub fn get_versioned(&self, key: &[u8]) -> Result<Option<Versioned>, Error> {
        self.space().get_versioned(key)
    }

    /// The value of `key` in `snapshot`.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub fn get_at(&self, key: &[u8], snapshot: &Snapshot) -> Result<Option<Bytes>, Error> {
        self.space().get_at(key, snapshot)
    }

    /// A snapshot of all keyspaces as they are now.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.engine.snapshot()
    }

    /// The keys of `range` in `snapshot`, in order.
    #[must_use]
    pub fn iter(&self, range: impl RangeBounds<Bytes>, snapshot: &Snapshot) -> Iter {
        self.space().iter(&range, snapshot)
    }

    /// The keys of `snapshot` that begin with `prefix`, in order.
    #[must_use]
    pub fn iter_prefix(&self, prefix: &[u8], snapshot: &Snapshot) -> Iter {
        self.space().iter_prefix(prefix, snapshot)
    }

    /// A cursor over `snapshot`.
    #[must_use]
    pub fn cursor(&self, snapshot: &Snapshot) -> Cursor {
        self.space().cursor(snapshot)
    }

    /// Begins a transaction, which may read and write all keyspaces.
    #[must_use]
    pub fn transaction(&self) -> Transaction {
        Transaction::new(self.clone())
    }

    /// The keyspace `name`; makes it if there is none.
    ///
    /// # Errors
    /// `KeyspaceName` when the name is empty or longer than 255 bytes, `KeyspacesFull` when
    /// 65,534 exist, or a failed write: no keyspace was made. A dropped keyspace counts until its
    /// handles and the snapshots that show it are gone.
    pub fn keyspace(&self, name: &str) -> Result<Keyspace, Error> {
        let lease = self.engine.keyspace(name, None)?;
        Ok(Keyspace::new(self.clone(), lease, name.into()))
    }

    /// As [`keyspace`](Self::keyspace), and gives it `options` until the store is closed, in place
    /// of those in [`Options::keyspaces`](crate::Options::keyspaces). Earlier snapshots keep the
    /// earlier options.
    ///
    /// # Errors
    /// As there.
    pub fn keyspace_with(&self, name: &str, options: KeyspaceOptions) -> Result<Keyspace, Error> {
        let lease = self.engine.keyspace(name, Some(options))?;
        Ok(Keyspace::new(self.clone(), lease, name.into()))
    }

    /// The names of all keyspaces, in the order of their numbers.
    #[must_use]
    pub fn keyspaces(&self) -> Vec<Arc<str>> {
        self.engine.keyspaces()
    }

    /// Removes the keyspace `name` and all that is in it; returns whether it existed. Existing
    /// handles read it as empty and refuse writes. A keyspace made later under the same name is a
    /// new one.
    ///
    /// # Errors
    /// `KeyspaceName` for the default keyspace. After a failed write the keyspace still exists, but
    /// may be empty.
    pub fn drop_keyspace(&self, name: &str) -> Result<bool, Error> {
        self.engine.drop_keyspace(name)
    }

    /// Sets the time by which values expire, with [`Expiry::Stamp`]. A time before the last one
    /// changes nothing.
    ///
    /// # Panics
    /// With [`Expiry::Wall`].
    pub fn advance_expiry(&self, now: WallMs) {
        let engine = &self.engine;
        assert_eq!(
            engine.options.expiry,
            Expiry::Stamp,
            "the time is the host's"
        );
        engine.stamp.fetch_max(now.0, Ordering::AcqRel);
    }
}
