//! A block store while one owner holds its lock.
//!
//! **Invariant: the lock ends only after the last change has returned.** Jobs, ingestions and the
//! log may outlive [`Lsm::close`](crate::Lsm::close). They all write through this wrapper, which
//! rejects them from then on. To the next owner, that looks like a process exit.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::RwLock;
use nori_env::{
    Advice, BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner,
    ReadRequest,
};

/// A locked store. The lock ends at [`close_all`](Self::close_all), or once all clones and their
/// objects are dropped.
#[derive(Debug, Clone)]
pub(super) struct LockedStore(Arc<Lock>);

/// Who took the lock of a store, and so has to end it.
#[derive(Debug, Clone, Copy)]
pub(super) enum Holder {
    Engine(Owner),
    Host(Owner),
}

#[derive(Debug)]
struct Lock {
    store: Arc<dyn BlockStore>,
    /// `None` once closed. Each change holds the read lock.
    holder: RwLock<Option<Holder>>,
}

#[derive(Debug)]
struct LockedObject {
    object: Arc<dyn BlockObject>,
    lock: Arc<Lock>,
}

impl LockedStore {
    /// # Errors
    /// `Fenced` when another owner holds the lock.
    pub(super) fn new(store: Arc<dyn BlockStore>, holder: Holder) -> Result<Self, IoError> {
        let (Holder::Engine(owner) | Holder::Host(owner)) = holder;
        store.acquire(owner)?;
        let holder = RwLock::new(Some(holder));
        Ok(Self(Arc::new(Lock { store, holder })))
    }

    /// Waits for changes in progress, rejects later ones, and releases the locks. Reads still work.
    pub(super) fn close_all(stores: &[Self]) {
        // Two of them may wrap one store, so stop all changes before any lock ends.
        let mut holders: Vec<_> = stores.iter().map(|store| store.0.holder.write()).collect();
        for (store, holder) in stores.iter().zip(&mut holders) {
            store.0.unlock(holder.take());
        }
    }

    fn wrap(&self, object: Arc<dyn BlockObject>) -> Arc<dyn BlockObject> {
        let lock = Arc::clone(&self.0);
        Arc::new(LockedObject { object, lock })
    }
}

impl Lock {
    fn change<T>(
        &self,
        op: IoOp,
        change: impl FnOnce(&dyn BlockStore) -> Result<T, IoError>,
    ) -> Result<T, IoError> {
        let holder = self.holder.read();
        match *holder {
            Some(_) => change(&*self.store),
            None => Err(IoError::store(IoErrorKind::Closed, op)),
        }
    }

    fn unlock(&self, holder: Option<Holder>) {
        if let Some(Holder::Engine(owner)) = holder {
            self.store.unlock(owner);
        }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        self.unlock(self.holder.write().take());
    }
}

impl BlockStore for LockedStore {
    fn geometry(&self) -> Geometry {
        self.0.store.geometry()
    }

    fn available_bytes(&self) -> Option<u64> {
        self.0.store.available_bytes()
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        self.0.change(IoOp::Acquire, |store| store.acquire(owner))
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        self.0.store.list()
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let object = self
            .0
            .change(IoOp::Create, |store| store.create(id, reserve))?;
        Ok(self.wrap(object))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        Ok(self.wrap(self.0.store.open(id)?))
    }

    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let object = self
            .0
            .change(IoOp::Recycle, |store| store.recycle(old, new))?;
        Ok(self.wrap(object))
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        self.0.change(IoOp::Delete, |store| store.delete(id))
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        self.0.change(IoOp::Link, |store| store.link(from, to))
    }

    fn barrier(&self) -> Result<(), IoError> {
        self.0.change(IoOp::Barrier, |store| store.barrier())
    }
}

impl BlockObject for LockedObject {
    fn id(&self) -> ObjectId {
        self.object.id()
    }

    fn len(&self) -> Result<u64, IoError> {
        self.object.len()
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        self.lock
            .change(IoOp::Append, |_| self.object.append(at, bufs))
    }

    fn sync(&self) -> Result<(), IoError> {
        self.lock.change(IoOp::Sync, |_| self.object.sync())
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        self.object.read_at(offset, dst)
    }

    fn read_many(&self, requests: &mut [ReadRequest]) -> Result<(), IoError> {
        self.object.read_many(requests)
    }

    fn advise(&self, advice: Advice) {
        self.object.advise(advice);
    }
}
