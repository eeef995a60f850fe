//! An open table of the live set.
//!
//! **Invariant: a table that left the live set is deleted once it has no readers, and not before.**
//! Readers hold a handle. When the last handle on an obsolete table is dropped, its number goes to
//! the list of garbage, which a job empties.

pub(crate) mod quarantine;

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use nori_env::sync::{AtomicBool, Mutex, Ordering, Park};
use nori_env::{BlockObject, BlockStore, IoErrorKind, ObjectId};
use nori_sstable::{BlockCache, Table, TableMeta, ValueKind};
use norikv_types::WallMs;

use self::quarantine::Quarantine;
#[cfg(feature = "mutants")]
use crate::tree::mutants;
use crate::tree::value_file::{self, ValueFileHandle, ValueRef};
use crate::tree::version_edit::LiveTable;
use crate::{Damage, Error};

/// A handle on a live table.
pub(crate) struct TableFile {
    pub(crate) number: u64,
    pub(crate) table: Arc<Table>,
    /// The value files that it points into, sorted by uid.
    pub(crate) refs: Vec<ValueRef>,
    garbage: Arc<Garbage>,
    obsolete: AtomicBool,
    origin: Mutex<Option<Origin>>,
    quarantine: Mutex<Option<Box<Quarantine>>>,
    /// Whether there is a `quarantine`. A purge asks this for each key.
    is_set_aside: AtomicBool,
}

/// The compaction that wrote a table since the store was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Origin {
    /// Later compactions have higher ids.
    pub(crate) id: u64,
    /// It was to drop dead entries and dropped none: a filter keeps what it calls expired, or
    /// operands cannot be merged. Trying again for the same reason would never end.
    pub(crate) was_futile: bool,
}

/// Tables and value files that may be deleted.
#[derive(Debug)]
pub(crate) struct Garbage {
    objects: Mutex<Vec<ObjectId>>,
    /// Wakes the threads that can delete the objects.
    work: Arc<Park>,
}

impl TableFile {
    /// Opens a table that the manifest names.
    ///
    /// # Errors
    /// `Corrupt` when the table is missing or does not match the manifest.
    pub(crate) fn open(
        store: &dyn BlockStore,
        cache: &Arc<BlockCache>,
        garbage: &Arc<Garbage>,
        number: u64,
        meta: &TableMeta,
        refs: Vec<ValueRef>,
    ) -> Result<Arc<Self>, Error> {
        let object = open_object(store, ObjectId::table(number))?;
        let table = Table::open(object, meta, Arc::clone(cache))?;
        Ok(Self::new(garbage, number, table, refs))
    }

    pub(crate) fn new(
        garbage: &Arc<Garbage>,
        number: u64,
        table: Arc<Table>,
        refs: Vec<ValueRef>,
    ) -> Arc<Self> {
        Arc::new(Self {
            number,
            refs,
            table,
            garbage: Arc::clone(garbage),
            obsolete: AtomicBool::new(false),
            origin: Mutex::new(None),
            quarantine: Mutex::new(None),
            is_set_aside: AtomicBool::new(false),
        })
    }

    pub(crate) fn meta(&self) -> &TableMeta {
        self.table.meta()
    }

    /// Its bytes and those of the values that it points to.
    pub(crate) fn bytes(&self) -> u64 {
        let values: u64 = self.refs.iter().map(|value_ref| value_ref.bytes).sum();
        self.meta().size + values
    }

    /// The value file that a value of `kind` is in, if it is in one.
    ///
    /// # Errors
    /// `Corrupt` when the table points into none.
    #[inline]
    pub(crate) fn file_of(
        &self,
        kind: ValueKind,
        stored: &[u8],
    ) -> Result<Option<Arc<ValueFileHandle>>, Error> {
        value_file::file_of(&self.refs, self.number, kind, stored)
    }

    pub(crate) fn origin(&self) -> Option<Origin> {
        *self.origin.lock()
    }

    pub(crate) fn set_origin(&self, origin: Origin) {
        *self.origin.lock() = Some(origin);
    }

    /// Whether `object` is this table, or a value file that it points into.
    pub(crate) fn needs(&self, object: ObjectId) -> bool {
        ObjectId::table(self.number) == object
            || self.refs.iter().any(|it| it.values.id() == object)
    }

    /// Marks the table as no longer live.
    pub(crate) fn retire(&self) {
        self.obsolete.store(true, Ordering::Release);
    }

    pub(crate) fn is_retired(&self) -> bool {
        self.obsolete.load(Ordering::Acquire)
    }

    pub(crate) fn as_live(&self, level: u8, run: u64, written_at: Option<WallMs>) -> LiveTable {
        let refs = self.refs.iter();
        let mut refs: Vec<_> = refs
            .map(|value_ref| (value_ref.values.number, value_ref.bytes))
            .collect();
        refs.sort_unstable();
        LiveTable {
            level,
            run,
            number: self.number,
            meta: self.meta().clone(),
            written_at,
            refs,
        }
    }
}

impl Drop for TableFile {
    fn drop(&mut self) {
        #[cfg(feature = "mutants")]
        if mutants::keeps_obsolete_tables() {
            return;
        }
        if *self.obsolete.get_mut() {
            self.garbage.add(&[ObjectId::table(self.number)]);
        }
    }
}

/// An object that a manifest names.
///
/// # Errors
/// `Corrupt` when it is not there.
pub(crate) fn open_object(
    store: &dyn BlockStore,
    id: ObjectId,
) -> Result<Arc<dyn BlockObject>, Error> {
    store.open(id).map_err(|error| match error.kind {
        IoErrorKind::NotFound => Error::Corrupt {
            object: id,
            offset: 0,
            what: Damage::Missing,
        },
        _ => error.into(),
    })
}

impl fmt::Debug for TableFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TableFile")
            .field("number", &self.number)
            .finish_non_exhaustive()
    }
}

impl Garbage {
    pub(crate) fn new(work: &Arc<Park>) -> Self {
        Self {
            objects: Mutex::default(),
            work: Arc::clone(work),
        }
    }

    pub(crate) fn add(&self, objects: &[ObjectId]) {
        self.objects.lock().extend_from_slice(objects);
        self.work.wake();
    }

    pub(crate) fn len(&self) -> usize {
        self.objects.lock().len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Takes all, in order.
    pub(crate) fn take(&self) -> Vec<ObjectId> {
        let mut taken = core::mem::take(&mut *self.objects.lock());
        taken.sort_unstable();
        taken
    }
}
