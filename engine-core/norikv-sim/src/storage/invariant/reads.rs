//! **A read returns the model's value for the current state or for the read's snapshot.** This
//! holds during flushes and compactions and after every crash. A read may fail only if the disk is
//! damaged, and then with a typed error that names the object and the range.

use alloc::format;
use alloc::string::{String, ToString};

use bytes::Bytes;
use nori_lsm::Error;

use crate::storage::StorageViolation;

/// Compares one value with the model's.
pub(in crate::storage) fn check_value(
    what: &'static str,
    key: &[u8],
    got: Option<&Bytes>,
    expected: Option<&Bytes>,
) -> Result<(), StorageViolation> {
    if got == expected {
        return Ok(());
    }
    Err(StorageViolation::WrongValue {
        what,
        key: key.escape_ascii().to_string(),
        got: show(got),
        expected: show(expected),
    })
}

/// Compares an iterator's next pair with the model's next pair.
pub(in crate::storage) fn check_pair(
    what: &'static str,
    got: Option<&(Bytes, Bytes)>,
    expected: Option<&(Bytes, Bytes)>,
) -> Result<(), StorageViolation> {
    if got == expected {
        return Ok(());
    }
    let show_pair = |pair: Option<&(Bytes, Bytes)>| match pair {
        None => String::from("the end"),
        Some((key, value)) => format!("{}: {}", key.escape_ascii(), show(Some(value))),
    };
    let key = expected.or(got).map(|(key, _)| key.escape_ascii());
    Err(StorageViolation::WrongValue {
        what,
        key: key.map(|key| key.to_string()).unwrap_or_default(),
        got: show_pair(got),
        expected: show_pair(expected),
    })
}

/// Compares a sequence of pairs with the model's.
pub(in crate::storage) fn check_pairs(
    what: &'static str,
    got: impl IntoIterator<Item = (Bytes, Bytes)>,
    expected: impl IntoIterator<Item = (Bytes, Bytes)>,
) -> Result<(), StorageViolation> {
    let mut expected = expected.into_iter();
    let mut got = got.into_iter().map(Some).chain([None]);
    got.try_for_each(|pair| check_pair(what, pair.as_ref(), expected.next().as_ref()))
}

/// Whether `error` identifies the damaged object or bytes.
pub(in crate::storage) const fn identifies_damage(error: &Error) -> bool {
    match error {
        Error::Corrupt { .. } | Error::Unsupported { .. } => true,
        Error::Table(error) => match error {
            nori_sstable::Error::Corrupt { .. } | nori_sstable::Error::Unsupported { .. } => true,
            nori_sstable::Error::Io(error) => error.object.is_some(),
            _ => false,
        },
        Error::Log(error) => match error {
            nori_wal::Error::Corrupt(_) | nori_wal::Error::Version { .. } => true,
            nori_wal::Error::Io(error) => error.object.is_some(),
            _ => false,
        },
        Error::Io(error) => error.object.is_some(),
        _ => false,
    }
}

fn show(value: Option<&Bytes>) -> String {
    match value {
        None => String::from("absent"),
        Some(value) if value.len() <= 24 => value.escape_ascii().to_string(),
        Some(value) => format!("{}… ({} bytes)", value[..24].escape_ascii(), value.len()),
    }
}
