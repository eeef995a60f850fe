//! State that changes with every write, and is stored once for each memtable.

use alloc::boxed::Box;

use nori_sstable::SeqNo;

use crate::{Error, Lsm, WriteBatch};

impl Lsm {
    /// Writes the batch that `trailer` returns before every rotation of a memtable. A caller with
    /// [`Log::External`](crate::Log::External) can so store its position in its own log once for
    /// each flush, instead of in each batch. After a crash, the last trailer describes exactly the
    /// writes that survive.
    ///
    /// `trailer` may also be called earlier. Writes wait for it, so it must not call the store.
    ///
    /// # Panics
    /// When the store has a log of its own. Later, when a trailer has a key or value that is too
    /// large.
    pub fn set_trailer(&self, trailer: impl Fn() -> WriteBatch + Send + Sync + 'static) {
        self.assert_no_log();
        (self.engine.writer).set_trailer(Box::new(move || trailer().0));
    }

    /// As [`write`](Self::write), and passes the batch's last seqno to `note` before a reader or the
    /// [trailer](Self::set_trailer) can see the batch. The write cannot fail after that. An empty
    /// batch is not noted. Writes wait for `note`, so it must not call the store.
    ///
    /// # Errors
    /// Those of [`write`](Self::write); `note` was not called.
    ///
    /// # Panics
    /// When the store has a log of its own.
    pub fn write_noting(&self, batch: WriteBatch, note: impl Fn(SeqNo)) -> Result<SeqNo, Error> {
        self.assert_no_log();
        self.engine.scheduler.admit(&batch.0)?;
        self.engine.writer.write_noting(batch.0, &note)
    }

    fn assert_no_log(&self) {
        let has_log = self.engine.writer.log().is_some();
        assert!(!has_log, "a trailer needs `Log::External`");
    }
}
