//! The effect of a command on a single key.
//!
//! **Invariant: an operation is a pure function of the key's entry and the time.** A standalone
//! command, which reads the key and then writes conditionally, therefore follows the same rules as
//! a command in a transaction.

use bytes::{Bytes, BytesMut};
use norikv_types::WallMs;

use crate::reply::Reply;

/// The effect of a command on a single key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Operation {
    Get,
    GetAndDelete,
    /// Reads the value and changes its expiry time.
    GetAndExpire(Expiry),
    Exists,
    Length,
    Type,
    /// Reads the expiry time or the time to live.
    Remaining(Remaining),
    Delete,
    Append(Bytes),
    Add(i64),
    Expire {
        expiry: Expiry,
        condition: Option<ExpireCondition>,
    },
    Persist,
    Set(Set),
}

/// `SET` and its variants, such as `SETNX` and `GETSET`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Set {
    pub(crate) value: Bytes,
    /// `None`: the expiry time does not change.
    pub(crate) expiry: Option<Expiry>,
    /// `Some(true)`: the key must exist. `Some(false)`: it must not.
    pub(crate) exists: Option<bool>,
    pub(crate) answer: SetAnswer,
}

/// The form of the answer to a `SET`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SetAnswer {
    /// `OK`, or null if the condition did not hold.
    Word,
    /// 1, or 0 if the condition did not hold.
    Number,
    /// The previous value.
    Before,
}

/// When a value expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expiry {
    Never,
    /// This many milliseconds after the value is stored.
    In(u64),
    At(WallMs),
}

/// How an expiry time is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Remaining {
    /// Seconds if true, otherwise milliseconds.
    pub(crate) seconds: bool,
    /// Time since 1970 if true, otherwise time from now.
    pub(crate) absolute: bool,
}

/// The condition of `EXPIRE` on the current expiry time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpireCondition {
    /// `NX`: the key has no expiry time.
    None,
    /// `XX`: the key has an expiry time.
    Some,
    /// `GT`: the current expiry time is earlier than the new one.
    Earlier,
    /// `LT`: the current expiry time is later than the new one, or the key has no expiry time.
    Later,
}

/// A value and its expiry time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) value: Bytes,
    pub(crate) expiry: Expiry,
}

/// A change to a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change {
    Put(Entry),
    Delete,
}

impl Operation {
    /// Whether the operation depends on the key's entry.
    pub(crate) const fn reads(&self) -> bool {
        !matches!(
            self,
            Self::Set(Set {
                expiry: Some(_),
                exists: None,
                answer: SetAnswer::Word,
                ..
            })
        )
    }

    /// Applies the operation to a key whose current state is `entry`. Returns the reply and the
    /// change to store. The change is `None` if the key stays unchanged.
    pub(crate) fn apply(&self, entry: Option<&Entry>, now: WallMs) -> (Reply, Option<Change>) {
        let exists = Reply::Integer(i64::from(entry.is_some()));
        let value = || entry.map_or(Reply::Null, |entry| Reply::Bulk(entry.value.clone()));
        let delete = || entry.map(|_there| Change::Delete);
        match self {
            Self::Get => (value(), None),
            Self::GetAndDelete => (value(), delete()),
            Self::GetAndExpire(expiry) => {
                (value(), entry.map(|entry| entry.with_expiry(*expiry, now)))
            }
            Self::Exists => (exists, None),
            Self::Length => (
                Reply::count(entry.map_or(0, |entry| entry.value.len())),
                None,
            ),
            Self::Type => {
                let word = if entry.is_some() { "string" } else { "none" };
                (Reply::Simple(word), None)
            }
            Self::Remaining(how) => (how.to_reply(entry, now), None),
            Self::Delete => (exists, delete()),
            Self::Append(more) => {
                let before = entry.map_or(&[][..], |entry| &entry.value);
                let mut value = BytesMut::with_capacity(before.len() + more.len());
                value.extend_from_slice(before);
                value.extend_from_slice(more);
                let expiry = entry.map_or(Expiry::Never, |entry| entry.expiry);
                let (length, value) = (value.len(), value.freeze());
                (
                    Reply::count(length),
                    Some(Change::Put(Entry { value, expiry })),
                )
            }
            Self::Add(by) => add(entry, *by),
            Self::Expire { expiry, condition } => {
                let Some(entry) =
                    entry.filter(|entry| holds(*condition, entry.expiry, *expiry, now))
                else {
                    return (Reply::Integer(0), None);
                };
                (Reply::Integer(1), Some(entry.with_expiry(*expiry, now)))
            }
            Self::Persist => match entry {
                Some(entry) if entry.expiry != Expiry::Never => (
                    Reply::Integer(1),
                    Some(entry.with_expiry(Expiry::Never, now)),
                ),
                _ => (Reply::Integer(0), None),
            },
            Self::Set(set) => set.apply(entry, now),
        }
    }
}

impl Set {
    fn apply(&self, entry: Option<&Entry>, now: WallMs) -> (Reply, Option<Change>) {
        let holds = self.exists.is_none_or(|exists| exists == entry.is_some());
        let reply = match self.answer {
            SetAnswer::Before => {
                entry.map_or(Reply::Null, |entry| Reply::Bulk(entry.value.clone()))
            }
            SetAnswer::Number => Reply::Integer(i64::from(holds)),
            SetAnswer::Word if holds => Reply::OK,
            SetAnswer::Word => Reply::Null,
        };
        let before = entry.map_or(Expiry::Never, |entry| entry.expiry);
        let entry = Entry {
            value: self.value.clone(),
            expiry: Expiry::Never,
        };
        let change = entry.with_expiry(self.expiry.unwrap_or(before), now);
        (reply, holds.then_some(change))
    }
}

impl Entry {
    /// Returns the change that gives this value a new expiry time. If that time has already passed,
    /// the change deletes the key.
    fn with_expiry(&self, expiry: Expiry, now: WallMs) -> Change {
        let value = self.value.clone();
        match expiry.at(now) {
            Some(at) if at <= now => Change::Delete,
            _ => Change::Put(Self { value, expiry }),
        }
    }
}

impl Expiry {
    /// The absolute expiry time of a value that is stored at `now`.
    pub(crate) fn at(self, now: WallMs) -> Option<WallMs> {
        match self {
            Self::Never => None,
            Self::In(ms) => Some(WallMs(now.0.saturating_add(ms))),
            Self::At(at) => Some(at),
        }
    }
}

impl Remaining {
    /// Builds the reply. It is -2 if the key does not exist, and -1 if the key does not expire.
    fn to_reply(self, entry: Option<&Entry>, now: WallMs) -> Reply {
        let at = match entry.map(|entry| entry.expiry.at(now)) {
            None => return Reply::Integer(-2),
            Some(None) => return Reply::Integer(-1),
            Some(Some(at)) => at,
        };
        let ms = if self.absolute {
            at.0
        } else {
            at.0.saturating_sub(now.0)
        };
        // Redis rounds to the nearest second.
        let rounded = if self.seconds {
            ms.saturating_add(500) / 1_000
        } else {
            ms
        };
        Reply::Integer(i64::try_from(rounded).unwrap_or(i64::MAX))
    }
}

/// Whether `condition` allows changing a key's expiry time from `before` to `expiry`.
fn holds(condition: Option<ExpireCondition>, before: Expiry, expiry: Expiry, now: WallMs) -> bool {
    // Treat no expiry as the latest possible time.
    let [before, expiry] =
        [before, expiry].map(|expiry| expiry.at(now).unwrap_or(WallMs(u64::MAX)));
    match condition {
        None => true,
        Some(ExpireCondition::None) => before == WallMs(u64::MAX),
        Some(ExpireCondition::Some) => before != WallMs(u64::MAX),
        Some(ExpireCondition::Earlier) => before < expiry,
        Some(ExpireCondition::Later) => before > expiry,
    }
}

/// Increments a value inside a transaction. This follows the same rules as the node's own
/// increment, which is used outside transactions.
fn add(entry: Option<&Entry>, by: i64) -> (Reply, Option<Change>) {
    let text = entry.map_or(&b"0"[..], |entry| &entry.value);
    let number = core::str::from_utf8(text).ok().and_then(|text| {
        let number: i64 = text.parse().ok()?;
        (number.to_string() == text).then_some(number)
    });
    let Some(number) = number else {
        return (
            Reply::error("value is not an integer or out of range"),
            None,
        );
    };
    let Some(sum) = number.checked_add(by) else {
        return (Reply::error("increment or decrement would overflow"), None);
    };
    let (value, expiry) = (
        sum.to_string().into(),
        entry.map_or(Expiry::Never, |entry| entry.expiry),
    );
    (
        Reply::Integer(sum),
        Some(Change::Put(Entry { value, expiry })),
    )
}
