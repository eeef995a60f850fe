//! A store in a directory: one file for each object.
//!
//! **Invariant: a file whose object was synced is found under its name after any crash.** The first
//! `sync` of an object also syncs the directory.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use super::dir_claim::DirClaim;
use super::dir_contents::DirContents;
use super::dir_lock::{DirLock, Presence};
use super::dir_object::DirObject;
use super::open_files::{OpenFiles, SHARED, Slot};
use super::{attach_os_error, kind_of, object_error, os, store_error};
use crate::sync::{AtomicBool, Mutex, Ordering, RwLock};
use crate::{BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner};

/// A store in a directory. It locks the directory and the file `lock` in it, so the lock is released
/// when the process ends, even by a crash.
///
/// If the directory of a locked store is removed, moved or replaced, syncs and changes of names fail
/// with [`IoErrorKind::Gone`]. So the store acknowledges nothing that is lost, and never touches the
/// files of a successor. The same holds once a sync finds its own file removed or replaced.
///
/// # Sharing the directory with a WebAssembly component
/// A component cannot lock files, so it claims a directory through the file `owner`. Locking the
/// store takes the directory over from a component, whose writes fail from then on. A component
/// that starts later takes it back, and this store fails with [`IoErrorKind::Gone`]. The newer
/// writer finds every write that the older one has acknowledged.
///
/// If `owner` did not exist when the store was locked, that holds only for synced writes.
///
/// # Open files
/// All locked stores of a process share one bound on open files: a quarter of the process's limit
/// (`ulimit -n`). They close idle files and open them again on demand. These files stay open even
/// beyond the bound: those with unsynced writes, logs and manifests that were appended to, and
/// objects that were deleted or recycled while a handle is alive.
///
/// A store without the lock does not learn of a writer's deletes. So it keeps all its files open,
/// unless the process runs out of descriptors or [`with_open_files_max`](Self::with_open_files_max)
/// sets a bound. If a writer then deletes a closed file, reading it fails with `NotFound`.
#[derive(Debug)]
pub struct DirStore {
    dir: Arc<Dir>,
}

/// The directory. Its objects keep it alive, and so keep the lock.
#[derive(Debug)]
pub(super) struct Dir {
    path: PathBuf,
    /// `path` made absolute, because files may be reopened after the working directory has changed.
    absolute: PathBuf,
    /// Open for syncing.
    entries: File,
    geometry: Geometry,
    holder: Mutex<Option<LockHolder>>,
    /// A component had used the directory when it was locked.
    is_shared: AtomicBool,
    /// Nothing may be changed.
    read_only: bool,
    /// The store's own bound on open files.
    files: Arc<OpenFiles>,
    /// The user has set that bound.
    is_bounded: AtomicBool,
    /// The live handles of the objects that have a name, by object and serial number.
    handles: Mutex<BTreeMap<(ObjectId, u64), Handle>>,
    /// Opening an object takes the read lock and removing a name takes the write lock, so a removal
    /// sees every handle.
    names: RwLock<()>,
}

/// The file of an object's handle, and the bound that it counts towards.
pub(super) type Handle = (Arc<OpenFiles>, Arc<Slot>);

#[derive(Debug)]
struct LockHolder {
    owner: Owner,
    lock: DirLock,
    claim: DirClaim,
    is_gone: bool,
}

impl DirStore {
    /// The store in the directory `path`, which is created if it is missing. Units of 4,096 bytes,
    /// power-safe overwrite, recycling.
    ///
    /// On Unix, a new or empty directory is closed to other users (mode 700), unless it belongs to
    /// another user or is sticky. A directory with data keeps its mode.
    ///
    /// # Errors
    /// `Other` and the like when the directory cannot be made, opened or synced.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, IoError> {
        Self::open_with(path, GEOMETRY)
    }

    /// As [`open`](Self::open), but starts no store among the files of another program, since the
    /// path is then probably wrong. Hidden files, `lost+found` and a store's own files are allowed.
    ///
    /// # Errors
    /// `ForeignFiles` if the directory has other files and no object. Otherwise as `open`.
    pub fn open_dedicated(path: impl AsRef<Path>) -> Result<Self, IoError> {
        let store = Self::open(path)?;
        match DirContents::of(store.path()).map_err(|error| store_error(&error, IoOp::Open))? {
            DirContents::Nothing | DirContents::Objects => Ok(store),
            DirContents::ForeignFiles => Err(IoError::store(IoErrorKind::ForeignFiles, IoOp::Open)),
        }
    }

    /// The store in the directory `path`, only to be read: nothing is created, and every operation
    /// that would change something fails with `Unsupported`. Works where the directory cannot be
    /// written, and while another process holds the lock.
    ///
    /// # Errors
    /// `NotFound` when there is no such directory; `Other` and the like when it cannot be opened.
    pub fn open_read_only(path: impl AsRef<Path>) -> Result<Self, IoError> {
        let path = path.as_ref();
        let entries = (os::open_dir(path, false).and_then(|file| {
            if file.metadata()?.is_dir() {
                Ok(file)
            } else {
                Err(io::ErrorKind::NotADirectory.into())
            }
        }))
        .map_err(|error| store_error(&error, IoOp::Open))?;
        Self::new(path, entries, GEOMETRY, true)
    }

    /// As [`open`](Self::open), on a device that behaves as `geometry` says. Its `capacity` only
    /// informs the engine; the file system sets the real limit.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn open_with(path: impl AsRef<Path>, geometry: Geometry) -> Result<Self, IoError> {
        let path = path.as_ref();
        let entries = open_durably(path).map_err(|error| store_error(&error, IoOp::Open))?;
        if DirContents::of(path).is_ok_and(|contents| contents == DirContents::Nothing) {
            os::make_private(&entries);
        }
        Self::new(path, entries, geometry, false)
    }

    fn new(
        path: &Path,
        entries: File,
        geometry: Geometry,
        read_only: bool,
    ) -> Result<Self, IoError> {
        let absolute = std::path::absolute(path);
        Ok(Self {
            dir: Arc::new(Dir {
                path: path.to_path_buf(),
                absolute: absolute.map_err(|error| store_error(&error, IoOp::Open))?,
                entries,
                geometry,
                holder: Mutex::new(None),
                is_shared: AtomicBool::new(false),
                read_only,
                files: OpenFiles::new(usize::MAX),
                is_bounded: AtomicBool::new(false),
                handles: Mutex::default(),
                names: RwLock::new(()),
            }),
        })
    }

    /// Keeps at most `max` files of objects open (0 counts as 1), instead of sharing the process's
    /// bound. It applies to objects that are opened from now on. [Some files](Self#open-files) stay
    /// open beyond it, and the directory and its locks take three descriptors.
    #[must_use]
    pub fn with_open_files_max(self, max: usize) -> Self {
        self.dir.files.set_max(max);
        self.dir.is_bounded.store(true, Ordering::Relaxed);
        self
    }

    /// The directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.dir.path
    }

    fn object(&self, id: ObjectId, file: File, end: u64, reserved: bool) -> Arc<dyn BlockObject> {
        let files = Arc::clone(self.dir.files());
        let slot = files.add(self.dir.file(id), !self.dir.read_only, file);
        let key = (id, slot.serial);
        let handle = (files, slot);
        self.dir.handles.lock().insert(key, handle.clone());
        Arc::new(DirObject::new(
            Arc::clone(&self.dir),
            id,
            handle,
            end,
            reserved,
        ))
    }
}

impl Dir {
    fn file(&self, id: ObjectId) -> PathBuf {
        self.absolute.join(alloc::format!("{id}"))
    }

    /// The bound for a new handle.
    fn files(&self) -> &Arc<OpenFiles> {
        if !self.is_bounded.load(Ordering::Relaxed) && self.holder.lock().is_some() {
            &SHARED
        } else {
            &self.files
        }
    }

    /// Keeps the files of all handles of `id` open, so that they outlive its name.
    fn pin(&self, id: ObjectId) -> io::Result<()> {
        let handles: Vec<Handle> = (self.handles.lock().range((id, 0)..=(id, u64::MAX)))
            .map(|(_, handle)| handle.clone())
            .collect();
        (handles.iter()).try_for_each(|(files, slot)| match files.pin(slot) {
            // Another program has removed that handle's file already.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            pinned => pinned,
        })
    }

    /// A handle of `id` is dropped.
    pub(super) fn forget(&self, id: ObjectId, slot: &Slot) {
        self.handles.lock().remove(&(id, slot.serial));
    }

    /// Makes every name that was created or removed before the call durable.
    pub(super) fn sync_entries(&self) -> io::Result<()> {
        self.entries.sync_all()
    }

    /// Whether the store has the lock, but its path no longer leads to its files.
    pub(super) fn is_gone(&self) -> bool {
        let mut holder = self.holder.lock();
        let Some(holder) = holder.as_mut() else {
            return false;
        };
        holder.is_gone |= match holder.lock.presence(&self.absolute) {
            Presence::Unchanged => false,
            Presence::LockRemoved => self.is_emptied(),
            Presence::Gone => true,
        };
        holder.is_gone
    }

    /// Whether the store has the lock, but a component has opened the directory since.
    pub(super) fn is_taken_over(&self) -> bool {
        self.holder.lock().as_mut().is_some_and(|holder| {
            holder.is_gone |= holder.claim.is_lost();
            holder.is_gone
        })
    }

    pub(super) fn is_shared(&self) -> bool {
        self.is_shared.load(Ordering::Relaxed)
    }

    /// The file in `slot` has lost its name `id`. If another program did that, the store is gone.
    /// Returns whether it is.
    pub(super) fn notice_loss(&self, id: ObjectId, slot: &Slot) -> bool {
        // The store itself may be removing the name.
        let is_named = {
            let _names = self.names.read();
            self.handles.lock().contains_key(&(id, slot.serial))
        };
        let mut holder = self.holder.lock();
        let holder = holder.as_mut().filter(|_| is_named);
        holder.is_some_and(|holder| {
            holder.is_gone = true;
            true
        })
    }

    /// The store has removed the name `id`. Its handles are pinned, and need it no more.
    fn unname(&self, id: ObjectId) {
        let mut handles = self.handles.lock();
        let own = handles.extract_if((id, 0)..=(id, u64::MAX), |_, _| true);
        own.for_each(drop);
    }

    /// Whether there are handles, and none of their files is left.
    fn is_emptied(&self) -> bool {
        let handles = self.handles.lock();
        !handles.is_empty() && !handles.keys().any(|(id, _)| self.file(*id).exists())
    }

    /// Checks that names may be changed.
    ///
    /// # Errors
    /// `Unsupported` if the store is open only to be read, or `Gone`.
    fn check(&self, error: impl FnOnce(IoErrorKind) -> IoError) -> Result<(), IoError> {
        if self.read_only {
            Err(error(IoErrorKind::Unsupported))
        } else if self.is_gone() || self.is_taken_over() {
            Err(error(IoErrorKind::Gone))
        } else {
            Ok(())
        }
    }

    fn open_file(&self, id: ObjectId, op: IoOp) -> Result<File, IoError> {
        let mut options = OpenOptions::new();
        options.read(true).write(!self.read_only);
        (self.files.retry(|| options.open(self.file(id))))
            .map_err(|error| object_error(&error, id, op, 0))
    }
}

impl BlockStore for DirStore {
    fn geometry(&self) -> Geometry {
        Geometry {
            // A component that has lost the directory may still append to a log that it has open.
            recycle: self.dir.geometry.recycle && !self.dir.is_shared(),
            ..self.dir.geometry
        }
    }

    fn available_bytes(&self) -> Option<u64> {
        os::available_bytes(&self.dir.entries)
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        self.dir.check(|kind| IoError::store(kind, IoOp::Acquire))?;
        let fenced = IoError::store(IoErrorKind::Fenced, IoOp::Acquire);
        let mut holder = self.dir.holder.lock();
        if let Some(holder) = holder.as_ref() {
            return if holder.owner == owner {
                Ok(())
            } else {
                Err(fenced)
            };
        }
        let try_lock = || DirLock::try_new(&self.dir.absolute, &self.dir.entries);
        let lock = self.dir.files.retry(try_lock);
        let failed = |error| store_error(&error, IoOp::Acquire);
        let lock = lock.map_err(failed)?.ok_or(fenced)?;
        // Only now, so that a rejected process does not fence the one that has the lock.
        let claim = self.dir.files.retry(|| DirClaim::take(&self.dir.absolute));
        let claim = claim.map_err(failed)?;
        (self.dir.is_shared).store(claim.is_shared(), Ordering::Relaxed);
        *holder = Some(LockHolder {
            owner,
            lock,
            claim,
            is_gone: false,
        });
        Ok(())
    }

    fn unlock(&self, owner: Owner) {
        self.dir
            .holder
            .lock()
            .take_if(|holder| holder.owner == owner);
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        let failed = |error: io::Error| store_error(&error, IoOp::List);
        let mut ids = Vec::new();
        let entries = self.dir.files.retry(|| fs::read_dir(&self.dir.absolute));
        for entry in entries.map_err(failed)? {
            let name = entry.map_err(failed)?.file_name();
            ids.extend(name.to_str().and_then(ObjectId::parse));
        }
        ids.sort_unstable();
        Ok(ids)
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        self.dir.check(|kind| id.error(kind, IoOp::Create, 0))?;
        let failed = |error: io::Error| object_error(&error, id, IoOp::Create, 0);
        let path = self.dir.file(id);
        let mut options = OpenOptions::new();
        options.read(true).write(true).create_new(true);
        let file = (self.dir.files.retry(|| options.open(&path))).map_err(failed)?;
        if let Some(bytes) = reserve
            && let Err(error) = preallocate_zeroed(&file, bytes)
        {
            drop(file);
            fs::remove_file(&path).map_err(failed)?;
            return Err(failed(error));
        }
        Ok(self.object(id, file, 0, reserve.is_some()))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let _names = self.dir.names.read();
        let file = self.dir.open_file(id, IoOp::Open)?;
        let metadata =
            (file.metadata()).map_err(|error| object_error(&error, id, IoOp::Open, 0))?;
        Ok(self.object(id, file, metadata.len(), false))
    }

    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        self.dir.check(|kind| old.error(kind, IoOp::Recycle, 0))?;
        if !self.geometry().recycle {
            return Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0));
        }
        let failed = |error: io::Error| object_error(&error, old, IoOp::Recycle, 0);
        let file = self.dir.open_file(old, IoOp::Recycle)?;
        if os::link_count(&file).map_err(failed)? > 1 {
            return Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0));
        }
        // No other code creates names here: this process holds the lock, and there is one writer.
        if fs::exists(self.dir.file(new)).map_err(failed)? {
            return Err(new.error(IoErrorKind::Exists, IoOp::Recycle, 0));
        }
        let _names = self.dir.names.write();
        self.dir.pin(old).map_err(failed)?;
        fs::rename(self.dir.file(old), self.dir.file(new)).map_err(failed)?;
        self.dir.unname(old);
        Ok(self.object(new, file, 0, true))
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        self.dir.check(|kind| id.error(kind, IoOp::Delete, 0))?;
        let _names = self.dir.names.write();
        (self
            .dir
            .pin(id)
            .and_then(|()| fs::remove_file(self.dir.file(id))))
        .map_err(|error| object_error(&error, id, IoOp::Delete, 0))?;
        self.dir.unname(id);
        Ok(())
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        self.dir.check(|kind| from.error(kind, IoOp::Link, 0))?;
        let failed = |error: io::Error| match kind_of(&error) {
            IoErrorKind::Exists => object_error(&error, to, IoOp::Link, 0),
            _ => object_error(&error, from, IoOp::Link, 0),
        };
        fs::hard_link(self.dir.file(from), self.dir.file(to)).map_err(failed)
    }

    fn barrier(&self) -> Result<(), IoError> {
        (self.dir.sync_entries()).map_err(|error| {
            let failure = IoError::store(IoErrorKind::SyncFailed, IoOp::Barrier);
            attach_os_error(&error, failure)
        })?;
        if self.dir.is_taken_over() {
            return Err(IoError::store(IoErrorKind::Gone, IoOp::Barrier));
        }
        Ok(())
    }
}

/// Reserves `bytes` and writes zeros over them, so that overwriting them later changes neither the
/// length nor the extent tree. Syncs them now, while the caller expects a delay.
fn preallocate_zeroed(file: &File, bytes: u64) -> io::Result<()> {
    os::preallocate(file, bytes)?;
    let zeros = alloc::vec![0u8; usize::try_from(bytes.min(ZERO_CHUNK_BYTES)).unwrap_or(4096)];
    let mut at = 0;
    while at < bytes {
        let chunk = usize::try_from(bytes - at).map_or(zeros.len(), |left| left.min(zeros.len()));
        os::write_all_at(file, &zeros[..chunk], at)?;
        at += chunk as u64;
    }
    file.sync_data()
}

/// Creates `path` and its missing parents, each durably, and opens it for syncing.
fn open_durably(path: &Path) -> io::Result<File> {
    if !path.is_dir() {
        if let Some(parent) = path.parent()
            && parent != Path::new("")
        {
            drop(open_durably(parent)?);
        }
        match fs::create_dir(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        let parent = path.parent().filter(|parent| *parent != Path::new(""));
        os::open_dir(parent.unwrap_or_else(|| Path::new(".")), true)?.sync_all()?;
    }
    os::open_dir(path, true)
}

/// How a disk is assumed to behave.
const GEOMETRY: Geometry = Geometry {
    unit: 4096,
    psow: true,
    recycle: true,
    capacity: None,
};

/// The number of zero bytes per write. The page cache keeps the bytes of one write in one folio,
/// and ext4 examines every block of a folio when a few of its bytes are written. A small append
/// costs 1.2 µs after writes of 1 MiB, and 0.3 µs after writes of this size. Smaller folios gain
/// nothing more, and slow down large appends: with 4 KiB, a synced append of 400 kB takes 30 % longer.
const ZERO_CHUNK_BYTES: u64 = 16 << 10;

#[cfg(test)]
mod tests;
