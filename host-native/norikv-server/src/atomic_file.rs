//! Replaces a file in one step.

use std::fs;
use std::io;
use std::path::Path;

/// Writes `text` beside `path` and renames it. A crash or a concurrent reader never sees half a file.
pub(crate) fn replace(path: &Path, text: &str) -> io::Result<()> {
    // Two commands may write at once.
    let beside = path.with_extension(format!("{}.new", std::process::id()));
    fs::write(&beside, text)?;
    fs::File::open(&beside)?.sync_all()?;
    fs::rename(&beside, path)
}
