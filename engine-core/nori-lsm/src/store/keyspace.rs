//! The public handle of a keyspace: a separate group of keys in a store.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeBounds;
use core::time::Duration;

use bytes::Bytes;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::base::bounds::{self, KeyBounds};
use crate::base::expiry;
use crate::base::store_id::StoreId;
use crate::memory::batch::Lease;
use crate::read::cursor::Cursor;
use crate::read::entries::Entries;
use crate::read::iter::Iter;
use crate::read::snapshot::Snapshot;
use crate::store::ingest::Ingestion;
use crate::store::keyspace_methods::keyspace_methods;
use crate::store::keyspace_ref::KeyspaceRef;
use crate::store::lsm::Lsm;
use crate::{Error, Salvage, Versioned};

/// A handle to a keyspace, which is a named, separate set of keys within a store.
///
/// Get one from [`Lsm::keyspace`]. Clones are handles to the same keyspace, and every handle can be
/// used from any thread. After [`Lsm::drop_keyspace`], the keyspace reads as empty and rejects
/// writes. Using the handle with another store fails with [`Error::WrongStore`].
#[derive(Clone)]
pub struct Keyspace {
    lsm: Lsm,
    id: u16,
    lease: Lease,
    name: Arc<str>,
}

impl Keyspace {
    pub(crate) fn new(lsm: Lsm, lease: Lease, name: Arc<str>) -> Self {
        let id = *lease;
        Self {
            lsm,
            id,
            lease,
            name,
        }
    }

    pub(crate) const fn lease(&self) -> &Lease {
        &self.lease
    }

    pub(crate) fn store(&self) -> StoreId {
        self.lsm.id()
    }

    /// Returns the name of the keyspace.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the ID of the keyspace. The store does not reuse the ID while this handle exists.
    #[must_use]
    pub const fn id(&self) -> u16 {
        self.id
    }

    /// Like [`Lsm::salvage`], but for this keyspace.
    #[must_use]
    pub fn salvage(&self, snapshot: &Snapshot) -> Option<Salvage> {
        self.lsm.salvage_keyspace(self.id, snapshot)
    }

    const fn space(&self) -> KeyspaceRef<'_> {
        KeyspaceRef {
            lsm: &self.lsm,
            id: self.id,
            lease: Some(&self.lease),
        }
    }

    keyspace_methods!();
}

impl fmt::Debug for Keyspace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keyspace")
            .field("name", &self.name)
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
