//! A block store over the files of `js/store/files.ts`.

use std::sync::Arc;

use nori_env::file::{FileError, FileObject, HostFile};
use nori_env::{BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner};
use wasm_bindgen::prelude::{JsValue, wasm_bindgen};

use crate::host::integer;

#[wasm_bindgen]
extern "C" {
    /// The files of one store, which JavaScript has locked.
    #[derive(Debug, Clone)]
    #[wasm_bindgen(typescript_type = "object")]
    pub type Files;
    #[wasm_bindgen(method, catch)]
    fn list(this: &Files) -> Result<Vec<String>, Thrown>;
    #[wasm_bindgen(method, catch)]
    fn create(this: &Files, name: &str) -> Result<File, Thrown>;
    #[wasm_bindgen(method, catch)]
    fn open(this: &Files, name: &str) -> Result<File, Thrown>;
    #[wasm_bindgen(method, catch)]
    fn remove(this: &Files, name: &str) -> Result<(), Thrown>;
    #[wasm_bindgen(method, catch, js_name = syncNames)]
    fn sync_names(this: &Files) -> Result<(), Thrown>;

    #[derive(Debug)]
    type File;
    #[wasm_bindgen(method, catch)]
    fn size(this: &File) -> Result<f64, Thrown>;
    #[wasm_bindgen(method, catch)]
    fn read(this: &File, dst: &mut [u8], at: f64) -> Result<usize, Thrown>;
    #[wasm_bindgen(method, catch)]
    fn write(this: &File, src: &[u8], at: f64) -> Result<(), Thrown>;
    #[wasm_bindgen(method, catch)]
    fn truncate(this: &File, size: f64) -> Result<(), Thrown>;
    #[wasm_bindgen(method, catch)]
    fn sync(this: &File) -> Result<(), Thrown>;
    #[wasm_bindgen(method, catch)]
    fn close(this: &File) -> Result<(), Thrown>;

    /// An error of Node, or a `DOMException`.
    type Thrown;
    #[wasm_bindgen(method, getter)]
    fn code(this: &Thrown) -> JsValue;
    #[wasm_bindgen(method, getter)]
    fn name(this: &Thrown) -> JsValue;
    #[wasm_bindgen(method, getter)]
    fn errno(this: &Thrown) -> Option<i32>;
}

/// A file, which is closed when this is dropped.
#[derive(Debug)]
struct OpenFile {
    files: Files,
    file: File,
}

impl BlockStore for Files {
    fn geometry(&self) -> Geometry {
        Geometry {
            unit: 4096,
            psow: true,
            recycle: false,
            capacity: None,
        }
    }

    fn acquire(&self, _owner: Owner) -> Result<(), IoError> {
        Ok(())
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        let names = self.list();
        let names = names
            .map_err(|why| FileError::from(why).into_io(|kind| IoError::store(kind, IoOp::List)))?;
        let mut ids = Vec::from_iter(names.iter().filter_map(|name| ObjectId::parse(name)));
        ids.sort_unstable();
        Ok(ids)
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let (name, failed) = (id.to_string(), failed(id, IoOp::Create, 0));
        let (files, file) = (self.clone(), self.create(&name).map_err(&failed)?);
        let open = OpenFile { files, file };
        if let Some(bytes) = reserve {
            let reserved = open.file.truncate(bytes as f64).map_err(failed);
            reserved.inspect_err(|_| drop(self.remove(&name)))?;
        }
        Ok(Arc::new(FileObject::new(id, open, 0, reserve.unwrap_or(0))))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let file = self
            .open(&id.to_string())
            .map_err(failed(id, IoOp::Open, 0))?;
        let open = OpenFile {
            files: self.clone(),
            file,
        };
        let end = open.file.size().map_err(failed(id, IoOp::Len, 0))?;
        Ok(Arc::new(FileObject::new(id, open, integer(end), 0)))
    }

    fn recycle(&self, old: ObjectId, _new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        Err(old.error(IoErrorKind::Unsupported, IoOp::Recycle, 0))
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        (self.remove(&id.to_string())).map_err(failed(id, IoOp::Delete, 0))
    }

    fn link(&self, from: ObjectId, _to: ObjectId) -> Result<(), IoError> {
        Err(from.error(IoErrorKind::Unsupported, IoOp::Link, 0))
    }

    fn barrier(&self) -> Result<(), IoError> {
        let failure = |_| IoError::store(IoErrorKind::SyncFailed, IoOp::Barrier);
        self.sync_names()
            .map_err(|why| FileError::from(why).into_io(failure))
    }
}

impl HostFile for OpenFile {
    fn size(&self) -> Result<u64, FileError> {
        Ok(integer(self.file.size()?))
    }

    fn read_exact(&self, dst: &mut [u8], at: u64) -> Result<(), FileError> {
        if self.file.read(dst, at as f64)? < dst.len() {
            return Err(IoErrorKind::ShortRead.into());
        }
        Ok(())
    }

    fn write_all(&self, bytes: &[u8], at: u64) -> Result<(), FileError> {
        Ok(self.file.write(bytes, at as f64)?)
    }

    fn truncate(&self, size: u64) -> Result<(), FileError> {
        Ok(self.file.truncate(size as f64)?)
    }

    fn sync(&self, earlier: u64) -> Result<(), FileError> {
        self.file.sync()?;
        if earlier == 0 {
            self.files.sync_names()?;
        }
        Ok(())
    }

    fn zeros_after(&self, _end: u64, syncs: u64) -> usize {
        if syncs < BUSY_SYNCS { 0 } else { ZEROS_BYTES }
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        let _nothing_to_do = self.file.close();
    }
}

impl From<Thrown> for FileError {
    fn from(thrown: Thrown) -> Self {
        let word = thrown
            .code()
            .as_string()
            .or_else(|| thrown.name().as_string());
        let kind = match word.as_deref() {
            Some("ENOENT" | "NotFoundError") => IoErrorKind::NotFound,
            Some("EEXIST" | "InvalidModificationError") => IoErrorKind::Exists,
            Some("ENOSPC" | "EDQUOT" | "EFBIG" | "QuotaExceededError") => IoErrorKind::NoSpace,
            Some("EIO" | "NotReadableError") => IoErrorKind::Media,
            _ => IoErrorKind::Other,
        };
        let os_error = thrown.errno().map(i32::abs);
        Self { kind, os_error }
    }
}

fn failed(id: ObjectId, op: IoOp, offset: u64) -> impl Fn(Thrown) -> IoError {
    move |why| FileError::from(why).into_io(|kind| id.error(kind, op, offset))
}

/// Only a log that is synced this often gets zeros. Opening a segment syncs it fewer times.
const BUSY_SYNCS: u64 = 8;
const ZEROS_BYTES: usize = 128 << 10;
