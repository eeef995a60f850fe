//! One key of a store whose writes have increasing versions.

use core::fmt::Debug;
use core::hash::Hash;
use core::marker::PhantomData;

use super::Model;

/// A key with values `V` and versions `W`: put, delete, get; writes may have a condition.
///
/// Each successful write, including a delete, gives the key a version higher than all earlier ones.
/// If the outcome of a write is unknown, its version stays undetermined until an operation observes
/// it.
#[derive(Debug, Clone, Copy)]
pub struct VersionedKey<V, W>(PhantomData<(V, W)>);

/// An operation on the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VersionedInput<V, W> {
    /// Reads the value.
    Get,
    /// Writes this value.
    Put {
        /// The new value.
        value: V,
        /// The condition.
        expect: Expect<W>,
    },
    /// Deletes the value. Deleting an absent key also counts as a write.
    Delete {
        /// The condition.
        expect: Expect<W>,
    },
}

/// The condition of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expect<W> {
    /// No condition.
    Any,
    /// The key holds nothing.
    Absent,
    /// The key holds a value of this version.
    Version(W),
}

/// A response of the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VersionedOutput<V, W> {
    /// The write succeeded with this version.
    Written(W),
    /// The value and version that a get returned.
    Value(V, W),
    /// The get found no value.
    Absent,
    /// The condition of the write failed. Contains the key's actual version if the response
    /// included it.
    Conflict(Option<W>),
}

/// The known state of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct VersionedState<V, W> {
    /// The current value.
    pub value: Option<V>,
    /// The version of the last write, or a version below it if `exact` is false. `None` before the
    /// first write.
    pub version: Option<W>,
    /// Whether `version` is that of the last write.
    pub exact: bool,
}

impl<V, W> VersionedKey<V, W> {
    /// The model.
    #[must_use]
    pub const fn new() -> Self {
        Self(PhantomData)
    }
}

impl<V, W> Default for VersionedKey<V, W> {
    fn default() -> Self {
        Self::new()
    }
}

impl<V: Copy + Eq, W: Copy + Ord> VersionedState<V, W> {
    /// Fixes the version of the last write at `version`. Returns `None` if that is impossible.
    fn pinned(self, version: W) -> Option<Self> {
        let possible = if self.exact {
            self.version == Some(version)
        } else {
            self.version < Some(version)
        };
        possible.then_some(Self {
            version: Some(version),
            exact: true,
            ..self
        })
    }

    /// The state after a write of `value`, whose version may be unknown.
    fn written(self, value: Option<V>, version: Option<W>) -> Option<Self> {
        match version {
            Some(version) if self.version < Some(version) => Some(Self {
                value,
                version: Some(version),
                exact: true,
            }),
            Some(_) => None,
            None => Some(Self {
                value,
                version: self.version,
                exact: false,
            }),
        }
    }

    /// Narrows the state by assuming that the condition holds. Returns `None` if it cannot hold.
    fn where_holds(self, expect: Expect<W>) -> Option<Self> {
        match expect {
            Expect::Any => Some(self),
            Expect::Absent => self.value.is_none().then_some(self),
            Expect::Version(version) => self.value.and_then(|_| self.pinned(version)),
        }
    }

    /// Narrows the state by assuming that the condition fails and the key has version `met`.
    /// Returns `None` if that is impossible.
    fn where_fails(self, expect: Expect<W>, met: Option<W>) -> Option<Self> {
        let state = match met {
            Some(version) => self.pinned(version)?,
            None => self,
        };
        let fails = match expect {
            Expect::Any => false,
            Expect::Absent => state.value.is_some(),
            Expect::Version(version) => {
                state.value.is_none() || !state.exact || state.version != Some(version)
            }
        };
        fails.then_some(state)
    }
}

impl<V, W> Model for VersionedKey<V, W>
where
    V: Copy + Eq + Hash + Debug,
    W: Copy + Ord + Hash + Debug,
{
    type Input = VersionedInput<V, W>;
    type Output = VersionedOutput<V, W>;
    type State = VersionedState<V, W>;

    fn initial(&self) -> Self::State {
        VersionedState {
            value: None,
            version: None,
            exact: true,
        }
    }

    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State> {
        let (value, expect) = match input {
            VersionedInput::Get => {
                return match output {
                    None => Some(*state),
                    Some(VersionedOutput::Absent) => state.value.is_none().then_some(*state),
                    Some(VersionedOutput::Value(value, version)) => (state.value == Some(*value))
                        .then(|| state.pinned(*version))
                        .flatten(),
                    Some(VersionedOutput::Written(_) | VersionedOutput::Conflict(_)) => None,
                };
            }
            VersionedInput::Put { value, expect } => (Some(*value), *expect),
            VersionedInput::Delete { expect } => (None, *expect),
        };
        match output {
            Some(VersionedOutput::Written(version)) => {
                state.where_holds(expect)?.written(value, Some(*version))
            }
            Some(VersionedOutput::Conflict(met)) => state.where_fails(expect, *met),
            Some(VersionedOutput::Value(..) | VersionedOutput::Absent) => None,
            // A failed write changes nothing, so only the successful case needs a step.
            None => state.where_holds(expect)?.written(value, None),
        }
    }

    fn is_read(&self, input: &Self::Input, output: &Self::Output) -> bool {
        matches!(input, VersionedInput::Get) || matches!(output, VersionedOutput::Conflict(_))
    }
}

#[cfg(test)]
mod tests;
