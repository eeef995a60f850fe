//! The snapshot files of a directory.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use nori_raft::SnapshotMeta;
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedSemaphorePermit;

use super::checked_file;
use crate::roster::Roster;
use crate::strict::Strict;
use crate::{Error, ErrorKind, StateMachine};

/// The replicated state besides the user's.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Header {
    /// The last applied entry.
    pub(crate) last: SnapshotMeta,
    pub(crate) roster: Roster,
}

/// The file for a leader's snapshot. It is deleted unless it is installed.
#[derive(Debug)]
pub(crate) struct Incoming {
    pub(crate) path: PathBuf,
    /// There is one such file, so transfers take turns.
    _turn: OwnedSemaphorePermit,
}

impl Incoming {
    pub(crate) fn new(dir: &Path, turn: OwnedSemaphorePermit) -> Self {
        Self {
            path: dir.join(INCOMING),
            _turn: turn,
        }
    }

    /// Makes the synced file the directory's snapshot.
    pub(crate) fn install(self, dir: &Path) -> Result<(), Error> {
        checked_file::rename(dir, INCOMING, NAME).map_err(|error| Error::io(&self.path, error))
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        _ = fs::remove_file(&self.path);
    }
}

pub(crate) fn store(dir: &Path, header: &Header, machine: &impl StateMachine) -> Result<(), Error> {
    let header = (header, Strict(true));
    checked_file::write(&dir.join(UNFINISHED), &header, |to| machine.snapshot(to))
        .and_then(|()| checked_file::rename(dir, UNFINISHED, NAME))
        .map_err(|error| Error::io(&path(dir), error))
}

/// Restores `machine` from the snapshot, if there is one.
pub(crate) fn load(dir: &Path, machine: &mut impl StateMachine) -> Result<Header, Error> {
    let failed = |error| Error::io(&path(dir), error);
    let file = match File::open(path(dir)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Header::default()),
        file => file.map_err(failed)?,
    };
    let ((header, strict), mut body) =
        checked_file::read::<(Header, Strict)>(&file).map_err(failed)?;
    let size = body.limit();
    machine.restore(&mut body).map_err(failed)?;
    // A program may skip its own padding, such as a last newline. Then it writes as much again.
    let unread = body.limit();
    if unread > 0 && measure(machine).map_err(failed)? < size {
        let finding = format!(
            "{}: `restore` leaves {unread} of the snapshot's {size} bytes unread",
            path(dir).display()
        );
        strict.refuse(finding).map_err(|finding| {
            let advice = "restart this member with a program that can read the whole snapshot";
            Error::new(ErrorKind::StateMachine, format!("{finding}; {advice}"))
        })?;
    }
    Ok(header)
}

/// The bytes that `machine` would write into a snapshot.
fn measure(machine: &impl StateMachine) -> io::Result<u64> {
    struct Counting(u64);

    impl Write for Counting {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0 += bytes.len() as u64;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    let mut counting = Counting(0);
    machine.snapshot(&mut counting)?;
    Ok(counting.0)
}

/// Frees what a crash left. A file that stays is overwritten later.
pub(super) fn delete_unfinished(dir: &Path) {
    for name in [UNFINISHED, INCOMING] {
        _ = fs::remove_file(dir.join(name));
    }
}

pub(crate) fn path(dir: &Path) -> PathBuf {
    dir.join(NAME)
}

/// The size of the snapshot in bytes; 0 without one.
pub(crate) fn size(dir: &Path) -> u64 {
    fs::metadata(path(dir)).map_or(0, |file| file.len())
}

const NAME: &str = "snapshot";
const UNFINISHED: &str = "snapshot.new";
const INCOMING: &str = "snapshot.incoming";
