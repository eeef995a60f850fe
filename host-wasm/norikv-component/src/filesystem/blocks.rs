//! The store on a [`Device`]: an `ExtentStore` whose log grows in steps.
//!
//! **Invariant: zeros are written only after the end of an object.** So they never overwrite
//! appended data.
//!
//! The zeros preallocate space for the log. A sync that also stores a new length flushes the device
//! twice, but a sync after an append into the zeros flushes it only once. Reserving a whole segment
//! instead would write 8 MiB each time the store is opened.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{
    BlockObject, BlockStore, ExtentStore, Geometry, IoError, ObjectId, ObjectKind, Owner,
};

use super::file::zeros_after;

/// The objects of a device.
#[derive(Debug)]
pub(crate) struct Blocks(Arc<ExtentStore>);

/// A segment of the log that this instance created.
#[derive(Debug)]
struct Segment {
    store: Arc<ExtentStore>,
    object: Arc<dyn BlockObject>,
}

impl Blocks {
    pub(crate) fn new(store: ExtentStore) -> Self {
        Self(Arc::new(store))
    }
}

impl BlockStore for Blocks {
    fn geometry(&self) -> Geometry {
        self.0.geometry()
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        self.0.acquire(owner)
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        self.0.list()
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let object = self.0.create(id, reserve)?;
        if id.kind != ObjectKind::Log || reserve.is_some() {
            return Ok(object);
        }
        let store = Arc::clone(&self.0);
        Ok(Arc::new(Segment { store, object }))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        self.0.open(id)
    }

    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        self.0.recycle(old, new)
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        self.0.delete(id)
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        self.0.link(from, to)
    }

    fn barrier(&self) -> Result<(), IoError> {
        self.0.barrier()
    }
}

impl BlockObject for Segment {
    fn id(&self) -> ObjectId {
        self.object.id()
    }

    fn len(&self) -> Result<u64, IoError> {
        self.object.len()
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        let len_before = self.object.len()?;
        self.object.append(at, bufs)?;
        let end = self.object.len()?;
        // A segment that is written by a single append needs no zeros.
        if end > len_before && at > 0 {
            // Append the zeros through a second handle, so that the first handle's next append
            // overwrites them. If this fails, syncs only take longer.
            let second = self.store.open(self.id());
            let zeros = alloc::vec![0; zeros_after(end)];
            let _slower = second.and_then(|second| second.append(end, &[&zeros]));
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), IoError> {
        self.object.sync()
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        self.object.read_at(offset, dst)
    }
}
