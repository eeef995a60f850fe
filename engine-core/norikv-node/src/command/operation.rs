//! What a command does.
//!
//! **Invariant: no match on an operation or its kind has a wildcard arm.** So the compiler shows each
//! place that must decide about a new one.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{EditPlan, Expect, Step, Transaction, Walk};
use norikv_types::LogIndex;
use serde::{Deserialize, Serialize};

/// What a [`Command`](super::Command) does.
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

/// An [`Operation`] without its fields. The variants have the same order, and so the same tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub(super) enum Kind {
    Put,
    Delete,
    Increment,
    Transaction,
    Tick,
    Edit,
    DeleteRange,
    Expire,
}

impl Kind {
    /// Splits an encoded operation into its kind and its fields.
    pub(super) fn split(encoded: &[u8]) -> Option<(Self, &[u8])> {
        let (tag, fields) = encoded.split_at_checked(1)?;
        Some((postcard::from_bytes(tag).ok()?, fields))
    }
}

impl Operation {
    pub(super) const fn kind(&self) -> Kind {
        match self {
            Self::Put { .. } => Kind::Put,
            Self::Delete { .. } => Kind::Delete,
            Self::Increment { .. } => Kind::Increment,
            Self::Transaction(_) => Kind::Transaction,
            Self::Tick => Kind::Tick,
            Self::Edit { .. } => Kind::Edit,
            Self::DeleteRange { .. } => Kind::DeleteRange,
            Self::Expire { .. } => Kind::Expire,
        }
    }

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
            Self::Put { ttl_ms, .. } => ttl_ms.is_some(),
            Self::Increment { .. } | Self::Tick => false,
            Self::Transaction(transaction) => transaction.steps().any(|step| match step {
                Step::Put { ttl_ms, .. } => ttl_ms.is_some(),
                Step::Delete { .. } => true,
                Step::Get { .. } => false,
            }),
            Self::Delete { .. }
            | Self::Edit { .. }
            | Self::DeleteRange { .. }
            | Self::Expire { .. } => true,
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
