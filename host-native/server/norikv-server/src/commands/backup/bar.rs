//! Shows the progress of a backup or a restore.

use anyhow::Result;
use indicatif::{ProgressBar, ProgressStyle};

use crate::output::{self, Progress};

/// A progress bar, which indicatif shows only on a terminal.
pub(in crate::commands) struct Bar(ProgressBar);

impl Bar {
    pub(in crate::commands) fn new() -> Result<Self> {
        let bar = ProgressBar::new_spinner();
        bar.set_style(ProgressStyle::with_template(
            "{spinner} {pos} keys {per_sec}",
        )?);
        Ok(Self(bar))
    }
}

impl Progress for Bar {
    fn keys(&self, more: u64) {
        self.0.inc(more);
    }

    fn restarted(&self) {
        self.0.set_position(0);
        self.0.suspend(|| {
            output::note(
                "the cluster no longer has the changes made during the scan; restarting the backup",
            );
        });
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}
