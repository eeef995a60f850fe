//! Commands: the writes in the replicated log.
//!
//! **Invariant: applying the same commands in the same order gives the same state and the same
//! outcomes on every replica.** The outcome depends only on the command, which includes the time,
//! and on the replicated state.
//!
//! Layout: one byte format version (2) ‖ stamp u64 little-endian ‖ the operation in postcard ‖ the
//! idempotency key in postcard (`00`, or `01` ‖ length varint ‖ bytes). The stamp has a fixed
//! place, so that a leader can stamp a command without decoding it.
//!
//! Format 3 has a second u64 after the stamp, `since`: every write that was executed under this
//! idempotency key has a stamp at or above it. A group that has forgotten newer keys refuses the
//! command. Until a leader stamps the command, the field holds the key's age in milliseconds.
//!
//! Format 4 has nine more bytes after `since`: whether `since` is set, and the tenant that owns the
//! idempotency key.
//!
//! Format 5 has the layout of format 4, with two flags in that byte: 1 if `since` is set, and 2 if
//! the tenant is. It has further operations and rules; see [`Command::tracked`].
//!
//! The time to live of a value counts from the stamp. A put with an absolute expiry time travels to
//! the leader with that time in the stamp field and the top bit set ([`Command::until`]). The
//! leader sets its own stamp and computes the time to live. No stamp in the log has the top bit
//! set.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use norikv_placement::Tenant;
use norikv_protocol::{EditPlan, EditResult, Expect, Step, StepAnswer, Transaction, Walk, Walked};
use norikv_types::{LogIndex, Version, WallMs};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// One replicated write.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Command {
    /// The wall clock of the leader that proposed it; 0 if the leader did not know the time.
    pub stamp: WallMs,
    /// What it does.
    pub operation: Operation,
    /// The client's idempotency key, at most 256 bytes: a repetition changes nothing and gets the
    /// answer of the first write.
    pub idempotency: Option<Bytes>,
    /// The owner of the idempotency key; `None` in formats 2 and 3, where all clients share the keys.
    pub tenant: Option<Tenant>,
    /// Whether it has format 5, in which the group marks removals and sets timers for expiries.
    pub tracked: bool,
}

/// What a [`Command`] does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Operation {
    /// Stores a value.
    Put {
        /// The key.
        key: Bytes,
        /// The value.
        value: Bytes,
        /// The precondition of the operation.
        expect: Expect,
        /// Time to live from when it is applied, in milliseconds of the replicated time.
        ttl_ms: Option<u64>,
    },
    /// Removes a key.
    Delete {
        /// The key.
        key: Bytes,
        /// The precondition of the operation.
        expect: Expect,
    },
    /// Adds to a decimal number; an absent key counts as 0. The time of expiry stays the same.
    Increment {
        /// The key.
        key: Bytes,
        /// What to add; may be negative.
        by: i64,
    },
    /// Executes one of two lists of steps atomically.
    Transaction(Transaction),
    /// Only advances the replicated time, by its stamp.
    Tick,
    /// Changes values or their expiry in place. Format 5.
    Edit {
        /// How far the group's time is ahead of the times of day in `plan`. The leader sets it.
        lead_ms: u64,
        /// The size limit of a value.
        value_bytes_max: u32,
        /// The guards and the steps.
        plan: EditPlan,
    },
    /// Removes the keys of one step of a walk. Format 5.
    DeleteRange {
        /// Keys written after this index stay.
        up_to: LogIndex,
        /// The step.
        walk: Box<Walk>,
    },
    /// Announces to watches that values have expired. Only a leader makes it. Format 5.
    Expire {
        /// The keys whose timers were due when the leader read them.
        keys: Vec<Bytes>,
    },
}

/// The outcome of one applied entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Outcome {
    /// The write happened, now or when its idempotency key was first seen.
    Written {
        /// The version it made.
        version: Version,
    },
    /// The condition of the compare-and-set does not hold; nothing changed.
    PreconditionFailed {
        /// The key's current version; `None` when the key is absent.
        actual: Option<Version>,
    },
    /// The idempotency key was used for another request; nothing changed.
    IdempotencyMismatch,
    /// The entry holds no command: a leader's first entry.
    Noop,
    /// The entry was applied before a restart; nothing changed.
    Skipped,
    /// The bytes are not a command of a known format; nothing changed. The same on every replica.
    Malformed,
    /// The number was incremented.
    Counted {
        /// The version it made.
        version: Version,
        /// The new number.
        value: i64,
    },
    /// The value is not a decimal number; nothing changed.
    NotANumber {
        /// Its version.
        actual: Version,
    },
    /// The sum has more than 64 bits; nothing changed.
    Overflow {
        /// The version of the number.
        actual: Version,
    },
    /// One branch of the transaction was carried out.
    Transacted {
        /// The version of every key that the transaction wrote.
        version: Version,
        /// Whether every comparison held, in which case the first branch ran.
        succeeded: bool,
        /// One for each step, in order.
        answers: Vec<StepAnswer>,
    },
    /// The values that a transaction reads exceed the size limit of an answer; nothing changed.
    AnswerTooLarge {
        /// Its length.
        bytes: u64,
    },
    /// The group has forgotten idempotency keys that are newer than this one, so it may have
    /// executed this write before; nothing changed.
    IdempotencyExpired,
    /// The steps of the edit ran.
    Edited {
        /// The version of every key that the edit wrote.
        version: Version,
        /// One for each step, in order.
        results: Vec<EditResult>,
    },
    /// The edit reads or stores too much; nothing changed.
    EditTooLarge {
        /// The size that exceeded its limit.
        bytes: u64,
    },
    /// The keys of the step were removed.
    RangeDeleted {
        /// The version of the deletions.
        version: Version,
        /// Their number, and where the next step starts.
        walked: Walked,
    },
}

/// An applied entry and its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Decided {
    /// The entry's (term, index).
    pub version: Version,
    /// Its outcome.
    pub outcome: Outcome,
}

/// Why bytes are not a [`Command`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CommandError {
    /// The first byte names a format that this version does not know.
    #[error("command of format {0}, this version reads formats {FORMAT} to {FORMAT_TRACKED}")]
    UnknownFormat(u8),
    /// The bytes are truncated, have trailing data, or contain an invalid value.
    #[error("malformed command of {len} bytes")]
    Malformed {
        /// Bytes given.
        len: u64,
    },
}

impl Decided {
    /// The `outcome` of the entry at `version`.
    #[must_use]
    pub const fn new(version: Version, outcome: Outcome) -> Self {
        Self { version, outcome }
    }
}

impl Command {
    /// A write without a stamp yet.
    #[must_use]
    pub const fn new(operation: Operation, idempotency: Option<Bytes>) -> Self {
        Self {
            stamp: WallMs(0),
            operation,
            idempotency,
            tenant: None,
            tracked: false,
        }
    }

    /// The same command, without a stamp yet, for a value that expires at `end`. A leader that does
    /// not support absolute expiry times uses the command's time to live instead.
    #[must_use]
    pub fn until(self, end: WallMs) -> Self {
        Self {
            stamp: WallMs(end.0 | UNTIL),
            ..self
        }
    }

    /// The time of day at which the value of an encoded, unstamped command expires, if it has one.
    pub(crate) fn end(encoded: &[u8]) -> Option<WallMs> {
        let stamp = Self::stamp_of(encoded).0;
        (stamp & UNTIL != 0).then_some(WallMs(stamp & !UNTIL))
    }

    /// The same encoded command with another [`end`](Self::end).
    pub(crate) fn with_end(encoded: Bytes, end: WallMs) -> Bytes {
        with_number(encoded, STAMP_AT, end.0.min(!UNTIL) | UNTIL)
    }

    /// The stamp of an encoded command; 0 for bytes that are not a command.
    pub(crate) fn stamp_of(encoded: &[u8]) -> WallMs {
        match encoded.split_first() {
            Some((&(FORMAT..=FORMAT_TRACKED), rest)) => {
                let stamp = rest.first_chunk().copied().unwrap_or_default();
                WallMs(u64::from_le_bytes(stamp))
            }
            _ => WallMs(0),
        }
    }

    /// The field `since`: a lower bound on the replicated time at which the idempotency
    /// key was created. Before a leader stamps the command it is the key's age in milliseconds.
    pub(crate) fn since_of(encoded: &[u8]) -> Option<u64> {
        let since = encoded.get(SINCE_AT..)?.first_chunk()?;
        let is_set = match *encoded.first()? {
            FORMAT_WITH_SINCE => true,
            FORMAT_WITH_TENANT | FORMAT_TRACKED => *encoded.get(FLAGS_AT)? & HAS_SINCE != 0,
            _ => false,
        };
        is_set.then(|| u64::from_le_bytes(*since))
    }

    /// The same encoded command with another `since`, if it has that field.
    pub(crate) fn with_since(encoded: Bytes, since: u64) -> Bytes {
        match Self::since_of(&encoded) {
            Some(_) => with_number(encoded, SINCE_AT, since),
            None => encoded,
        }
    }

    /// Whether an encoded, unstamped command may have times of day in it.
    pub(crate) fn has_times_of_day(encoded: &[u8]) -> bool {
        Self::end(encoded).is_some() || body_of(encoded).first() == Some(&EDIT)
    }

    /// The same encoded edit for a group whose time is `ahead_ms` ahead; `None` for other commands.
    pub(crate) fn with_lead(encoded: &[u8], ahead_ms: u64) -> Option<Bytes> {
        let mut command = Self::decode(encoded).ok()?;
        let Operation::Edit { lead_ms, .. } = &mut command.operation else {
            return None;
        };
        *lead_ms = ahead_ms;
        Some(command.encode_since(Self::since_of(encoded)))
    }

    /// The prefix of the keys that an encoded command changes without naming them, if it does.
    pub(crate) fn prefix_of(encoded: &[u8]) -> Option<&[u8]> {
        let fields = body_of(encoded).strip_prefix(&[DELETE_RANGE])?;
        let ((_, prefix), _) = postcard::take_from_bytes::<(LogIndex, &[u8])>(fields).ok()?;
        Some(prefix)
    }

    /// Whether an encoded command may store much more than its own size.
    pub(crate) fn may_expand(encoded: &[u8]) -> bool {
        matches!(body_of(encoded).first(), Some(&(EDIT | DELETE_RANGE)))
    }

    /// An upper bound on the timers that an encoded command adds. It does not decode the command.
    pub(crate) fn timers_max(encoded: &[u8]) -> u32 {
        match body_of(encoded).split_first() {
            _ if encoded.first() != Some(&FORMAT_TRACKED) => 0,
            Some((&PUT, _)) => 1,
            // Each step takes more than four bytes, and an edit has more of them than a transaction.
            Some((&(TRANSACTION | EDIT), steps)) => {
                u32::try_from((steps.len() / 4).min(EditPlan::STEPS_MAX)).unwrap_or(u32::MAX)
            }
            _ => 0,
        }
    }

    /// Calls `with` for each key that an encoded command names. A single key is not copied.
    pub(crate) fn for_each_key(encoded: &[u8], mut with: impl FnMut(&[u8])) {
        match body_of(encoded).split_first() {
            Some((&(PUT | DELETE | INCREMENT), rest)) => {
                if let Ok((key, _)) = postcard::take_from_bytes::<&[u8]>(rest) {
                    with(key);
                }
            }
            _ => {
                if let Ok(command) = Self::decode(encoded) {
                    command.operation.keys().for_each(|key| with(key));
                }
            }
        }
    }

    /// Its bytes in the log.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        self.encode_since(None)
    }

    /// The same, with `since` (see [`since_of`](Self::since_of)).
    pub(crate) fn encode_since(&self, since: Option<u64>) -> Bytes {
        let mut bytes = Vec::with_capacity(self.operation.bytes() + 96);
        let format = match (self.tenant, since) {
            _ if self.tracked => FORMAT_TRACKED,
            (Some(_), _) => FORMAT_WITH_TENANT,
            (None, Some(_)) => FORMAT_WITH_SINCE,
            (None, None) => FORMAT,
        };
        bytes.push(format);
        bytes.extend_from_slice(&self.stamp.0.to_le_bytes());
        if format != FORMAT {
            bytes.extend_from_slice(&since.unwrap_or(0).to_le_bytes());
        }
        if format >= FORMAT_WITH_TENANT {
            let has_tenant = self
                .tenant
                .filter(|_| self.tracked)
                .map_or(0, |_| HAS_TENANT);
            bytes.push(since.map_or(0, |_| HAS_SINCE) | has_tenant);
            bytes.extend_from_slice(&self.tenant.unwrap_or_default().to_bytes());
        }
        match postcard::to_extend(&(&self.operation, &self.idempotency), bytes) {
            Ok(bytes) => bytes.into(),
            Err(error) => unreachable!("a growing buffer takes every command: {error}"),
        }
    }

    /// Decodes a command that takes up all of `bytes`.
    ///
    /// # Errors
    /// [`CommandError::UnknownFormat`] and [`CommandError::Malformed`].
    pub fn decode(bytes: &[u8]) -> Result<Self, CommandError> {
        let malformed = CommandError::Malformed {
            len: bytes.len() as u64,
        };
        match bytes.first() {
            Some(&(FORMAT..=FORMAT_TRACKED)) => {}
            Some(&format) => return Err(CommandError::UnknownFormat(format)),
            None => return Err(malformed),
        }
        match postcard::take_from_bytes(body_of(bytes)) {
            Ok(((operation, idempotency), [])) => {
                Ok(Self::with_head(bytes, operation, idempotency))
            }
            Ok(_) | Err(_) => Err(malformed),
        }
    }

    /// Like [`decode`](Self::decode), but a put shares the memory of `bytes`.
    pub(crate) fn decode_shared(bytes: &Bytes) -> Result<Self, CommandError> {
        type Fields<'a> = (&'a [u8], &'a [u8], Expect, Option<u64>, Option<&'a [u8]>);
        if let Some(&(FORMAT..=FORMAT_TRACKED)) = bytes.first()
            && let Some(fields) = body_of(bytes).strip_prefix(&[PUT])
            && let Ok((fields, [])) = postcard::take_from_bytes::<Fields<'_>>(fields)
        {
            let (key, value, expect, ttl_ms, idempotency) = fields;
            let (key, value) = (bytes.slice_ref(key), bytes.slice_ref(value));
            let operation = Operation::Put {
                key,
                value,
                expect,
                ttl_ms,
            };
            let idempotency = idempotency.map(|key| bytes.slice_ref(key));
            return Ok(Self::with_head(bytes, operation, idempotency));
        }
        Self::decode(bytes)
    }

    /// A command with the stamp, the tenant and the format of `encoded`.
    fn with_head(encoded: &[u8], operation: Operation, idempotency: Option<Bytes>) -> Self {
        Self {
            stamp: Self::stamp_of(encoded),
            operation,
            idempotency,
            tenant: tenant_of(encoded),
            tracked: encoded.first() == Some(&FORMAT_TRACKED),
        }
    }

    /// The same encoded command with another stamp. Bytes that are not shared are not copied; bytes
    /// that are not a command are returned unchanged.
    #[must_use]
    pub fn stamped(encoded: Bytes, stamp: WallMs) -> Bytes {
        if let Some(end) = Self::end(&encoded)
            && let Some(stamped) = Self::stamped_until(&encoded, stamp, end)
        {
            return stamped;
        }
        match encoded.first() {
            Some(&(FORMAT..=FORMAT_TRACKED)) => with_number(encoded, STAMP_AT, stamp.0),
            _ => encoded,
        }
    }

    /// Stamps a put whose value expires at `end`. Stamp and time to live always add up to `end`,
    /// even if that has passed, so that a retry can be distinguished from a different request.
    fn stamped_until(encoded: &[u8], stamp: WallMs, end: WallMs) -> Option<Bytes> {
        let mut command = Self::decode(encoded).ok()?;
        let Operation::Put { ttl_ms, .. } = &mut command.operation else {
            return None;
        };
        command.stamp = stamp.min(end);
        *ttl_ms = Some(end.0 - command.stamp.0);
        Some(command.encode_since(Self::since_of(encoded)))
    }

    /// The fingerprint that it would have with `stamp` and the same time of expiry.
    pub(crate) fn fingerprint_at(&self, stamp: WallMs) -> Option<u64> {
        let mut command = self.clone();
        let Operation::Put {
            ttl_ms: Some(ttl), ..
        } = &mut command.operation
        else {
            return None;
        };
        let end = self.stamp.0.checked_add(*ttl)?;
        *ttl = end.checked_sub(stamp.0)?;
        Some(Self::fingerprint(&command.encode()))
    }

    /// xxh3-64 of an encoded command without its times and tenant. An idempotency key that comes back with
    /// another fingerprint was used for another request.
    #[must_use]
    pub fn fingerprint(encoded: &[u8]) -> u64 {
        let body = body_of(encoded);
        match postcard::take_from_bytes::<(u8, u64)>(body) {
            // The first field of these may differ between two attempts.
            Ok(((tag @ (EDIT | DELETE_RANGE), _), rest)) => xxh3_64_with_seed(rest, tag.into()),
            _ => xxh3_64(body),
        }
    }
}

fn tenant_of(encoded: &[u8]) -> Option<Tenant> {
    let tenant = encoded.get(TENANT_AT..)?.first_chunk()?;
    let is_set = match *encoded.first()? {
        FORMAT_WITH_TENANT => true,
        FORMAT_TRACKED => *encoded.get(FLAGS_AT)? & HAS_TENANT != 0,
        _ => false,
    };
    is_set.then(|| Tenant::from_bytes(*tenant))
}

/// The operation and the idempotency key of an encoded command.
fn body_of(encoded: &[u8]) -> &[u8] {
    let at = match encoded.first() {
        Some(&FORMAT_WITH_SINCE) => SINCE_AT + 8,
        Some(&(FORMAT_WITH_TENANT | FORMAT_TRACKED)) => TENANT_AT + 8,
        _ => SINCE_AT,
    };
    encoded.get(at..).unwrap_or_default()
}

/// The same bytes with `number` at `at`. Bytes that are not shared are not copied.
fn with_number(encoded: Bytes, at: usize, number: u64) -> Bytes {
    let mut bytes = match encoded.try_into_mut() {
        Ok(own) => own,
        Err(shared) => BytesMut::from(shared.as_ref()),
    };
    if let Some(place) = bytes.get_mut(at..at + 8) {
        place.copy_from_slice(&number.to_le_bytes());
    }
    bytes.freeze()
}

impl Operation {
    /// Every key that it names, those of both branches of a transaction included.
    pub fn keys(&self) -> impl Iterator<Item = &Bytes> {
        let (own, transaction, edit) = match self {
            Self::Put { key, .. } | Self::Delete { key, .. } | Self::Increment { key, .. } => {
                (core::slice::from_ref(key), None, None)
            }
            Self::Transaction(transaction) => (&[][..], Some(transaction), None),
            Self::Expire { keys } => (&keys[..], None, None),
            Self::Edit { plan, .. } => (&[][..], None, Some(plan)),
            Self::Tick | Self::DeleteRange { .. } => (&[][..], None, None),
        };
        own.iter()
            .chain(transaction.into_iter().flat_map(Transaction::keys))
            .chain(edit.into_iter().flat_map(EditPlan::keys))
    }

    /// Whether it may remove a key, now or by an expiry.
    pub(crate) fn may_remove(&self) -> bool {
        match self {
            Self::Put { ttl_ms: None, .. } | Self::Increment { .. } | Self::Tick => false,
            Self::Transaction(transaction) => transaction.steps().any(|step| {
                matches!(
                    step,
                    Step::Put {
                        ttl_ms: Some(_),
                        ..
                    } | Step::Delete { .. }
                )
            }),
            _ => true,
        }
    }

    /// Bytes of its keys and values.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Put { key, value, .. } => key.len() + value.len(),
            Self::Delete { key, .. } | Self::Increment { key, .. } => key.len(),
            Self::Transaction(transaction) => transaction.bytes(),
            Self::Edit { plan, .. } => plan.bytes(),
            Self::DeleteRange { walk, .. } => walk.prefix.len(),
            Self::Expire { keys } => keys.iter().map(Bytes::len).sum(),
            Self::Tick => 0,
        }
    }
}

/// Version of the layout.
const FORMAT: u8 = 2;
/// Version of the layout with `since`.
const FORMAT_WITH_SINCE: u8 = 3;
/// Version of the layout with `since` and a tenant.
const FORMAT_WITH_TENANT: u8 = 4;
/// Version of the same layout with the rules of [`Command::tracked`].
const FORMAT_TRACKED: u8 = 5;
/// Marks a stamp that holds the time of expiry, until a leader stamps the command.
pub(crate) const UNTIL: u64 = 1 << 63;
/// Where the stamp is.
const STAMP_AT: usize = 1;
/// Where `since` is, or the operation in format 2.
const SINCE_AT: usize = 9;
/// Where formats 4 and 5 say which fields are set.
const FLAGS_AT: usize = 17;
const HAS_SINCE: u8 = 1;
const HAS_TENANT: u8 = 2;
/// Where the tenant is in formats 4 and 5.
const TENANT_AT: usize = 18;
/// The tags (first bytes) of the operations whose encoding begins with their only key.
const PUT: u8 = 0;
const DELETE: u8 = 1;
const INCREMENT: u8 = 2;
/// The tag of a transaction.
const TRANSACTION: u8 = 3;
/// The tags of the operations whose encoding begins with a number.
const EDIT: u8 = 5;
const DELETE_RANGE: u8 = 6;

#[cfg(test)]
mod tests;
