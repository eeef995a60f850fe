//! Reads and writes of the default keyspace, and access to the other keyspaces.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::RangeBounds;
use core::time::Duration;

use bytes::Bytes;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::base::bounds::{self, KeyBounds};
use crate::base::expiry::{self, Expiry};
use crate::base::keys;
use crate::read::cursor::Cursor;
use crate::read::entries::Entries;
use crate::read::iter::Iter;
use crate::read::snapshot::Snapshot;
use crate::store::ingest::Ingestion;
use crate::store::keyspace::Keyspace;
use crate::store::keyspace_methods::keyspace_methods;
use crate::store::keyspace_ref::KeyspaceRef;
use crate::store::lsm::Lsm;
use crate::store::transaction::Transaction;
use crate::{Error, KeyspaceOptions, Versioned};

impl Lsm {
    const fn space(&self) -> KeyspaceRef<'_> {
        KeyspaceRef::default_of(self)
    }

    keyspace_methods!();

    /// Whether [`get`](Self::get) of `key` needs no disk now. An event loop can read such keys
    /// itself and pass the others to a thread. The answer is a hint: a block may be evicted at any
    /// time. It is false for a key with merge operands, and for a value in a value file.
    #[must_use]
    pub fn is_cached(&self, key: &[u8]) -> bool {
        let view = self.engine.current.view();
        keys::with_tree_key(keys::DEFAULT, key, |key| view.is_cached(key))
    }

    /// A snapshot of all keyspaces as they are now.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.engine.current.snapshot()
    }

    /// Begins a transaction, which may read and write all keyspaces.
    #[must_use]
    pub fn transaction(&self) -> Transaction {
        Transaction::new(self.clone())
    }

    /// Returns the keyspace `name`, and creates it if it does not exist.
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
    /// As [`keyspace`](Self::keyspace).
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
            engine.context.options.expiry,
            Expiry::Stamp,
            "advance_expiry requires Expiry::Stamp"
        );
        engine.current.advance_expiry(now);
    }
}
