//! Sends the rare events of a store to `tracing`.

use alloc::string::String;

use nori_sstable::SeqNo;
use tracing::{debug, error, info, warn};

use crate::base::event::Event;
use crate::base::observer::Observation;

/// Reports the events of one store.
#[derive(Debug)]
pub(crate) struct Tracer {
    /// Tells the events of two stores apart. `None` if the host supplied the block store.
    directory: Option<String>,
}

impl Tracer {
    pub(super) fn new(directory: Option<&[u8]>) -> Self {
        let directory = directory.map(|path| String::from_utf8_lossy(path).into());
        Self { directory }
    }

    /// Reports that the store is open, and has replayed `unflushed_bytes` from its log.
    pub(crate) fn opened(&self, last: SeqNo, unflushed_bytes: u64) {
        let (store, last_seqno) = (self.directory.as_deref(), last.0);
        if unflushed_bytes == 0 {
            debug!(target: TARGET, store, last_seqno, "opened the store");
        } else {
            info!(target: TARGET, store, last_seqno, unflushed_bytes, "recovered unflushed writes");
        }
    }

    pub(super) fn trace(&self, observation: Observation<'_>) {
        let store = self.directory.as_deref();
        match observation {
            Observation::Corrupt(error) => {
                error!(target: TARGET, store, %error, "found corruption");
            }
            Observation::Event(Event::Failed { kind, error }) => match error.damaged_object() {
                Some(_) => error!(target: TARGET, store, job = ?kind, %error, "found corruption"),
                None => {
                    warn!(target: TARGET, store, job = ?kind, %error, "a background job failed");
                }
            },
            Observation::Event(Event::Stalled) => {
                warn!(target: TARGET, store, "a write stalled: flushes or compactions are behind");
            }
            Observation::Event(Event::Resumed) => info!(target: TARGET, store, "the stall ended"),
            // The others are too frequent for a log.
            _ => {}
        }
    }
}

const TARGET: &str = "nori_lsm";
