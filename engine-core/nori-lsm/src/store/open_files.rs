//! Opens the tables and value files that a manifest names.
//!
//! **Invariant: an opening for repair hides no loss.** A corrupt or missing file stays in the live
//! set, and reads that need its lost bytes fail.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockObject, BlockStore, IoError, IoErrorKind, IoOp, ObjectId};
use nori_sstable::{BlockCache, Table, ValueFile};

use crate::tree::levels::Levels;
use crate::tree::table_file::{Garbage, TableFile, open_object};
use crate::tree::value_file::{self, ValueFileHandle};
use crate::tree::version_edit::LiveSet;
use crate::{Damage, Error};

/// What an opening does about a table or value file that is missing, or whose footer, index or
/// filter is corrupt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CorruptFiles {
    Fail,
    SetAside,
}

/// Returns the levels of `live`, and the errors for which tables must be set aside.
pub(super) fn open_levels(
    store: &dyn BlockStore,
    cache: &Arc<BlockCache>,
    garbage: &Arc<Garbage>,
    live: &LiveSet,
    corrupt_files: CorruptFiles,
) -> Result<(Levels, Vec<Error>), Error> {
    let mut opener = Opener {
        store,
        corrupt_files,
        corruption: Vec::new(),
    };
    let files = value_file::open_all(live, |number, meta| {
        let object = opener.object(ObjectId::values(number))?;
        let file = match ValueFile::open(Arc::clone(&object), meta, Arc::clone(cache)) {
            Ok(file) => file,
            Err(error) => {
                opener.tolerate(error.into())?;
                ValueFile::unverified(object, meta, Arc::clone(cache))
            }
        };
        Ok(ValueFileHandle::new(garbage, number, file))
    })?;
    let levels = Levels::open(live, |live| {
        let object = opener.object(ObjectId::table(live.number))?;
        let table = match Table::open(Arc::clone(&object), &live.meta, Arc::clone(cache)) {
            Ok(table) => table,
            Err(error) => {
                opener.tolerate(error.clone().into())?;
                Table::unreadable(object, &live.meta, Arc::clone(cache), error)
            }
        };
        let refs = value_file::refs_of(&live.refs, &files);
        Ok(TableFile::new(garbage, live.number, table, refs))
    })?;
    Ok((levels, opener.corruption))
}

struct Opener<'a> {
    store: &'a dyn BlockStore,
    corrupt_files: CorruptFiles,
    corruption: Vec<Error>,
}

impl Opener<'_> {
    fn object(&mut self, id: ObjectId) -> Result<Arc<dyn BlockObject>, Error> {
        match open_object(self.store, id) {
            Err(
                error @ Error::Corrupt {
                    what: Damage::Missing,
                    ..
                },
            ) => {
                #[cfg(feature = "mutants")]
                if super::mutants::needs_every_file() {
                    return Err(error);
                }
                self.tolerate(error)?;
                Ok(Arc::new(MissingObject(id)))
            }
            opened => opened,
        }
    }

    /// Records `error` if the opening may continue after it, and otherwise returns it.
    fn tolerate(&mut self, error: Error) -> Result<(), Error> {
        // A file of a newer format is not corrupt, and must not be replaced.
        let is_newer = matches!(error, Error::Table(nori_sstable::Error::Unsupported { .. }));
        if self.corrupt_files == CorruptFiles::Fail || is_newer || error.damaged_object().is_none()
        {
            return Err(error);
        }
        self.corruption.push(error);
        Ok(())
    }
}

/// Stands in for a missing file, and reads like one that was truncated to nothing.
#[derive(Debug)]
struct MissingObject(ObjectId);

impl BlockObject for MissingObject {
    fn id(&self) -> ObjectId {
        self.0
    }

    fn len(&self) -> Result<u64, IoError> {
        Ok(0)
    }

    fn append(&self, at: u64, _: &[&[u8]]) -> Result<(), IoError> {
        Err(IoError::object(
            IoErrorKind::NotFound,
            IoOp::Append,
            self.0,
            at,
        ))
    }

    fn sync(&self) -> Result<(), IoError> {
        Err(IoError::object(
            IoErrorKind::NotFound,
            IoOp::Sync,
            self.0,
            0,
        ))
    }

    fn read_at(&self, offset: u64, _: &mut [u8]) -> Result<(), IoError> {
        Err(IoError::object(
            IoErrorKind::ShortRead,
            IoOp::Read,
            self.0,
            offset,
        ))
    }
}
