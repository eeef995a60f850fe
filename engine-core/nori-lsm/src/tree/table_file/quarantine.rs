//! The state of a table that is set aside.
//!
//! ```text
//! set aside ──► Unsurveyed ── every block is read ──► Surveyed ── newer runs replace ──► Rewritable
//!                   ▲                                    │        its lost ranges            │
//!                   └────────── a new error ─────────────┴───────────────────────────────────┘
//! ```
//!
//! In any of these the caller may give the whole table up, which makes it `Discarded`.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::Ordering;
use nori_env::{ObjectId, ObjectKind};
use nori_sstable::{Found, Remains, SeqNo};

use super::TableFile;
use crate::Error;

#[derive(Debug, Default)]
pub(super) struct Quarantine {
    stage: Stage,
    /// The distinct errors for which it was set aside, the first one first.
    errors: Vec<Error>,
    /// The result of the last survey.
    remains: Option<Arc<Remains>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Unsurveyed,
    Surveyed,
    Rewritable,
    Discarded,
}

impl TableFile {
    pub(crate) fn set_aside(&self, error: &Error) {
        let mut quarantine = self.quarantine.lock();
        let quarantine = quarantine.get_or_insert_with(Box::default);
        let is_explained = quarantine
            .remains
            .as_deref()
            .is_some_and(|remains| explains(remains, error));
        let is_new = !is_explained && !quarantine.errors.contains(error);
        if is_new {
            quarantine.errors.push(error.clone());
        }
        match quarantine.stage {
            Stage::Surveyed if is_new => quarantine.stage = Stage::Unsurveyed,
            // Even an old error: a block that failed only at times may now fail the rewrite.
            Stage::Rewritable if !is_explained => quarantine.stage = Stage::Unsurveyed,
            _ => {}
        }
        self.is_set_aside.store(true, Ordering::Release);
    }

    /// Finds the unreadable blocks, unless they are known. A table that points into a corrupt value file is
    /// lost as a whole: that file stays live for as long as any pointer into it does.
    pub(crate) fn survey(&self) -> Result<(), Error> {
        let errors = match self.quarantine.lock().as_deref() {
            Some(Quarantine {
                stage: Stage::Unsurveyed,
                errors,
                ..
            }) => errors.clone(),
            _ => return Ok(()),
        };
        let error_count = errors.len();
        let remains = if errors.iter().any(|error| value_file_of(error).is_some()) {
            let errors = errors.into_iter().filter_map(|error| match error {
                Error::Table(error) => Some(error),
                _ => None,
            });
            self.table.empty_remains(errors.collect())
        } else {
            self.table.remains()?
        };
        let remains = Arc::new(remains);
        let mut quarantine = self.quarantine.lock();
        if let Some(quarantine) = quarantine
            .as_deref_mut()
            .filter(|now| now.stage == Stage::Unsurveyed)
        {
            if quarantine.errors[error_count..]
                .iter()
                .all(|error| explains(&remains, error))
            {
                quarantine.stage = Stage::Surveyed;
            }
            quarantine.remains = Some(remains);
        }
        Ok(())
    }

    /// Has the next survey look for blocks that have become corrupt since the last one.
    pub(crate) fn repeat_survey(&self) {
        if let Some(Quarantine {
            stage: stage @ Stage::Surveyed,
            ..
        }) = self.quarantine.lock().as_deref_mut()
        {
            *stage = Stage::Unsurveyed;
        }
    }

    /// Lets compactions read `remains` in place of the table. Returns whether that is new.
    pub(crate) fn allow_rewrite(&self, remains: &Arc<Remains>) -> bool {
        match self.quarantine.lock().as_deref_mut() {
            Some(Quarantine {
                stage: stage @ Stage::Surveyed,
                remains: Some(current),
                ..
            }) if Arc::ptr_eq(current, remains) => {
                *stage = Stage::Rewritable;
                true
            }
            _ => false,
        }
    }

    pub(crate) fn discard(&self) {
        if let Some(quarantine) = self.quarantine.lock().as_deref_mut() {
            quarantine.stage = Stage::Discarded;
        }
    }

    pub(crate) fn damage(&self) -> Option<Error> {
        self.quarantine.lock().as_ref()?.errors.first().cloned()
    }

    pub(crate) fn remains(&self) -> Option<Arc<Remains>> {
        if !self.is_set_aside() {
            return None;
        }
        self.quarantine.lock().as_ref()?.remains.clone()
    }

    /// Repeats a lookup that has failed with `error`, in case only the filter was in its way.
    #[cold]
    pub(crate) fn get_in_remains(
        &self,
        key: &[u8],
        at: SeqNo,
        error: nori_sstable::Error,
    ) -> Result<Option<Found>, nori_sstable::Error> {
        match self.remains() {
            Some(remains)
                if !remains
                    .lost
                    .iter()
                    .any(|lost| *lost.start <= *key && *key < *lost.end) =>
            {
                remains.table.get(key, at)
            }
            _ => Err(error),
        }
    }

    /// What a compaction reads of this table.
    pub(crate) fn compaction_input(self: &Arc<Self>) -> Option<Arc<Self>> {
        match self.quarantine.lock().as_deref() {
            Some(Quarantine {
                stage: Stage::Discarded,
                ..
            }) => None,
            Some(Quarantine {
                stage: Stage::Rewritable,
                remains: Some(remains),
                ..
            }) => Some(self.reduced_to(remains)),
            _ => Some(Arc::clone(self)),
        }
    }

    /// A handle that reads only `remains`. It does not keep the file on the disk.
    pub(crate) fn reduced_to(&self, remains: &Remains) -> Arc<Self> {
        Self::new(
            &self.garbage,
            self.number,
            Arc::clone(&remains.table),
            self.refs.clone(),
        )
    }

    /// Whether no job may read it as it is.
    pub(crate) fn is_set_aside(&self) -> bool {
        self.is_set_aside.load(Ordering::Acquire)
    }

    /// Whether it only waits for the job that removes it.
    pub(crate) fn is_discarded(&self) -> bool {
        self.is_set_aside()
            && self.quarantine.lock().as_ref().is_some_and(|quarantine| {
                matches!(quarantine.stage, Stage::Rewritable | Stage::Discarded)
            })
    }

    /// Whether it is set aside, and its unreadable entries are still needed.
    pub(crate) fn blocks_compactions(&self) -> bool {
        self.is_set_aside() && !self.is_discarded()
    }
}

/// Whether `error` comes from a block or a value file that the survey has given up.
pub(crate) fn explains(remains: &Remains, error: &Error) -> bool {
    let value_file = value_file_of(error);
    let mut known = remains.errors.iter().cloned().map(Error::from);
    known.any(|known| {
        known == *error || (value_file.is_some() && value_file_of(&known) == value_file)
    })
}

/// The corrupt value file, if that is the error.
fn value_file_of(error: &Error) -> Option<ObjectId> {
    let object = error.damaged_object()?;
    (object.kind == ObjectKind::Values).then_some(object)
}
