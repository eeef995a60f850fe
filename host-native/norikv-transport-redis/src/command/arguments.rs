//! Parses command arguments: numbers, times and options.

use bytes::Bytes;
use norikv_types::WallMs;

use super::Page;
use crate::operation::{ExpireCondition, Expiry, Set, SetAnswer};
use crate::reply::Reply;

pub(super) fn syntax() -> Reply {
    Reply::error("syntax error")
}

pub(super) fn integer(text: &[u8]) -> Result<i64, Reply> {
    let number = core::str::from_utf8(text)
        .ok()
        .and_then(|text| text.parse().ok());
    number.ok_or_else(|| Reply::error("value is not an integer or out of range"))
}

/// Parses an expiry time in `unit`, which is `EX`, `PX`, `EXAT` or `PXAT`. A negative time is
/// clamped to 0, which means already expired.
pub(super) fn parse_expiry(command: &str, unit: &[u8], time: &[u8]) -> Result<Expiry, Reply> {
    let (factor, absolute) = match &unit.to_ascii_lowercase()[..] {
        b"ex" => (1_000, false),
        b"px" => (1, false),
        b"exat" => (1_000, true),
        b"pxat" => (1, true),
        _ => return Err(syntax()),
    };
    let ms = integer(time)?
        .checked_mul(factor)
        .filter(|ms| *ms <= EXPIRY_MS_MAX);
    let ms = ms.ok_or_else(|| invalid_expiry(command))?;
    let ms = u64::try_from(ms).unwrap_or(0);
    Ok(if absolute {
        Expiry::At(WallMs(ms))
    } else {
        Expiry::In(ms)
    })
}

/// Like `parse_expiry`, but rejects 0 and negative times, as commands that store a value require.
pub(super) fn positive_expiry(command: &str, unit: &[u8], time: &[u8]) -> Result<Expiry, Reply> {
    match parse_expiry(command, unit, time)? {
        Expiry::In(0) | Expiry::At(WallMs(0)) => Err(invalid_expiry(command)),
        expiry => Ok(expiry),
    }
}

fn invalid_expiry(command: &str) -> Reply {
    Reply::error(format_args!("invalid expire time in '{command}' command"))
}

/// Parses the options of `EXPIRE`.
pub(super) fn expire_condition(options: &[Bytes]) -> Result<Option<ExpireCondition>, Reply> {
    let [option] = options else {
        return if options.is_empty() {
            Ok(None)
        } else {
            Err(syntax())
        };
    };
    Ok(Some(match &option.to_ascii_lowercase()[..] {
        b"nx" => ExpireCondition::None,
        b"xx" => ExpireCondition::Some,
        b"gt" => ExpireCondition::Earlier,
        b"lt" => ExpireCondition::Later,
        _ => {
            let option = option.escape_ascii();
            return Err(Reply::error(format_args!("Unsupported option {option}")));
        }
    }))
}

/// Parses `SET` with its options. Options that exclude each other are an error.
pub(super) fn set(value: Bytes, options: &[Bytes]) -> Result<Set, Reply> {
    let mut expiry = None;
    let mut exists = None;
    let mut answer = SetAnswer::Word;
    let mut options = options.iter();
    while let Some(option) = options.next() {
        match &option.to_ascii_lowercase()[..] {
            b"nx" if exists.is_none() => exists = Some(false),
            b"xx" if exists.is_none() => exists = Some(true),
            b"get" => answer = SetAnswer::Before,
            b"keepttl" if expiry.is_none() => expiry = Some(None),
            b"ex" | b"px" | b"exat" | b"pxat" if expiry.is_none() => {
                let time = options.next().ok_or_else(syntax)?;
                expiry = Some(Some(positive_expiry("set", option, time)?));
            }
            _ => return Err(syntax()),
        }
    }
    Ok(Set {
        value,
        expiry: expiry.unwrap_or(Some(Expiry::Never)),
        exists,
        answer,
    })
}

/// Parses `SCAN` with its options.
pub(super) fn page(cursor: &[u8], options: &[Bytes]) -> Result<Page, Reply> {
    let cursor = core::str::from_utf8(cursor)
        .ok()
        .and_then(|text| text.parse().ok());
    let mut page = Page {
        cursor: cursor.ok_or_else(|| Reply::error("invalid cursor"))?,
        pattern: Bytes::from_static(b"*"),
        count: 10,
        strings: true,
    };
    let (pairs, []) = options.as_chunks::<2>() else {
        return Err(syntax());
    };
    for [option, value] in pairs {
        match &option.to_ascii_lowercase()[..] {
            b"match" => page.pattern = value.clone(),
            b"count" => {
                let count = integer(value)?;
                // Clamp the count to `u32::MAX`.
                page.count = match count {
                    1.. => u32::try_from(count).unwrap_or(u32::MAX),
                    _ => return Err(syntax()),
                };
            }
            b"type" => page.strings = value.eq_ignore_ascii_case(b"string"),
            _ => return Err(syntax()),
        }
    }
    Ok(page)
}

/// The maximum expiry time. It is half of the node's limit of 2^63, because a relative time is
/// later added to the current time.
const EXPIRY_MS_MAX: i64 = i64::MAX >> 1;
