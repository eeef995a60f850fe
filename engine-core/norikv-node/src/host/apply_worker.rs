//! Applies committed entries.

use alloc::sync::Arc;

use super::ApplyTask;
use crate::Pressure;
use crate::io::Input;
use crate::ports::Storage;

/// The ordered applier: it alone decides compare-and-set and idempotency.
///
/// **Invariant: after a failed apply it applies nothing more**, since that would leave a gap.
#[derive(Debug)]
pub struct ApplyWorker {
    storage: Arc<dyn Storage>,
    failed: bool,
    pressure: Pressure,
}

impl ApplyWorker {
    /// A worker over `storage`.
    #[must_use]
    pub fn new(storage: Arc<dyn Storage>) -> Self {
        Self {
            storage,
            failed: false,
            pressure: Pressure::None,
        }
    }

    /// Applies one task. `None` after a failure.
    pub fn run(&mut self, task: &ApplyTask) -> Option<Input> {
        if self.failed {
            return None;
        }
        match self.storage.apply(task.group, &task.entries) {
            Ok(results) => Some(Input::Applied {
                group: task.group,
                results,
            }),
            Err(error) => {
                self.failed = true;
                Some(Input::StorageFailed(error))
            }
        }
    }

    /// Reports how well the storage keeps up, if that has changed. Call it after each run.
    pub fn pressure(&mut self) -> Option<Input> {
        let pressure = self.storage.pressure();
        (pressure != self.pressure).then(|| {
            self.pressure = pressure;
            Input::Pressure(pressure)
        })
    }
}
