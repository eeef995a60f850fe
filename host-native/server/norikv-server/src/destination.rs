//! Where an export goes.
//!
//! **Invariant: a file holds either its old content or the whole export,** unless the error says
//! otherwise. The export is written beside the file, synced and renamed.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Seek, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use tempfile::NamedTempFile;

/// An export in progress. Dropping it removes its temporary file.
pub(crate) enum Destination {
    /// Standard output, a pipe or a device.
    Stream(Box<dyn Write + Send>),
    /// A temporary file, which replaces the target at the end.
    Beside(Replacement),
    /// A file that has no room for another beside it.
    InPlace {
        file: File,
        /// The old content stays until the cluster has answered.
        is_truncated: bool,
    },
}

pub(crate) struct Replacement {
    temporary: NamedTempFile,
    target: PathBuf,
    /// The target, if it exists.
    old: Option<File>,
    /// False if a rename would lose the target's owner, its extended attributes or its other names.
    may_rename: bool,
}

impl Destination {
    /// The file that a command's `argument` names. `None` and `-` mean standard output.
    pub(crate) fn file_of(argument: Option<&Path>) -> Option<&Path> {
        argument.filter(|path| path.as_os_str() != "-")
    }

    /// Opens `file`, or else standard output. Changes nothing there yet.
    pub(crate) fn create(file: Option<&Path>) -> Result<Self> {
        let Some(path) = file else {
            return Ok(Self::Stream(Box::new(io::stdout())));
        };
        Self::open(path).with_context(|| format!("creating {}", path.display()))
    }

    fn open(path: &Path) -> io::Result<Self> {
        // Also rejects a write-protected file, which a rename would replace.
        let old = match File::options().write(true).open(path) {
            Ok(file) if !file.metadata()?.is_file() => return Ok(Self::Stream(Box::new(file))),
            Ok(file) => Some(file),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let in_place = |file| Self::InPlace {
            file,
            is_truncated: false,
        };
        let Some(target) = follow_links(path)? else {
            return old.map(in_place).ok_or_else(|| ErrorKind::NotFound.into());
        };
        // An export is private to its owner, unless it gets the mode of an old file.
        let temporary = tempfile::Builder::new()
            .prefix(".norikv-export-")
            .permissions(Permissions::from_mode(0o600))
            .tempfile_in(directory_of(&target));
        match (temporary, old) {
            (Ok(temporary), old) => Ok(Self::Beside(Replacement {
                may_rename: (old.as_ref()).is_none_or(|old| adopts(temporary.as_file(), old)),
                temporary,
                target,
                old,
            })),
            // A full disk is no reason to write in place: that would destroy the old export.
            (Err(error), Some(old)) if is_write_protected(&error) => Ok(in_place(old)),
            (Err(error), _) => Err(error),
        }
    }

    /// Whether the export has already replaced some of the file's old content.
    pub(crate) const fn has_overwritten(&self) -> bool {
        matches!(
            self,
            Self::InPlace {
                is_truncated: true,
                ..
            }
        )
    }

    /// Discards what was written. Returns false for a stream, whose reader may already have it.
    pub(crate) fn restart(&mut self) -> io::Result<bool> {
        let file = match self {
            Self::Stream(_) => return Ok(false),
            Self::InPlace {
                is_truncated: false,
                ..
            } => return Ok(true),
            Self::InPlace { file, .. } => file,
            Self::Beside(replacement) => replacement.temporary.as_file_mut(),
        };
        file.set_len(0)?;
        file.rewind()?;
        Ok(true)
    }

    /// Makes the export durable under its name.
    pub(crate) fn finish(mut self) -> Result<()> {
        self.flush()?;
        match self {
            Self::Stream(_) => Ok(()),
            Self::Beside(replacement) => replacement.finish(),
            Self::InPlace { file, .. } => file.sync_all().context(INCOMPLETE),
        }
    }

    fn writer(&mut self) -> io::Result<&mut dyn Write> {
        Ok(match self {
            Self::Stream(stream) => stream,
            Self::Beside(replacement) => replacement.temporary.as_file_mut(),
            Self::InPlace { file, is_truncated } => {
                if !*is_truncated {
                    file.set_len(0)?;
                    *is_truncated = true;
                }
                file
            }
        })
    }
}

impl Write for Destination {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.writer()?.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer()?.flush()
    }
}

impl Replacement {
    fn finish(self) -> Result<()> {
        let mut temporary = self.temporary;
        temporary.as_file().sync_all()?;
        if self.may_rename {
            match temporary.persist(&self.target) {
                Ok(_renamed) => return Ok(sync_directory(directory_of(&self.target))?),
                // A file that is mounted into a container cannot be replaced.
                Err(failed) if self.old.is_some() => temporary = failed.file,
                Err(failed) => return Err(failed.error.into()),
            }
        }
        let mut old = self.old.context("the file has disappeared")?;
        copy(temporary.as_file_mut(), &mut old).with_context(|| match temporary.keep() {
            Ok((_, kept)) => format!("{INCOMPLETE}; the complete export is in {}", kept.display()),
            Err(_lost) => INCOMPLETE.to_owned(),
        })
    }
}

/// The file that `path` leads to, which need not exist. `None` if `path` names an open descriptor,
/// as `/dev/stdout` does: its owner would not see a new file.
fn follow_links(path: &Path) -> io::Result<Option<PathBuf>> {
    let mut path = path.to_owned();
    // The caller has opened the path, so its links form no loop.
    loop {
        let directory = fs::canonicalize(directory_of(&path))?;
        if directory.starts_with("/proc") || directory.starts_with("/dev/fd") {
            return Ok(None);
        }
        match fs::read_link(&path) {
            Ok(next) => path = directory.join(next),
            Err(_) if path.as_os_str().as_encoded_bytes().ends_with(b"/") => {
                return Err(ErrorKind::IsADirectory.into());
            }
            Err(_no_link) => return Ok(Some(path)),
        }
    }
}

fn directory_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or_else(|| Path::new("."))
}

/// Gives `new` the owner and mode of `old`. Returns whether it can then take the place of `old`.
fn adopts(new: &File, old: &File) -> bool {
    let mut names = [0_u8; 1_024];
    let has_attributes = match rustix::fs::flistxattr(old, &mut names) {
        // The system labels a new file itself.
        Ok(length) => ![&b""[..], b"security.selinux\0"].contains(&&names[..length]),
        Err(error) => error == rustix::io::Errno::RANGE,
    };
    old.metadata().is_ok_and(|old| {
        old.nlink() == 1
            && !has_attributes
            && fchown(new, Some(old.uid()), Some(old.gid())).is_ok()
            && new.set_permissions(old.permissions()).is_ok()
    })
}

fn is_write_protected(reason: &io::Error) -> bool {
    matches!(
        reason.kind(),
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem
    )
}

fn copy(from: &mut File, to: &mut File) -> io::Result<()> {
    from.rewind()?;
    to.set_len(0)?;
    io::copy(from, to)?;
    to.sync_all()
}

fn sync_directory(directory: &Path) -> io::Result<()> {
    match File::open(directory).and_then(|directory| directory.sync_all()) {
        // A drop box cannot be opened, and some file systems cannot sync a directory.
        Err(error) if is_write_protected(&error) || error.kind() == ErrorKind::InvalidInput => {
            Ok(())
        }
        synced => synced,
    }
}

/// What a failure means for a file that could not be replaced by a rename.
pub(crate) const INCOMPLETE: &str = "the file was overwritten in place and is incomplete";

#[cfg(test)]
mod tests;
