//! Snapshots: point-in-time views of the store.

use alloc::sync::Arc;

use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::base::keys;
use crate::base::store_id::StoreId;
use crate::read::pins::Pin;
use crate::read::resolve::Resolved;
use crate::read::view::View;
use crate::{Error, Versioned};

/// A point-in-time view of all keyspaces in a store.
///
/// A value that had not expired when the snapshot was taken never expires in the snapshot.
///
/// A snapshot pins its tables, so their disk space is not freed until it is dropped. All snapshots
/// together keep at most about two flushed memtables in memory. Older ones are spilled to disk.
///
/// Using a snapshot with another store fails with [`Error::WrongStore`].
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub(crate) store: StoreId,
    pub(crate) pin: Arc<Pin>,
    pub(crate) seqno: SeqNo,
    /// The last of a transaction's own writes that it shows.
    pub(crate) own: SeqNo,
    pub(crate) now: WallMs,
}

impl Snapshot {
    /// The view in which to read the keyspace of `key`, a key of the tree.
    pub(crate) fn view_of(&self, key: &[u8]) -> Arc<View> {
        let view = self.pin.view();
        #[cfg(feature = "mutants")]
        if super::mutants::salvages_all_keyspaces() {
            return view;
        }
        match &view.salvaged {
            Some((keyspace, original)) if *keyspace != keys::id_of(key) => Arc::clone(original),
            _ => view,
        }
    }

    /// The value of `key`, a key of the tree.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Versioned>, Error> {
        self.view_of(key).get(key, self.seqno, || self.now)
    }

    /// The version of `key`, a key of the tree, if the key exists.
    pub(crate) fn version(&self, key: &[u8]) -> Result<Option<SeqNo>, Error> {
        Ok(self.find(key)?.map(|found| found.version))
    }

    /// Looks up `key`, a key of the tree, without reading a value that is in a file.
    pub(crate) fn find(&self, key: &[u8]) -> Result<Option<Resolved>, Error> {
        self.view_of(key)
            .find(key, self.seqno, self.own, || self.now)
    }

    /// Returns the size of the tables that the snapshot keeps on disk although the store no longer needs
    /// them, with the values that they point to. Other snapshots may keep the same tables.
    #[must_use]
    pub fn retained_bytes(&self) -> u64 {
        let view = self.pin.view();
        let tables = view.levels.all_tables().map(|(_, table)| table);
        tables
            .filter(|table| table.is_retired())
            .map(|table| table.bytes())
            .sum()
    }

    /// Returns the sequence number of the last write that is visible in the snapshot.
    #[must_use]
    pub const fn seqno(&self) -> SeqNo {
        self.seqno
    }
}
