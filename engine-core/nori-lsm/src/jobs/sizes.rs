//! The sizes that a store's gauges show.

use crate::LEVEL_MAX;
use crate::jobs::Scheduler;

/// The sizes of an open store. Both are 0 once it is closed.
#[derive(Debug, Default)]
pub(crate) struct Sizes {
    /// See [`Pressure::debt_bytes`](crate::Pressure::debt_bytes).
    pub(crate) debt_bytes: u64,
    /// Bytes of the live tables and value files.
    pub(crate) table_bytes: u64,
}

impl Scheduler {
    pub(crate) fn sizes(&self) -> Sizes {
        if self.context.is_closed() {
            return Sizes::default();
        }
        let view = self.current.view();
        let tables = (0..=LEVEL_MAX).map(|level| view.levels.bytes(level));
        let values = view.levels.values.files().map(|file| file.meta().size);
        Sizes {
            debt_bytes: self.pressure_of(&view).debt_bytes,
            table_bytes: tables.chain(values).sum(),
        }
    }
}
