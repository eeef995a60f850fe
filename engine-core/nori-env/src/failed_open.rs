//! The path in the message of a failed open.
//!
//! **Invariant: opening a path returns the same variants as opening a block store**, because programs
//! match and compare them. They have no field for a path. So each thread keeps its last failed open,
//! as it keeps `errno`, and an equal error shows that path.

use core::fmt;
#[cfg(any(unix, windows))]
use std::{any::Any, boxed::Box, cell::RefCell, path::Path, path::PathBuf, vec::Vec};

/// Displays the path whose opening last failed with this error, or nothing.
#[derive(Debug)]
pub struct FailedOpen<'a, E>(pub &'a E);

#[cfg(any(unix, windows))]
std::thread_local! {
    /// One entry for each type of error.
    static LAST: RefCell<Vec<(Box<dyn Any>, PathBuf)>> = const { RefCell::new(Vec::new()) };
}

#[cfg(any(unix, windows))]
impl<E: Clone + 'static> FailedOpen<'_, E> {
    /// Notes that opening `path` failed with this error.
    pub fn note(self, path: &Path) {
        // This fails only while the thread ends.
        let _ = LAST.try_with(|last| {
            let mut last = last.borrow_mut();
            last.retain(|(error, _)| !error.is::<E>());
            last.push((Box::new(self.0.clone()), path.into()));
        });
    }
}

impl<E: PartialEq + 'static> fmt::Display for FailedOpen<'_, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        #[cfg(any(unix, windows))]
        if let Ok(Some(path)) = LAST.try_with(|last| {
            let last = last.borrow();
            let noted = last
                .iter()
                .find(|(error, _)| error.downcast_ref() == Some(self.0));
            noted.map(|(_, path)| path.clone())
        }) {
            return write!(f, " (last failed open: {})", path.display());
        }
        f.write_str("")
    }
}
