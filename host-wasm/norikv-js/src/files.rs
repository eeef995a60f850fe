//! A block store over the files of `js/store/files.ts`.
//!
//! **Invariant: after a failed sync, nothing is appended or synced through an object again.** The
//! host's cache may have dropped the bytes, and the next sync would succeed without them.

use std::sync::Arc;

use nori_env::sync::Mutex;
use nori_env::{
    BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, ObjectKind, Owner,
};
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

#[derive(Debug)]
struct Object {
    files: Files,
    id: ObjectId,
    file: File,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Where the last append ended.
    end: u64,
    /// The file has zeros from `end` up to here.
    zeros_end: u64,
    syncs: u64,
    is_poisoned: bool,
}

impl Files {
    fn object(&self, id: ObjectId, file: File) -> Object {
        Object {
            files: self.clone(),
            id,
            file,
            state: Mutex::default(),
        }
    }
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
        let names = names.map_err(|why| why.error(|kind| IoError::store(kind, IoOp::List)))?;
        let mut ids = Vec::from_iter(names.iter().filter_map(|name| ObjectId::parse(name)));
        ids.sort_unstable();
        Ok(ids)
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let (name, failed) = (id.to_string(), failed(id, IoOp::Create, 0));
        let object = self.object(id, self.create(&name).map_err(&failed)?);
        if let Some(bytes) = reserve {
            let reserved = object.file.truncate(bytes as f64);
            reserved
                .map_err(failed)
                .inspect_err(|_| drop(self.remove(&name)))?;
            object.state.lock().zeros_end = bytes;
        }
        Ok(Arc::new(object))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let file = self.open(&id.to_string());
        let object = self.object(id, file.map_err(failed(id, IoOp::Open, 0))?);
        object.state.lock().end = object.len()?;
        Ok(Arc::new(object))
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
        self.sync_names().map_err(|why| why.error(failure))
    }
}

impl Object {
    /// Writes zeros after the end of a log that is synced often. A sync that also has to store a
    /// new length takes twice as long. Recovery treats the zeros like bytes left by a crash.
    fn write_zeros_ahead(&self, state: &mut State) {
        let is_busy_log = self.id.kind == ObjectKind::Log && state.syncs >= BUSY_SYNCS;
        if is_busy_log && state.end > state.zeros_end {
            // If this fails, syncs only take longer.
            let _slower = self.file.write(&vec![0; ZEROS_BYTES], state.end as f64);
            state.zeros_end = state.end + ZEROS_BYTES as u64;
        }
    }
}

impl BlockObject for Object {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn len(&self) -> Result<u64, IoError> {
        let size = self.file.size();
        size.map(integer).map_err(failed(self.id, IoOp::Len, 0))
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        let mut state = self.state.lock();
        if state.is_poisoned {
            return Err(self.id.error(IoErrorKind::SyncFailed, IoOp::Append, at));
        }
        assert!(at >= state.end, "an append never goes back");
        let joined;
        let bytes = if let [one] = bufs {
            *one
        } else {
            joined = bufs.concat();
            &joined
        };
        let written = self.file.write(bytes, at as f64);
        let written = written.map_err(failed(self.id, IoOp::Append, at));
        match &written {
            Ok(()) => state.end = at + bytes.len() as u64,
            Err(error) if error.kind == IoErrorKind::NoSpace => {
                // No part of the append may count. If this fails too, the bytes are a torn tail.
                let _torn = self.file.truncate(state.end as f64);
                state.zeros_end = 0;
            }
            Err(_) => {}
        }
        written
    }

    fn sync(&self) -> Result<(), IoError> {
        let mut state = self.state.lock();
        let failure = |_| self.id.error(IoErrorKind::SyncFailed, IoOp::Sync, 0);
        if state.is_poisoned {
            return Err(failure(IoErrorKind::SyncFailed));
        }
        self.write_zeros_ahead(&mut state);
        let mut synced = self.file.sync();
        if state.syncs == 0 {
            synced = synced.and_then(|()| self.files.sync_names());
        }
        state.syncs += 1;
        state.is_poisoned = synced.is_err();
        synced.map_err(|why| why.error(failure))
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        let read = self.file.read(dst, offset as f64);
        if read.map_err(failed(self.id, IoOp::Read, offset))? < dst.len() {
            return Err(self.id.error(IoErrorKind::ShortRead, IoOp::Read, offset));
        }
        Ok(())
    }
}

impl Drop for Object {
    fn drop(&mut self) {
        let _nothing_to_do = self.file.close();
    }
}

impl Thrown {
    /// The error that `with_kind` makes, with the system's number if there is one.
    fn error(&self, with_kind: impl FnOnce(IoErrorKind) -> IoError) -> IoError {
        let word = self.code().as_string().or_else(|| self.name().as_string());
        let error = with_kind(match word.as_deref() {
            Some("ENOENT" | "NotFoundError") => IoErrorKind::NotFound,
            Some("EEXIST" | "InvalidModificationError") => IoErrorKind::Exists,
            Some("ENOSPC" | "EDQUOT" | "EFBIG" | "QuotaExceededError") => IoErrorKind::NoSpace,
            Some("EIO" | "NotReadableError") => IoErrorKind::Media,
            _ => IoErrorKind::Other,
        });
        match self.errno() {
            Some(number) => error.with_os_error(number.abs()),
            None => error,
        }
    }
}

fn failed(id: ObjectId, op: IoOp, offset: u64) -> impl Fn(Thrown) -> IoError {
    move |why| why.error(|kind| id.error(kind, op, offset))
}

/// Opening a segment syncs it fewer times than this.
const BUSY_SYNCS: u64 = 8;
const ZEROS_BYTES: usize = 128 << 10;
