//! A store in the directory that the host preopens.

use alloc::sync::Arc;

use nori_lsm::{Lsm, Options};
use norikv_buckets::Error;

use crate::filesystem::{self, Host};

pub(super) fn open() -> Result<Lsm, Error> {
    let Some(store) = filesystem::open() else {
        return Err(Error::Other(
            "the host provided no preopened directory".into(),
        ));
    };
    let options = Options {
        // Keep the memtable small, because the next start replays all unflushed writes from the
        // log.
        memtable_bytes: 1 << 20,
        cache_bytes: 8 << 20,
        log_segment_bytes: 8 << 20,
        ..Options::default()
    };
    let store = store.map_err(nori_lsm::Error::from)?;
    let lsm = Lsm::open_in(store, Arc::new(Host), Arc::new(Host), options)?;
    Ok(lsm)
}
