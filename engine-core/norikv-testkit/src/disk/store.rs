//! The `BlockStore` implementation of the simulated disk.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::Mutex;
use nori_env::{BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner};

use super::SimDisk;
use super::inode::{Inode, InodeRef};

impl BlockStore for SimDisk {
    fn geometry(&self) -> Geometry {
        Geometry {
            unit: self.options.unit,
            psow: self.options.psow,
            recycle: self.options.recycle,
            capacity: self.state.lock().capacity,
        }
    }

    fn available_bytes(&self) -> Option<u64> {
        let state = self.state.lock();
        Some(state.capacity?.saturating_sub(state.used))
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        let mut state = self.state.lock();
        state.enter(IoOp::Acquire, None, 0)?;
        match state.owner {
            Some(holder) if holder != owner => {
                Err(IoError::store(IoErrorKind::Fenced, IoOp::Acquire))
            }
            _ => {
                state.owner = Some(owner);
                Ok(())
            }
        }
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        let mut state = self.state.lock();
        state.enter(IoOp::List, None, 0)?;
        Ok(state.names.iter().map(|(id, _)| id).collect())
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let mut state = self.state.lock();
        let fate = state.enter(IoOp::Create, Some(id), 0)?;
        if state.names.live(id).is_some() {
            return Err(id.error(IoErrorKind::Exists, IoOp::Create, 0));
        }
        let size = reserve.unwrap_or(0);
        if !state.fits(size) {
            return Err(id.error(IoErrorKind::NoSpace, IoOp::Create, 0));
        }
        state.used += size;
        let inode: InodeRef = Arc::new(Mutex::new(Inode::new(reserve)));
        state.names.add(id, Arc::clone(&inode));
        let object = Arc::new(self.handle(&state, id, inode, 0));
        fate.finish(object as Arc<dyn BlockObject>, IoOp::Create, Some(id), 0)
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let mut state = self.state.lock();
        state.enter(IoOp::Open, Some(id), 0)?;
        let inode = state
            .names
            .live(id)
            .ok_or_else(|| id.error(IoErrorKind::NotFound, IoOp::Open, 0))?;
        let floor = inode.lock().extent;
        Ok(Arc::new(self.handle(&state, id, inode, floor)))
    }

    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let mut state = self.state.lock();
        let fate = state.enter(IoOp::Recycle, Some(old), 0)?;
        if !self.options.recycle {
            return Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0));
        }
        if state.names.live(new).is_some() {
            return Err(new.error(IoErrorKind::Exists, IoOp::Recycle, 0));
        }
        let inode = state
            .names
            .live(old)
            .ok_or_else(|| old.error(IoErrorKind::NotFound, IoOp::Recycle, 0))?;
        if inode.lock().links > 1 {
            return Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0));
        }
        inode.lock().begin_life();
        state.names.rename(old, new, Arc::clone(&inode));
        let object = Arc::new(self.handle(&state, new, inode, 0));
        fate.finish(object as Arc<dyn BlockObject>, IoOp::Recycle, Some(new), 0)
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        let mut state = self.state.lock();
        let fate = state.enter(IoOp::Delete, Some(id), 0)?;
        let inode = state
            .names
            .remove(id)
            .ok_or_else(|| id.error(IoErrorKind::NotFound, IoOp::Delete, 0))?;
        let inode = inode.lock();
        if inode.links == 0 {
            state.used -= inode.extent;
        }
        fate.finish((), IoOp::Delete, Some(id), 0)
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        let mut state = self.state.lock();
        let fate = state.enter(IoOp::Link, Some(from), 0)?;
        if state.names.live(to).is_some() {
            return Err(to.error(IoErrorKind::Exists, IoOp::Link, 0));
        }
        let inode = state
            .names
            .live(from)
            .ok_or_else(|| from.error(IoErrorKind::NotFound, IoOp::Link, 0))?;
        state.names.add(to, inode);
        fate.finish((), IoOp::Link, Some(to), 0)
    }

    fn barrier(&self) -> Result<(), IoError> {
        let mut state = self.state.lock();
        let fate = state.enter(IoOp::Barrier, None, 0)?;
        state.names.barrier();
        fate.finish((), IoOp::Barrier, None, 0)
    }
}
