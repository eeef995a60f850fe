//! Rejects a transaction that is invalid in any state.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Operand, Step, Txn};
use crate::namespace::keys::check_key;
use crate::namespace::{KeyRange, Rejection, limits};

/// What some steps may write.
#[derive(Debug, Default)]
struct Writes<'a> {
    puts: Vec<&'a Bytes>,
    deletes: Vec<&'a KeyRange>,
}

impl Txn {
    pub(in crate::namespace) fn check(&self) -> Result<(), Rejection> {
        // This comes first, since it bounds the cost of the other checks.
        self.check_shape(limits::STEPS, limits::DEPTH)?;
        if self.parts() > limits::PARTS {
            return Err(Rejection::TooManySteps);
        }
        let mut bytes = 0;
        for comparison in self.all_comparisons() {
            comparison.keys.check()?;
            bytes += comparison.keys.bytes();
            if let Operand::Value(value) = &comparison.operand {
                bytes += value.len();
            }
        }
        for step in self.steps() {
            bytes += match step {
                Step::Range(range) => range.keys.check().map(|()| range.keys.bytes())?,
                Step::Delete(delete) => delete.keys.check().map(|()| delete.keys.bytes())?,
                Step::Put(put) => {
                    check_key(&put.key)?;
                    put.key.len() + put.value.as_ref().map_or(0, Bytes::len)
                }
                Step::Txn(_) => 0,
            };
        }
        if bytes > limits::REQUEST_BYTES {
            return Err(Rejection::RequestTooLarge);
        }
        self.possible_writes().map(drop)
    }

    fn check_shape(&self, steps_max: usize, depth_max: usize) -> Result<(), Rejection> {
        let width = (self.comparisons.len()).max(self.success.len().max(self.failure.len()));
        if width > steps_max || depth_max == 0 {
            return Err(Rejection::TooManySteps);
        }
        for step in self.success.iter().chain(&self.failure) {
            if let Step::Txn(nested) = step {
                nested.check_shape(steps_max - width, depth_max - 1)?;
            }
        }
        Ok(())
    }

    /// The writes of both branches. Fails if one run could change a key twice.
    fn possible_writes(&self) -> Result<Writes<'_>, Rejection> {
        // Only one branch runs, so the two cannot conflict.
        let mut writes = Writes::of_branch(&self.success)?;
        writes.append(Writes::of_branch(&self.failure)?);
        Ok(writes)
    }
}

impl<'a> Writes<'a> {
    fn of_branch(steps: &'a [Step]) -> Result<Self, Rejection> {
        let mut earlier = Self::default();
        for step in steps {
            let mut current = Self::default();
            match step {
                Step::Range(_) => {}
                Step::Put(put) => current.puts.push(&put.key),
                Step::Delete(delete) => current.deletes.push(&delete.keys),
                Step::Txn(nested) => current = nested.possible_writes()?,
            }
            // Deletions may overlap each other: the later one finds nothing.
            if current.puts.iter().any(|key| earlier.puts.contains(key))
                || current.deletes_a_put_of(&earlier)
                || earlier.deletes_a_put_of(&current)
            {
                return Err(Rejection::DuplicateKey);
            }
            earlier.append(current);
        }
        Ok(earlier)
    }

    fn deletes_a_put_of(&self, other: &Self) -> bool {
        (self.deletes.iter()).any(|keys| other.puts.iter().any(|key| keys.contains(key)))
    }

    fn append(&mut self, other: Self) {
        self.puts.extend(other.puts);
        self.deletes.extend(other.deletes);
    }
}
