//! A store: a flat set of objects under one lock.
//!
//! **Invariant: two owners never write one store.** Creates and deletes are unordered until
//! [`barrier`](BlockStore::barrier).

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use crate::{BlockObject, Geometry, IoError, ObjectId};

/// A flat set of numbered objects. There is no rename and no truncate.
pub trait BlockStore: Send + Sync + fmt::Debug {
    /// How the store's blocks behave.
    fn geometry(&self) -> Geometry;

    /// The bytes that can still be written; `None` if there is no limit, or it is unknown. Others
    /// may write to the same volume, so this is an estimate.
    fn available_bytes(&self) -> Option<u64> {
        None
    }

    /// Takes the store's exclusive lock for `owner`, until it is unlocked or the store is dropped.
    /// The same owner may acquire it again.
    ///
    /// # Errors
    /// `Fenced` when another owner holds it; nothing changed.
    fn acquire(&self, owner: Owner) -> Result<(), IoError>;

    /// Ends the lock if `owner` holds it. That owner must change nothing afterwards. The default
    /// keeps the lock until the store is dropped.
    fn unlock(&self, _owner: Owner) {}

    /// Every object, sorted.
    ///
    /// # Errors
    /// Any error of the host. The store is unchanged.
    fn list(&self) -> Result<Vec<ObjectId>, IoError>;

    /// A new, empty object. With `reserve`, that many bytes are set aside and readable (zero), so
    /// that appends within them change no metadata.
    ///
    /// # Errors
    /// `Exists`; `NoSpace` (the object is not there then).
    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError>;

    /// Opens an existing object. Appends continue at its length.
    ///
    /// # Errors
    /// `NotFound`.
    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError>;

    /// Renames `old` to `new` and keeps its space. The bytes are stale, and appends start at 0.
    ///
    /// # Errors
    /// `NotFound`, `Exists`, `Unsupported`; the store is unchanged.
    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError>;

    /// Deletes an object. Handles that are already open can still read it.
    ///
    /// # Errors
    /// `NotFound`; the store is unchanged.
    fn delete(&self, id: ObjectId) -> Result<(), IoError>;

    /// Gives the sealed object `from` a second name. A linked object is never recycled.
    ///
    /// # Errors
    /// `NotFound`, `Exists`, `Unsupported`; the store is unchanged.
    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError>;

    /// Orders creates and deletes: those before the call are durable before any after it.
    ///
    /// # Errors
    /// `SyncFailed`: which of them survive a crash is unknown.
    fn barrier(&self) -> Result<(), IoError>;
}

/// The holder of a store: a random number that each process or instance draws.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Owner(pub u64);
