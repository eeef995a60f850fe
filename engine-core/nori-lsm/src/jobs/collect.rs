//! Deletes tables and value files that are no longer needed.

use alloc::vec::Vec;

use nori_env::{IoErrorKind, ObjectId};
use norikv_types::Threshold;

use crate::Error;
use crate::base::event::Event;
use crate::jobs::Scheduler;

/// A collection under way.
#[derive(Debug)]
pub(crate) struct Collect {
    objects: Vec<ObjectId>,
}

impl Collect {
    pub(crate) const fn new(objects: Vec<ObjectId>) -> Self {
        Self { objects }
    }

    /// Deletes a few objects. Returns true when none is left.
    pub(crate) fn step(&mut self, scheduler: &Scheduler) -> Result<bool, Error> {
        // Without other garbage, this job is for the orphans of an opening on a full disk.
        if self.objects.is_empty() {
            scheduler.writer.prove_manifest()?;
        }
        // Only one collection runs at a time, while stalled writers run any number of compactions. So
        // the steps grow with the garbage that waits behind this job, or it could pile up without bound.
        for _ in 0..DELETES_PER_STEP.get() + scheduler.tree.garbage.len() {
            let Some(&id) = self.objects.last() else {
                return Ok(true);
            };
            match scheduler.tree.store.delete(id) {
                Err(error) if error.kind != IoErrorKind::NotFound => return Err(error.into()),
                _ => {
                    self.objects.pop();
                    scheduler.scrub.forget(id);
                    scheduler.context.emit(Event::Deleted(id));
                }
            }
        }
        Ok(self.objects.is_empty())
    }

    /// The objects that are not deleted yet.
    pub(crate) fn rest(&self) -> Vec<ObjectId> {
        self.objects.clone()
    }
}

const DELETES_PER_STEP: Threshold<usize> = Threshold::new("lsm_deletes_per_step", 8);
