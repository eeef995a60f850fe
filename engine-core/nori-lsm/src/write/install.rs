//! The one way to change the tables of an open store.
//!
//! **Invariant: readers see a change of the tables only after the manifest's edit is durable, and
//! all of it at once.**

use alloc::sync::Arc;

use nori_wal::Lsn;

use crate::Error;
use crate::base::observer::Observation;
use crate::memory::memtable::Memtable;
use crate::tree::ManifestGuard;
use crate::tree::change::{Change, FlushPoint};
use crate::tree::levels::Levels;
use crate::write::Writer;
#[cfg(feature = "mutants")]
use crate::write::mutants;

impl Writer {
    /// Makes `change` durable and visible.
    ///
    /// # Errors
    /// Readers see the old tables. The change has no effect, unless the manifest's sync failed:
    /// then the next open shows whether it took effect, and nothing can be installed until then.
    pub(crate) fn install(&self, change: Change) -> Result<(), Error> {
        self.install_if(change, |_| true).map(drop)
    }

    /// As [`install`](Self::install), if `allowed` accepts the current levels; returns whether it
    /// did.
    pub(crate) fn install_if(
        &self,
        change: Change,
        allowed: impl FnOnce(&Levels) -> bool,
    ) -> Result<bool, Error> {
        let mut manifest = self.tree.manifest();
        if !allowed(&self.current.view().levels) {
            return Ok(false);
        }
        self.install_locked(&mut manifest, &change, &[])?;
        Ok(true)
    }

    /// As [`install`](Self::install), for tables that replace the oldest `memtables`, the newest first.
    pub(crate) fn install_flush(
        &self,
        change: Change,
        memtables: &[Arc<Memtable>],
    ) -> Result<(), Error> {
        let mut manifest = self.tree.manifest();
        self.install_locked(&mut manifest, &change, memtables)
    }

    fn install_locked(
        &self,
        manifest: &mut ManifestGuard<'_>,
        change: &Change,
        flushed: &[Arc<Memtable>],
    ) -> Result<(), Error> {
        let before = Arc::clone(&self.current.view().levels);
        let flush = flushed.first().map(|memtable| FlushPoint {
            last: memtable.last(),
            log_from: self.log_needed_from(memtable),
        });
        let levels = Arc::new(manifest.commit_change(&before, change, flush)?);
        let heat = Arc::clone(&levels.heat);
        let replaced = self.current.update(|view| {
            view.levels = levels;
            if let Some(newest) = flushed.first() {
                view.waiting.retain(|memtable| memtable.id > newest.id);
            }
        });
        change.retire_removed(manifest.live());
        drop(replaced);
        for (_, table) in change.added.iter().filter(|(level, _)| *level == 0) {
            heat.written(table.meta());
        }
        for flushed in flushed.iter().rev() {
            self.current.pins.note_flushed(flushed);
            heat.flushed();
        }
        self.context.observer.observe(Observation::Changed);
        Ok(())
    }

    /// The LSN from which the log is needed once `flushed` is in tables. At most the durable end of
    /// the log: a log that ends below this LSN after a power failure would count as corrupt.
    fn log_needed_from(&self, flushed: &Memtable) -> Option<Lsn> {
        let wal = self.wal.as_ref()?;
        Some(flushed.log_end().min(wal.durable_lsn()))
    }

    /// Gives back the log's space if all writes are flushed, as in a store that has gone quiet.
    /// Returns whether they are.
    pub(crate) fn shrink_log(&self) -> Result<bool, Error> {
        let Some(wal) = self.wal.as_ref().filter(|_| self.is_flushed()) else {
            return Ok(false);
        };
        wal.shrink()?;
        let base = wal.segments().last().map_or(Lsn(0), |active| active.base);
        // A write may have come meanwhile.
        if !self.is_flushed() {
            return Ok(false);
        }
        let mut manifest = self.tree.manifest();
        if manifest.live().log_from < base {
            let mut edit = manifest.live().no_change();
            edit.log_from = Some(base);
            manifest.commit(&edit)?;
        }
        drop(manifest);
        wal.release_before(base)?;
        Ok(true)
    }

    /// Gives back the log's spares and its flushed segments. Errors are ignored: they change nothing,
    /// or the next write reports them.
    pub(crate) fn trim_log(&self) {
        if let Some(wal) = &self.wal {
            let _ = wal.delete_spares();
            let _ = self.shrink_log();
        }
    }

    /// The bytes that the store's own log takes.
    pub(crate) fn log_bytes(&self) -> u64 {
        self.wal.as_ref().map_or(0, |wal| wal.stored_bytes())
    }

    /// The bytes of its records. Unlike [`log_bytes`](Self::log_bytes), this does not ask the disk.
    pub(crate) fn logged_bytes(&self) -> u64 {
        self.wal
            .as_ref()
            .map_or(0, |wal| wal.end_lsn().0.saturating_sub(wal.first_lsn().0))
    }

    fn is_flushed(&self) -> bool {
        // A write is staged, in a memtable or flushed, and moves in that order.
        let _staging = self.staging.lock();
        let is_staged = !self.staged.lock().is_empty();
        let view = self.current.view();
        !is_staged && view.active.is_empty() && view.waiting.is_empty()
    }

    /// Releases the log of a flushed memtable. Errors are ignored: the next flush tries again.
    pub(crate) fn release_log(&self, flushed: &Memtable) {
        if let Some(wal) = &self.wal {
            let end = flushed.log_end();
            #[cfg(feature = "mutants")]
            let end = mutants::unflushed_log_end(&self.current).unwrap_or(end);
            let _ = wal.release_before(end);
        }
    }
}
