//! The serialized form of a transaction: its steps in post-order.
//!
//! A derived decoder would recurse once per level, so a few kilobytes could overflow the stack.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Comparison, Delete, Put, Step, Txn};
use crate::namespace::{Range, limits};

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Flat(Vec<Part>);

#[derive(Debug, Serialize, Deserialize)]
enum Part {
    Range(Range),
    Put(Put),
    Delete(Delete),
    /// Its steps precede it, first those of `success`.
    Txn {
        comparisons: Vec<Comparison>,
        success: usize,
        failure: usize,
    },
}

impl Flat {
    fn push(&mut self, txn: Txn) {
        let (success, failure) = (txn.success.len(), txn.failure.len());
        for step in txn.success.into_iter().chain(txn.failure) {
            match step {
                Step::Range(range) => self.0.push(Part::Range(range)),
                Step::Put(put) => self.0.push(Part::Put(put)),
                Step::Delete(delete) => self.0.push(Part::Delete(delete)),
                Step::Txn(nested) => self.push(nested),
            }
        }
        self.0.push(Part::Txn {
            comparisons: txn.comparisons,
            success,
            failure,
        });
    }
}

impl From<Txn> for Flat {
    fn from(txn: Txn) -> Self {
        let mut flat = Self::default();
        flat.push(txn);
        flat
    }
}

impl TryFrom<Flat> for Txn {
    type Error = &'static str;

    fn try_from(Flat(parts): Flat) -> Result<Self, Self::Error> {
        const MALFORMED: &str = "a transaction's steps do not form a tree of the allowed depth";
        // The steps that have no parent yet, and the levels of transactions in each.
        let (mut steps, mut depths) = (Vec::new(), Vec::new());
        for part in parts {
            let (step, depth) = match part {
                Part::Range(range) => (Step::Range(range), 0),
                Part::Put(put) => (Step::Put(put), 0),
                Part::Delete(delete) => (Step::Delete(delete), 0),
                Part::Txn {
                    comparisons,
                    success,
                    failure,
                } => {
                    let failure_at = steps.len().checked_sub(failure).ok_or(MALFORMED)?;
                    let success_at = failure_at.checked_sub(success).ok_or(MALFORMED)?;
                    let failure = steps.drain(failure_at..).collect();
                    let txn = Self::new(comparisons, steps.drain(success_at..).collect(), failure);
                    let depth = depths.drain(success_at..).max().unwrap_or(0) + 1;
                    (Step::Txn(txn), depth)
                }
            };
            if depth > limits::DEPTH {
                return Err(MALFORMED);
            }
            steps.push(step);
            depths.push(depth);
        }
        match steps.pop() {
            Some(Step::Txn(txn)) if steps.is_empty() => Ok(txn),
            _ => Err(MALFORMED),
        }
    }
}
