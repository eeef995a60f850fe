//! What a member with a durable state stores instead of a snapshot.

use std::fs::File;
use std::io;
use std::path::Path;

use nori_raft::LogIndex;
use serde::{Deserialize, Serialize};

use super::checked_file;
use super::snapshot::Header;
use crate::Error;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    pub(crate) header: Header,
    /// The index in the position that the state had synced.
    pub(crate) synced: LogIndex,
}

impl Checkpoint {
    pub(crate) fn exists(dir: &Path) -> bool {
        dir.join(NAME).exists()
    }

    /// Without a file, the checkpoint is before the first entry.
    pub(crate) fn load(dir: &Path) -> Result<Self, Error> {
        let path = dir.join(NAME);
        match File::open(&path).and_then(|file| Ok(checked_file::read(&file)?.0)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            read => read.map_err(|error| Error::io(&path, error)),
        }
    }

    pub(crate) fn store(&self, dir: &Path) -> Result<(), Error> {
        checked_file::write(&dir.join(UNFINISHED), self, |_| Ok(()))
            .and_then(|()| checked_file::rename(dir, UNFINISHED, NAME))
            .map_err(|error| Error::io(&dir.join(NAME), error))
    }
}

const NAME: &str = "checkpoint";
const UNFINISHED: &str = "checkpoint.new";
