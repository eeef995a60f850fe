//! Positional reads and writes of files. One call to the host may read or write less than
//! requested.

use nori_env::IoErrorKind;

use crate::bindings::wasi::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode};

/// The flags with which every file is opened.
pub(super) const READ_WRITE: DescriptorFlags = DescriptorFlags::READ.union(DescriptorFlags::WRITE);

pub(super) fn write_all(
    file: &Descriptor,
    mut bytes: &[u8],
    mut at: u64,
) -> Result<(), IoErrorKind> {
    while !bytes.is_empty() {
        let written = file.write(bytes, at).map_err(kind_of)?;
        let rest = usize::try_from(written)
            .ok()
            .and_then(|len| bytes.get(len..));
        match rest {
            Some(rest) if written > 0 => bytes = rest,
            _ => return Err(IoErrorKind::Other),
        }
        at += written;
    }
    Ok(())
}

pub(super) fn read_exact(
    file: &Descriptor,
    mut dst: &mut [u8],
    mut at: u64,
) -> Result<(), IoErrorKind> {
    while !dst.is_empty() {
        let (bytes, _is_end) = file.read(dst.len() as u64, at).map_err(kind_of)?;
        if bytes.is_empty() {
            return Err(IoErrorKind::ShortRead);
        }
        let Some((filled, rest)) = dst.split_at_mut_checked(bytes.len()) else {
            return Err(IoErrorKind::Other);
        };
        filled.copy_from_slice(&bytes);
        dst = rest;
        at += bytes.len() as u64;
    }
    Ok(())
}

/// How many zeros to write after a log segment that ends at `end`. They double the segment's
/// length, within fixed bounds. The amount starts small because most instances write little, and
/// the zeros have to be read when the store is next opened.
pub(super) fn zeros_after(end: u64) -> usize {
    let bytes = usize::try_from(end).unwrap_or(usize::MAX);
    bytes.clamp(ZEROS_BYTES_MIN, ZEROS_BYTES_MAX)
}

/// Converts a host's error to the kinds that the engine distinguishes.
pub(super) fn kind_of(error: ErrorCode) -> IoErrorKind {
    match error {
        ErrorCode::NoEntry => IoErrorKind::NotFound,
        ErrorCode::Exist => IoErrorKind::Exists,
        ErrorCode::InsufficientSpace | ErrorCode::Quota | ErrorCode::FileTooLarge => {
            IoErrorKind::NoSpace
        }
        ErrorCode::Io => IoErrorKind::Media,
        ErrorCode::Interrupted => IoErrorKind::Interrupted,
        _ => IoErrorKind::Other,
    }
}

const ZEROS_BYTES_MIN: usize = 16 << 10;
const ZEROS_BYTES_MAX: usize = 256 << 10;
