//! Former names, for programs that were written against an earlier release.

use norikv_node::KnownAccess;

use crate::accepts_plaintext;

/// The former name of [`accepts_plaintext`].
#[deprecated(note = "use `accepts_plaintext`")]
#[must_use]
pub fn takes_readable(known: &KnownAccess) -> bool {
    accepts_plaintext(known)
}
