//! Merge operators: values that are changed without being read.
//!
//! **Invariant: merging is associative, so when and how often the store merges changes nothing.**
//! An operand is written like a value; reads, flushes and compactions put operands and values
//! together, in the order in which they were written.

use alloc::borrow::Cow;
use alloc::vec::Vec;
use core::fmt;

/// Merges an operand onto an older value or an older operand.
///
/// One function handles both cases, so operands and values must have the same representation.
/// Examples are numbers that are added, sets that are combined by union, and strings that are
/// appended.
///
/// The operator must be associative: `merge(merge(a, b), c)` must equal `merge(a, merge(b, c))`,
/// where `a` is the oldest and `c` the newest. It must also be deterministic, including across
/// restarts.
pub trait MergeOperator: Send + Sync + fmt::Debug {
    /// Merges `newer` onto `older` and returns the result.
    ///
    /// `older` is `None` only if the key has no value. If the store merges operands before it knows
    /// the value, `older` is the older operand.
    ///
    /// # Errors
    /// Return [`MergeRefused`] if the inputs cannot be merged. Reads of the key then fail until it
    /// is overwritten or deleted, and compactions keep its value and operands unchanged.
    fn merge(
        &self,
        key: &[u8],
        older: Option<&[u8]>,
        newer: &[u8],
    ) -> Result<Vec<u8>, MergeRefused>;

    /// Merges all operands in `newer`, which are ordered oldest first, onto `older`.
    ///
    /// The default implementation merges adjacent operands pairwise, so the data in a long list is
    /// copied a logarithmic number of times instead of once per operand. Override it if the
    /// operator can merge many operands at once.
    ///
    /// # Errors
    /// Same as [`merge`](Self::merge).
    fn merge_all(
        &self,
        key: &[u8],
        older: Option<&[u8]>,
        newer: &[&[u8]],
    ) -> Result<Vec<u8>, MergeRefused> {
        let together = together(self, key, newer)?;
        self.merge(key, older, &together)
    }
}

/// Merges `operands` into a single operand.
fn together<'a>(
    operator: &(impl MergeOperator + ?Sized),
    key: &[u8],
    operands: &[&'a [u8]],
) -> Result<Cow<'a, [u8]>, MergeRefused> {
    match operands {
        [] => Ok(Cow::Borrowed(&[])),
        [only] => Ok(Cow::Borrowed(only)),
        _ => {
            let (older, newer) = operands.split_at(operands.len() / 2);
            let older = together(operator, key, older)?;
            let newer = together(operator, key, newer)?;
            Ok(Cow::Owned(operator.merge(key, Some(&older), &newer)?))
        }
    }
}

/// The error that a [`MergeOperator`] returns if it cannot merge its inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the merge operator failed with code {0}")]
pub struct MergeRefused(
    /// An error code defined by the operator. Reads report it in
    /// [`Error::Merge`](crate::Error::Merge).
    pub u32,
);
