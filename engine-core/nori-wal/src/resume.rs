//! Finishes an opening that found the disk full.
//!
//! **Invariant: nothing is staged or written while the bridge is pending.** Until then the log
//! serves reads from its old segments, and releases them.

use nori_env::IoErrorKind;

use crate::state::Health;
use crate::{Error, Wal};

impl Wal {
    /// Writes the pending bridge, if there is one. After `NoSpace` it stays pending.
    pub(crate) fn resume(&self) -> Result<(), Error> {
        if self.state.lock().pending.is_none() {
            return Ok(());
        }
        let _one = self.releasing.lock();
        let state = self.state.lock();
        state.check()?;
        let Some(bridge) = state.pending.clone() else {
            return Ok(());
        };
        let old = state.segments.clone();
        drop(state);
        // A spare would be overwritten while an iterator may still read it as a merged segment.
        let options = crate::Options {
            spares_max: 0,
            ..self.options.clone()
        };
        let written = bridge.write(&*self.store, &*self.entropy, &options, &old);
        let mut state = self.state.lock();
        let result = written.map(|bridged| state.continue_in(bridged));
        if let Err(error) = &result {
            state.events.failed(error);
            if error.kind != IoErrorKind::NoSpace {
                state.health = Health::Poisoned;
            }
        }
        drop(state);
        self.park.wake();
        self.measure_size();
        Ok(result?)
    }
}
