//! A store in a directory.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use object_store::local::LocalFileSystem;
use rustix::fs::Mode;

use super::names;
use super::store::Listed;

/// Opens the directory. With `make`, it is created if it is missing, and everything that this
/// process creates from now on is private to its owner.
pub(super) fn open(path: &Path, make: bool) -> Result<LocalFileSystem> {
    if make {
        // object_store has no setting for the mode of its files.
        rustix::process::umask(Mode::RWXG | Mode::RWXO);
    }
    let opening = || format!("opening {}", path.display());
    if !path.try_exists().with_context(opening)? {
        ensure!(make, "{}: no such directory", path.display());
        fs::create_dir_all(path).with_context(|| format!("creating {}", path.display()))?;
    }
    ensure!(
        path.is_dir(),
        "{}: this is a file, not a directory; to load a dump from another store, use `norikv import`",
        path.display()
    );
    let files = LocalFileSystem::new_with_prefix(path).with_context(opening)?;
    Ok(files.with_fsync(true).with_automatic_cleanup(true))
}

/// Returns `None` if there is no such file. object_store would read each part on another thread of
/// a pool, and the allocator keeps freed memory for every thread.
pub(super) fn read(path: &Path) -> io::Result<Option<Bytes>> {
    match fs::read(path) {
        Err(why) if matches!(why.kind(), ErrorKind::NotFound | ErrorKind::IsADirectory) => Ok(None),
        bytes => Ok(Some(bytes?.into())),
    }
}

/// Lists the manifests or parts in `folder`. object_store would descend into the folders of others,
/// and fail at one that it may not read or at a name that it cannot represent.
pub(super) fn list(root: &Path, folder: &str) -> io::Result<Vec<Listed>> {
    let entries = match fs::read_dir(root.join(folder)) {
        Err(why) if why.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let name = format!("{folder}/{}", entry?.file_name().display());
        if names::is_folder_of_parts(&name) {
            // A part that is not listed is only spared by `prune`.
            found.extend(list(root, &name).unwrap_or_default());
        } else if names::is_ours(&name) {
            let file = match fs::metadata(root.join(&name)) {
                Err(why) if why.kind() == ErrorKind::NotFound => continue,
                file => file?,
            };
            found.extend(file.is_file().then_some(Listed {
                name,
                bytes: file.len(),
                written: file.modified()?,
                tag: format!("{}.{}", file.ctime(), file.ctime_nsec()),
            }));
        }
    }
    Ok(found)
}
