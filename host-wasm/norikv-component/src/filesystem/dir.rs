//! A store in a directory: one file per object.

use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::file::FileObject;
use nori_env::sync::Mutex;
use nori_env::{BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner};

use super::claim::Claim;
use super::file::{READ_WRITE, kind_of};
use super::object::ObjectFile;
use crate::bindings::wasi::filesystem::types::{Descriptor, OpenFlags, PathFlags};

/// The objects of a directory.
#[derive(Debug)]
pub(crate) struct Dir {
    claim: Arc<Claim>,
    /// The owner within this instance. The claim excludes other instances.
    owner: Mutex<Option<Owner>>,
}

impl Dir {
    pub(crate) fn new(claim: Claim) -> Self {
        Self {
            claim: Arc::new(claim),
            owner: Mutex::new(None),
        }
    }

    fn file(&self, id: ObjectId, how: OpenFlags, op: IoOp) -> Result<Descriptor, IoError> {
        let root = &self.claim.root;
        let opened = root.open_at(PathFlags::empty(), &id.to_string(), how, READ_WRITE);
        opened.map_err(|error| id.error(kind_of(error), op, 0))
    }
}

impl BlockStore for Dir {
    fn geometry(&self) -> Geometry {
        Geometry {
            unit: 4096,
            psow: true,
            // An instance that has lost ownership of the directory may still write to a file that
            // it has open. So no file is reused for another object.
            recycle: false,
            capacity: None,
        }
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        if *self.owner.lock().get_or_insert(owner) == owner {
            Ok(())
        } else {
            Err(IoError::store(IoErrorKind::Fenced, IoOp::Acquire))
        }
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        let failed = |error| IoError::store(kind_of(error), IoOp::List);
        let entries = self.claim.root.read_directory().map_err(failed)?;
        let mut ids = Vec::new();
        while let Some(entry) = entries.read_directory_entry().map_err(failed)? {
            ids.extend(ObjectId::parse(&entry.name));
        }
        ids.sort_unstable();
        Ok(ids)
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let failed = |kind| id.error(kind, IoOp::Create, 0);
        self.claim.change_names().map_err(failed)?;
        let how = OpenFlags::CREATE | OpenFlags::EXCLUSIVE;
        let file = self.file(id, how, IoOp::Create)?;
        if let Some(bytes) = reserve
            && let Err(error) = file.set_size(bytes)
        {
            let _unlinked = self.claim.root.unlink_file_at(&id.to_string());
            return Err(failed(kind_of(error)));
        }
        let claim = Arc::clone(&self.claim);
        let file = ObjectFile { claim, file };
        Ok(Arc::new(FileObject::new(id, file, 0, reserve.unwrap_or(0))))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let file = self.file(id, OpenFlags::empty(), IoOp::Open)?;
        let stat = file.stat();
        let end = stat.map_err(|error| id.error(kind_of(error), IoOp::Open, 0))?;
        let claim = Arc::clone(&self.claim);
        let file = ObjectFile { claim, file };
        Ok(Arc::new(FileObject::new(id, file, end.size, 0)))
    }

    fn recycle(&self, old: ObjectId, _new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0))
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        let failed = |kind| id.error(kind, IoOp::Delete, 0);
        self.claim.change_names().map_err(failed)?;
        let unlinked = self.claim.root.unlink_file_at(&id.to_string());
        unlinked.map_err(|error| failed(kind_of(error)))
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        let changing = self.claim.change_names();
        changing.map_err(|kind| from.error(kind, IoOp::Link, 0))?;
        let (root, names) = (&self.claim.root, (from.to_string(), to.to_string()));
        let linked = root.link_at(PathFlags::empty(), &names.0, root, &names.1);
        linked.map_err(|error| match kind_of(error) {
            IoErrorKind::Exists => to.error(IoErrorKind::Exists, IoOp::Link, 0),
            kind => from.error(kind, IoOp::Link, 0),
        })
    }

    fn barrier(&self) -> Result<(), IoError> {
        let synced = self.claim.sync_names();
        let synced = synced.map_err(|_why| IoErrorKind::SyncFailed);
        let synced = synced.and_then(|()| self.claim.check());
        synced.map_err(|kind| IoError::store(kind, IoOp::Barrier))
    }
}
