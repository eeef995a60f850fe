//! Former names, for programs that were written against an earlier release.

use std::time::Duration;

use crate::WINDOW_TIMEOUT;

/// The former name of [`WINDOW_TIMEOUT`].
#[deprecated(note = "use `WINDOW_TIMEOUT`")]
pub const PATIENCE: Duration = WINDOW_TIMEOUT;
