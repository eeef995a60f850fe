//! The released commands and their outcomes.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Expect, StepAnswer, Transaction};
use norikv_types::{Version, WallMs};
use serde::{Deserialize, Serialize};

use super::Frozen;
use crate::{CommandError, command};

frozen_struct! {
    #[deprecated(note = "use `command::Command`")]
    Command => command::Command = command::Command::new(command::Operation::Tick, None);
    stamp: WallMs,
    operation: Operation,
    idempotency: Option<Bytes>,
}

frozen_enum! {
    #[deprecated(note = "use `command::Operation`")]
    #[derive(Eq, Serialize, Deserialize)]
    Operation => command::Operation;
    Put { key: Bytes, value: Bytes, expect: Expect, ttl_ms: Option<u64> },
    Delete { key: Bytes, expect: Expect },
    Increment { key: Bytes, by: i64 },
    Transaction(inner: Transaction),
    Tick,
}

frozen_enum! {
    #[deprecated(note = "use `command::Outcome`")]
    #[derive(Eq, Serialize, Deserialize)]
    Outcome => command::Outcome;
    Written { version: Version },
    PreconditionFailed { actual: Option<Version> },
    IdempotencyMismatch,
    Noop,
    Skipped,
    Malformed,
    Counted { version: Version, value: i64 },
    NotANumber { actual: Version },
    Overflow { actual: Version },
    Transacted { version: Version, succeeded: bool, answers: Vec<StepAnswer> },
    AnswerTooLarge { bytes: u64 },
    IdempotencyExpired,
}

frozen_struct! {
    #[deprecated(note = "use `command::Decided`")]
    #[derive(Serialize, Deserialize)]
    Decided => command::Decided = command::Decided::new(Version::default(), command::Outcome::Noop);
    version: Version,
    outcome: Outcome,
}

impl Command {
    /// A write without a stamp yet.
    #[must_use]
    pub const fn new(operation: Operation, idempotency: Option<Bytes>) -> Self {
        Self {
            stamp: WallMs(0),
            operation,
            idempotency,
        }
    }

    /// The same command, without a stamp yet, for a value that expires at `end`.
    #[must_use]
    pub fn until(self, end: WallMs) -> Self {
        super::freeze(self.upgrade().until(end))
    }

    /// Its bytes in the log.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        self.clone().upgrade().encode()
    }

    /// Decodes a command that takes up all of `bytes`.
    ///
    /// # Errors
    /// [`CommandError::Malformed`], or [`CommandError::UnknownFormat`] for a later release's.
    pub fn decode(bytes: &[u8]) -> Result<Self, CommandError> {
        let command = command::Command::decode(bytes)?;
        let format = bytes.first().copied().unwrap_or_default();
        Self::downgrade(command).ok_or(CommandError::UnknownFormat(format))
    }

    /// The same encoded command with another stamp.
    #[must_use]
    pub fn stamped(encoded: Bytes, stamp: WallMs) -> Bytes {
        command::Command::stamped(encoded, stamp)
    }

    /// xxh3-64 of an encoded command without its times.
    #[must_use]
    pub fn fingerprint(encoded: &[u8]) -> u64 {
        command::Command::fingerprint(encoded)
    }
}

impl Operation {
    /// Every key that it names, those of both branches of a transaction included.
    pub fn keys(&self) -> impl Iterator<Item = &Bytes> {
        let (own, transaction) = match self {
            Self::Put { key, .. } | Self::Delete { key, .. } | Self::Increment { key, .. } => {
                (Some(key), None)
            }
            Self::Transaction(transaction) => (None, Some(transaction)),
            Self::Tick => (None, None),
        };
        own.into_iter()
            .chain(transaction.into_iter().flat_map(Transaction::keys))
    }
}
