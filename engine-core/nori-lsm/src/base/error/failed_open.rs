//! The directory in the message of a failed `Lsm::open`.
//!
//! **Invariant: `open` returns the same variants as `open_in`**, because programs match and compare
//! them. They have no field for a path. So each thread keeps its last failed open, as it keeps
//! `errno`, and an equal error shows that path.

use core::fmt;
#[cfg(any(unix, windows))]
use std::{cell::RefCell, path::Path, path::PathBuf};

use super::Error;

/// Displays the directory whose opening last failed with this error, or nothing.
pub(super) struct FailedOpen<'a>(pub(super) &'a Error);

#[cfg(any(unix, windows))]
std::thread_local! {
    static LAST: RefCell<Option<(Error, PathBuf)>> = const { RefCell::new(None) };
}

#[cfg(any(unix, windows))]
impl Error {
    /// Notes that opening `path` failed with this error.
    pub(crate) fn note_failed_open(&self, path: &Path) {
        // This fails only while the thread ends.
        let _ = LAST.try_with(|last| last.replace(Some((self.clone(), path.into()))));
    }
}

impl fmt::Display for FailedOpen<'_> {
    #[cfg(any(unix, windows))]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match LAST.try_with(|last| last.borrow().clone()) {
            Ok(Some((error, path))) if error == *self.0 => {
                write!(f, " (last failed open: {})", path.display())
            }
            _ => Ok(()),
        }
    }

    #[cfg(not(any(unix, windows)))]
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(_without_directories) = self;
        Ok(())
    }
}
