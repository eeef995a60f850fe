//! State that changes with every write, and is stored once for each memtable.

use alloc::boxed::Box;

use nori_sstable::SeqNo;

use crate::{Error, Lsm, WriteBatch};

impl Lsm {
    /// Sets a callback that returns a batch, the trailer, which the store writes before every
    /// memtable rotation.
    ///
    /// With [`Log::External`](crate::Log::External), this lets the caller record its position in
    /// its own log once per flush instead of in every batch. After a crash, the last trailer
    /// describes exactly the writes that survived.
    ///
    /// The callback may also be called before a rotation is due. It blocks writes while it runs, so
    /// it must not call into the store.
    ///
    /// # Panics
    /// Panics if the store has its own log. If a trailer contains a key or value that is too large,
    /// the later call that writes the trailer panics.
    pub fn set_trailer(&self, trailer: impl Fn() -> WriteBatch + Send + Sync + 'static) {
        self.assert_no_log();
        (self.engine.writer).set_trailer(Box::new(move || trailer().0));
    }

    /// Like [`write`](Self::write), but calls `note` with the batch's last sequence number before
    /// the batch becomes visible to readers or to the [trailer](Self::set_trailer) callback.
    ///
    /// Once `note` has been called, the write cannot fail. `note` is not called for an empty batch.
    /// It blocks writes while it runs, so it must not call into the store.
    ///
    /// # Errors
    /// Same as [`write`](Self::write). On error, `note` was not called.
    ///
    /// # Panics
    /// Panics if the store has its own log.
    pub fn write_noting(&self, batch: WriteBatch, note: impl Fn(SeqNo)) -> Result<SeqNo, Error> {
        self.assert_no_log();
        self.engine.scheduler.admit(&batch.0)?;
        self.engine.writer.write_noting(batch.0, &note)
    }

    fn assert_no_log(&self) {
        let has_log = self.engine.writer.log().is_some();
        assert!(!has_log, "a trailer requires `Log::External`");
    }
}
