//! A lock with an owner.

use core::fmt::Debug;
use core::hash::Hash;
use core::marker::PhantomData;

use super::Model;

/// A lock with owners `P`; free at first. It is not reentrant: the holder gets
/// [`Busy`](LockOutput::Busy) if it tries to acquire the lock again.
#[derive(Debug, Clone, Copy)]
pub struct Lock<P>(PhantomData<P>);

/// An operation on the lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockInput<P> {
    /// Acquires the lock for this owner.
    Acquire(P),
    /// Releases the lock if this owner holds it.
    Release(P),
    /// Asks for the holder.
    Holder,
}

/// A response of the lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockOutput<P> {
    /// The lock was acquired, or was released by its owner.
    Done,
    /// The acquire failed because the lock is held.
    Busy,
    /// The release failed because the client does not hold the lock.
    NotHeld,
    /// The current holder.
    HeldBy(Option<P>),
}

impl<P> Lock<P> {
    /// The model.
    #[must_use]
    pub const fn new() -> Self {
        Self(PhantomData)
    }
}

impl<P> Default for Lock<P> {
    fn default() -> Self {
        Self::new()
    }
}

impl<P: Clone + Eq + Hash + Debug> Model for Lock<P> {
    type Input = LockInput<P>;
    type Output = LockOutput<P>;
    /// The owner.
    type State = Option<P>;

    fn initial(&self) -> Option<P> {
        None
    }

    fn step(
        &self,
        state: &Option<P>,
        input: &LockInput<P>,
        output: Option<&LockOutput<P>>,
    ) -> Option<Option<P>> {
        let (after, answer) = match input {
            LockInput::Acquire(owner) if state.is_none() => (Some(owner.clone()), LockOutput::Done),
            LockInput::Acquire(_) => (state.clone(), LockOutput::Busy),
            LockInput::Release(owner) if state.as_ref() == Some(owner) => (None, LockOutput::Done),
            LockInput::Release(_) => (state.clone(), LockOutput::NotHeld),
            LockInput::Holder => (state.clone(), LockOutput::HeldBy(state.clone())),
        };
        output.is_none_or(|seen| *seen == answer).then_some(after)
    }

    fn is_read(&self, _: &LockInput<P>, output: &LockOutput<P>) -> bool {
        !matches!(output, LockOutput::Done)
    }
}

#[cfg(test)]
mod tests;
