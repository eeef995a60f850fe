//! Values stored outside the tables that have their keys.
//!
//! **Invariant: a read returns the value that the pointer refers to, or a typed error.** A value's
//! checksum is stored in the pointer and in the file's index (value ← index ← footer ← the
//! manifest's [`ValueFileMeta`]), salted with the file's uid and the value's offset.
//!
//! ```text
//! value file := value+  index  footer       value, index := block (see `frame`)
//! index      := (varint length of the value's block  u32 checksum)+
//! ```

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_env::{BlockObject, ObjectId};
use norikv_types::varint;
use serde::{Deserialize, Serialize};

use self::footer::{FOOTER_BYTES, Footer};
use crate::cache::{CacheKey, Cached};
use crate::footer::Refused;
use crate::frame::{self, BlockKind};
use crate::handle::BlockHandle;
use crate::table::load::read_block;
use crate::{BlockCache, Damage, Error, IterOptions, error};

pub use self::builder::ValueFileBuilder;
pub use self::pointer::ValuePointer;
pub use self::reader::ValueReader;
pub use self::verify::ValueFileVerifier;

mod builder;
mod footer;
mod pointer;
mod reader;
mod verify;

/// An open value file, which stores values outside the tables that contain their keys.
///
/// Any number of readers can share it, and dropping the last handle closes it.
pub struct ValueFile {
    object: Arc<dyn BlockObject>,
    cache: Arc<BlockCache>,
    meta: ValueFileMeta,
}

/// The metadata of a value file, which the caller stores in its manifest. It contains enough
/// information to verify the file's footer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValueFileMeta {
    /// The random number that salts every checksum of the file. Pointers use it to identify the
    /// file.
    pub uid: u64,
    /// The size of the whole object in bytes.
    pub size: u64,
    /// The stored size of the values in bytes.
    pub data_bytes: u64,
    /// The number of values.
    pub values: u64,
    /// The expected checksum of the file's footer.
    pub footer_checksum: u32,
}

/// The location and checksum of a stored value, returned by [`ValueFile::index`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValueInfo {
    /// The value's offset in the file.
    pub offset: u64,
    /// The stored size in bytes, including the header.
    pub stored_bytes: u32,
    /// The value's checksum, which is also stored in its pointer.
    pub checksum: u32,
}

impl ValueFileMeta {
    /// Reconstructs the metadata of the value file in `object` from its footer.
    ///
    /// The file is checked only against itself, so it may not be the file that a manifest refers
    /// to.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`], [`Error::Unsupported`] or [`Error::Io`] if the footer cannot be
    /// read.
    pub fn of(object: &dyn BlockObject) -> Result<Self, Error> {
        let size = object.len()?;
        let claimed = Self {
            size,
            ..Footer::decode_unverified(&footer_bytes(object, size)?)
        };
        read_footer(object, &claimed)?;
        Ok(claimed)
    }
}

impl ValueFile {
    /// Opens the value file that `meta` describes, and verifies its footer.
    ///
    /// # Errors
    /// - [`Error::Corrupt`] if the footer fails verification or does not match `meta`.
    /// - [`Error::Unsupported`] if the file has a different format version.
    /// - [`Error::Io`] if the read fails.
    pub fn open(
        object: Arc<dyn BlockObject>,
        meta: &ValueFileMeta,
        cache: Arc<BlockCache>,
    ) -> Result<Arc<Self>, Error> {
        read_footer(&*object, meta)?;
        Ok(Self::unverified(object, meta, cache))
    }

    /// Opens a value file without verifying its footer.
    ///
    /// Use this for a file that [`open`](Self::open) rejected. Each value has its own checksum, so
    /// the intact values can still be read.
    #[must_use]
    pub fn unverified(
        object: Arc<dyn BlockObject>,
        meta: &ValueFileMeta,
        cache: Arc<BlockCache>,
    ) -> Arc<Self> {
        Arc::new(Self {
            object,
            cache,
            meta: *meta,
        })
    }

    /// Returns the value that `pointer` refers to. An uncached value is read and verified, and is
    /// cached if `fill_cache` is set. The result shares the memory of the cache.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`] if the value cannot be read. The file is
    /// unchanged, and other values may still be readable.
    pub fn read(&self, pointer: &ValuePointer, fill_cache: bool) -> Result<Bytes, Error> {
        let handle = self.check(pointer)?;
        if let Some(value) = self.cached(pointer) {
            return Ok(value);
        }
        let framed = read_block(&*self.object, handle)?;
        let value = frame::open(self.meta.uid, handle, BlockKind::Value, framed)
            .map_err(|what| self.corrupt(handle.offset, what))?;
        self.keep(pointer, &value, fill_cache);
        Ok(value)
    }

    /// Returns a reader that reads ahead according to `options`, for reading values in file order.
    #[must_use]
    pub fn reader(self: &Arc<Self>, options: IterOptions) -> ValueReader {
        ValueReader::new(Arc::clone(self), options)
    }

    /// Returns the metadata with which the file was opened.
    #[must_use]
    pub fn meta(&self) -> &ValueFileMeta {
        &self.meta
    }

    /// Returns the ID of the object that stores the file.
    #[must_use]
    pub fn object_id(&self) -> ObjectId {
        self.object.id()
    }

    /// Reads the file's index, and returns the location of every value in file order.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`] if the footer or the index cannot be read.
    pub fn index(&self) -> Result<Vec<ValueInfo>, Error> {
        let handle = read_footer(&*self.object, &self.meta)?.index;
        let corrupt = |what| self.corrupt(handle.offset, what);
        let framed = read_block(&*self.object, handle)?;
        let index = frame::open(self.meta.uid, handle, BlockKind::ValueIndex, framed);
        let index = decode_index(&index.map_err(corrupt)?).ok_or_else(|| corrupt(Damage::Index))?;
        let end = index.last().map(|last| last.end());
        if end == Some(Some(self.meta.data_bytes)) && index.len() as u64 == self.meta.values {
            Ok(index)
        } else {
            Err(corrupt(Damage::Counts))
        }
    }

    /// Returns a verifier that checks the whole file incrementally.
    #[must_use]
    pub fn verifier(self: &Arc<Self>) -> ValueFileVerifier {
        ValueFileVerifier::new(Arc::clone(self))
    }

    fn cached(&self, pointer: &ValuePointer) -> Option<Bytes> {
        match self.cache.find(self.cache_key(pointer)) {
            Some(Cached::Value(value)) => Some(value),
            _ => None,
        }
    }

    fn keep(&self, pointer: &ValuePointer, value: &Bytes, fill_cache: bool) {
        if fill_cache {
            let cached = Cached::Value(value.clone());
            self.cache.insert(self.cache_key(pointer), cached);
        }
    }

    /// Verifies a value that was read as part of a larger range.
    fn admit(
        &self,
        pointer: &ValuePointer,
        framed: &[u8],
        fill_cache: bool,
    ) -> Result<Bytes, Error> {
        let handle = pointer.handle();
        let value = frame::open_copied(self.meta.uid, handle, BlockKind::Value, framed)
            .map_err(|what| self.corrupt(handle.offset, what))?;
        self.keep(pointer, &value, fill_cache);
        Ok(value)
    }

    /// The location of the value, after checking that it is in this file.
    fn check(&self, pointer: &ValuePointer) -> Result<BlockHandle, Error> {
        let handle = pointer.handle();
        let is_inside = pointer.uid == self.meta.uid
            && handle.end().is_some_and(|end| end <= self.meta.data_bytes);
        if is_inside {
            Ok(handle)
        } else {
            Err(self.corrupt(handle.offset, Damage::Handle))
        }
    }

    const fn cache_key(&self, pointer: &ValuePointer) -> CacheKey {
        CacheKey {
            uid: self.meta.uid,
            offset: pointer.offset,
            checksum: pointer.checksum,
        }
    }

    fn corrupt(&self, offset: u64, what: Damage) -> Error {
        Error::Corrupt {
            object: self.object.id(),
            offset,
            what,
        }
    }
}

impl ValueInfo {
    fn end(&self) -> Option<u64> {
        self.handle().end()
    }

    const fn handle(&self) -> BlockHandle {
        BlockHandle {
            offset: self.offset,
            length: self.stored_bytes,
            checksum: self.checksum,
        }
    }
}

/// The values of an index; `None` when it is malformed.
fn decode_index(payload: &[u8]) -> Option<Vec<ValueInfo>> {
    let mut index = Vec::new();
    let (mut at, mut offset) = (0, 0_u64);
    while at < payload.len() {
        let (stored_bytes, checksum_at) = varint::read_u32(payload, at)?;
        let checksum = payload.get(checksum_at..)?.first_chunk()?;
        index.push(ValueInfo {
            offset,
            stored_bytes,
            checksum: u32::from_le_bytes(*checksum),
        });
        offset = offset.checked_add(u64::from(stored_bytes))?;
        at = checksum_at + checksum.len();
    }
    Some(index)
}

fn read_footer(object: &dyn BlockObject, meta: &ValueFileMeta) -> Result<Footer, Error> {
    let bytes = footer_bytes(object, meta.size)?;
    Footer::decode(&bytes, meta).map_err(|refused| match refused {
        Refused::Damaged(what) => Error::Corrupt {
            object: object.id(),
            offset: meta.size.saturating_sub(FOOTER_BYTES as u64),
            what,
        },
        Refused::Version(version) => Error::Unsupported {
            object: object.id(),
            version,
        },
    })
}

fn footer_bytes(object: &dyn BlockObject, size: u64) -> Result<[u8; FOOTER_BYTES], Error> {
    let at = size.checked_sub(FOOTER_BYTES as u64);
    let at = at.ok_or_else(|| Error::Corrupt {
        object: object.id(),
        offset: 0,
        what: Damage::Truncated,
    })?;
    let mut bytes = [0; FOOTER_BYTES];
    object
        .read_at(at, &mut bytes)
        .map_err(|failed| error::from_read(failed, object.id(), at))?;
    Ok(bytes)
}

impl fmt::Debug for ValueFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ValueFile")
            .field("object", &self.object.id())
            .field("meta", &self.meta)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
