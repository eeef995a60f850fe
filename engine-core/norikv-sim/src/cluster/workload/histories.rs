//! All answers that clients got, by kind of key.
//!
//! **Invariant: keys of one kind have one model, and each key is judged by itself**, the keys of one
//! tag together.

use alloc::format;
use alloc::string::String;
use core::fmt::Debug;

use norikv_testkit::{
    Counter, CounterInput, CounterOutput, History, Model, MortalInput, MortalKey, OperationId,
    Transaction, TransactionOutput, Transactions, ValueId, Verdict, VersionedInput, VersionedKey,
    VersionedOutput, describe, draw, linearizable,
};
use norikv_types::Version;

/// The kinds of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Space {
    /// Plain ones.
    Keys,
    /// Those whose values expire.
    Mortals,
    /// Those that hold numbers.
    Numbers,
    /// Those of transactions.
    Tags,
}

type KeyInput = VersionedInput<ValueId, Version>;
type KeyOutput = VersionedOutput<ValueId, Version>;

/// A history for each kind.
#[derive(Debug)]
pub(crate) struct Histories {
    pub(crate) keys: History<u32, KeyInput, KeyOutput>,
    pub(crate) mortals: History<u32, MortalInput<ValueId, Version>, KeyOutput>,
    pub(crate) numbers: History<u32, CounterInput, CounterOutput>,
    pub(crate) tags: History<u32, Transaction<u8, ValueId>, TransactionOutput<ValueId>>,
}

/// The verdict on the histories.
pub(crate) enum Judged {
    Yes,
    /// The checker reached its limit at this key.
    Unknown {
        key: u32,
    },
    /// No order of the operations explains the answers.
    No {
        key: u32,
        /// The operations that matter, one a line.
        text: String,
        /// The same as a drawing.
        svg: String,
    },
}

impl Histories {
    pub(crate) const fn new() -> Self {
        Self {
            keys: History::new(),
            mortals: History::new(),
            numbers: History::new(),
            tags: History::new(),
        }
    }

    /// An operation had no effect, for sure.
    pub(crate) fn refused(&mut self, space: Space, id: OperationId) {
        match space {
            Space::Keys => self.keys.refused(id),
            Space::Mortals => self.mortals.refused(id),
            Space::Numbers => self.numbers.refused(id),
            Space::Tags => self.tags.refused(id),
        }
    }

    /// Judges all histories, up to the first that no order explains.
    pub(crate) fn judge(&self) -> Judged {
        let keys = judge(&self.keys, &VersionedKey::new(), "key");
        let ends = || judge(&self.mortals, &MortalKey::new(), "key for values that end");
        keys.or(ends)
            .or(|| judge(&self.numbers, &Counter, "number"))
            .or(|| judge(&self.tags, &Transactions::new(), "tag"))
    }
}

impl Judged {
    /// The worse of the two verdicts; the other is only computed if it can matter.
    fn or(self, other: impl FnOnce() -> Self) -> Self {
        match self {
            Self::Yes => other(),
            Self::Unknown { key } => match other() {
                Self::Yes => Self::Unknown { key },
                other => other,
            },
            Self::No { .. } => self,
        }
    }
}

impl Space {
    /// The first number for keys of this kind, so that no two kinds share one.
    pub(crate) const fn first_key(self) -> u32 {
        (self as u32) << 24
    }
}

fn judge<M>(history: &History<u32, M::Input, M::Output>, model: &M, kind: &str) -> Judged
where
    M: Model,
    M::Input: Debug,
    M::Output: Debug,
{
    match linearizable(history, model) {
        Verdict::Yes => Judged::Yes,
        Verdict::Unknown { key } => Judged::Unknown { key },
        Verdict::No(violation) => Judged::No {
            key: violation.key,
            text: describe(&format!("{kind} {}", violation.key), history, &violation),
            svg: draw(history, &violation),
        },
    }
}
