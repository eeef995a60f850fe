//! Former names, for programs that were written against an earlier release.

use crate::StoredValue;

/// The former name of [`StoredValue`].
#[deprecated(note = "use `StoredValue`")]
pub type Held = StoredValue;
