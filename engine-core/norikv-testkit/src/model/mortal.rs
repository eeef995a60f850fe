//! A versioned key whose values may expire.

use core::fmt::Debug;
use core::hash::Hash;

use super::{Expect, Model, VersionedInput, VersionedKey, VersionedOutput, VersionedState};

/// A [`VersionedKey`] whose values may expire at an unknown time after they were written. If an
/// operation finds the key empty after an expiring value was written, that value has expired and
/// never reappears.
#[derive(Debug, Clone, Copy)]
pub struct MortalKey<V, W>(VersionedKey<V, W>);

/// An operation on the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MortalInput<V, W> {
    /// The operation.
    pub asked: VersionedInput<V, W>,
    /// Whether the value of a put expires.
    pub ends: bool,
}

/// The known state of the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct MortalState<V, W> {
    /// The state of the key as long as its value has not expired.
    pub key: VersionedState<V, W>,
    /// Whether its value may expire.
    pub ends: bool,
}

impl<V, W> MortalKey<V, W> {
    /// The model.
    #[must_use]
    pub const fn new() -> Self {
        Self(VersionedKey::new())
    }
}

impl<V, W> Default for MortalKey<V, W> {
    fn default() -> Self {
        Self::new()
    }
}

impl<V, W> Model for MortalKey<V, W>
where
    V: Copy + Eq + Hash + Debug,
    W: Copy + Ord + Hash + Debug,
{
    type Input = MortalInput<V, W>;
    type Output = VersionedOutput<V, W>;
    type State = MortalState<V, W>;

    fn initial(&self) -> Self::State {
        MortalState {
            key: self.0.initial(),
            ends: false,
        }
    }

    fn step(
        &self,
        state: &Self::State,
        MortalInput { asked, ends }: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State> {
        let mut before = *state;
        if before.ends && found_no_value(asked, output) {
            before.key.value = None;
            before.ends = false;
        }
        let key = self.0.step(&before.key, asked, output)?;
        let written = matches!(output, None | Some(VersionedOutput::Written(_)));
        let ends = match asked {
            VersionedInput::Put { .. } if written => *ends,
            VersionedInput::Delete { .. } if written => false,
            _ => before.ends,
        };
        Some(MortalState { key, ends })
    }

    fn is_read(&self, MortalInput { asked, .. }: &Self::Input, output: &Self::Output) -> bool {
        // Observing that the value is gone changes the state, so it does not count as a read.
        !found_no_value(asked, Some(output)) && self.0.is_read(asked, output)
    }
}

/// Whether the response implies that the key had no value.
fn found_no_value<V, W>(
    asked: &VersionedInput<V, W>,
    output: Option<&VersionedOutput<V, W>>,
) -> bool {
    let creates = matches!(
        asked,
        VersionedInput::Put {
            expect: Expect::Absent,
            ..
        } | VersionedInput::Delete {
            expect: Expect::Absent,
        }
    );
    match output {
        Some(VersionedOutput::Absent | VersionedOutput::Conflict(None)) => true,
        None | Some(VersionedOutput::Written(_)) => creates,
        Some(VersionedOutput::Value(..) | VersionedOutput::Conflict(Some(_))) => false,
    }
}

#[cfg(test)]
mod tests;
