//! The path in the message of a failed open.
//!
//! Programs match and compare the variants of [`Error`], which have no field for a path. So each
//! thread keeps its last failed open, as it keeps `errno`, and an equal error shows that path.

use core::fmt;
#[cfg(any(unix, windows))]
use std::{cell::RefCell, path::Path, path::PathBuf};

use crate::Error;

/// Shows the path whose opening failed with this error, or nothing.
#[cfg_attr(
    not(any(unix, windows)),
    expect(dead_code, reason = "there are no paths")
)]
pub(crate) struct FailedOpen<'a>(pub &'a Error);

#[cfg(any(unix, windows))]
std::thread_local! {
    static LAST: RefCell<Option<(Error, PathBuf)>> = const { RefCell::new(None) };
}

/// Notes that opening `path` failed with `error`.
#[cfg(any(unix, windows))]
pub(crate) fn note(error: &Error, path: &Path) {
    let _ = LAST.try_with(|last| last.replace(Some((error.clone(), path.into()))));
}

impl fmt::Display for FailedOpen<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        #[cfg(any(unix, windows))]
        if let Ok(Some((error, path))) = LAST.try_with(|last| last.borrow().clone())
            && error == *self.0
        {
            return write!(f, " (last failed open: {})", path.display());
        }
        f.write_str("")
    }
}
