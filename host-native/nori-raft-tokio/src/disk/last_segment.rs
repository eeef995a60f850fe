//! The number of the log's newest segment at the last start, which proves that the segment existed.

use std::fs::File;
use std::io;
use std::path::Path;

use super::checked_file;
use crate::Error;

/// Returns `None` if no start has recorded a number yet.
pub(super) fn load(dir: &Path) -> Result<Option<u64>, Error> {
    let path = dir.join(NAME);
    match File::open(&path).and_then(|file| Ok(checked_file::read(&file)?.0)) {
        Ok(number) => Ok(Some(number)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(&path, error)),
    }
}

pub(super) fn store(dir: &Path, number: u64) -> Result<(), Error> {
    checked_file::write(&dir.join(UNFINISHED), &number, |_| Ok(()))
        .and_then(|()| checked_file::rename(dir, UNFINISHED, NAME))
        .map_err(|error| Error::io(&dir.join(NAME), error))
}

pub(super) const NAME: &str = "last-segment";
const UNFINISHED: &str = "last-segment.new";
