//! A counter with read and add.

use super::Model;

/// A counter; 0 at first. An addition that took effect twice shows in every later answer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counter;

/// An operation on the counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CounterInput {
    /// Reads the value.
    Read,
    /// Adds this number.
    Add(i64),
}

/// The value of a counter after the operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CounterOutput(pub i64);

impl Model for Counter {
    type Input = CounterInput;
    type Output = CounterOutput;
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(
        &self,
        state: &i64,
        input: &CounterInput,
        output: Option<&CounterOutput>,
    ) -> Option<i64> {
        let after = match input {
            CounterInput::Read => *state,
            CounterInput::Add(by) => state.checked_add(*by)?,
        };
        output.is_none_or(|seen| seen.0 == after).then_some(after)
    }

    fn is_read(&self, input: &CounterInput, _: &CounterOutput) -> bool {
        matches!(input, CounterInput::Read)
    }
}

#[cfg(test)]
mod tests;
