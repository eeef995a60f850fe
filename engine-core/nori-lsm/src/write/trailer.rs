//! The trailer: the caller's batch at the end of each memtable.
//!
//! **Invariant: no write comes between a trailer and the rotation of its memtable.** Both happen
//! under the lock that numbers writes.

use alloc::boxed::Box;
use core::fmt;

use nori_env::sync::MutexGuard;
use nori_wal::Lsn;

use crate::memory::batch::Batch;
use crate::write::Writer;
use crate::write::commit::Staging;

pub(super) struct Trailer(Box<dyn Fn() -> Batch + Send + Sync>);

impl Writer {
    /// See [`Lsm::set_trailer`](crate::Lsm::set_trailer).
    pub(crate) fn set_trailer(&self, trailer: Box<dyn Fn() -> Batch + Send + Sync>) {
        self.staging.lock().trailer = Some(Trailer(trailer));
    }

    /// Adds the trailer to the active memtable, unless that is empty.
    pub(super) fn add_trailer(&self, staging: &mut Staging, filling: &MutexGuard<'_, ()>) {
        let mut batch = match &staging.trailer {
            Some(Trailer(trailer)) if !self.current.view().active.is_empty() => trailer(),
            _ => return,
        };
        batch.bind(self.context.id);
        batch.start_ttls(|| self.current.now());
        assert!(batch.refusal().is_none(), "a trailer must be a valid batch");
        if !batch.is_empty() {
            let (first, last) = staging.numbers(&batch);
            let sealed = batch.seal(first);
            staging.admit(&sealed, last, false);
            self.add(filling, &sealed, Lsn(0));
        }
    }
}

impl fmt::Debug for Trailer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Trailer")
    }
}
