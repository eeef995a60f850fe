//! Merge operators: values that are changed without being read.
//!
//! **Invariant: merging is associative, so when and how often the store merges changes nothing.**
//! An operand is written like a value; reads, flushes and compactions put operands and values
//! together, in the order in which they were written.

use alloc::borrow::Cow;
use alloc::vec::Vec;
use core::fmt;

/// Merges an operand onto an older value or operand. One function does both, since operands and
/// values have one form (numbers that are added, sets that are united, texts that are appended).
///
/// It has to be associative: merging `c` onto (`b` merged onto `a`) gives the same as merging
/// (`c` merged onto `b`) onto `a`. It has to give the same in every run of the program.
pub trait MergeOperator: Send + Sync + fmt::Debug {
    /// `newer` merged onto `older`, which is `None` only when the key has no value. Operands that
    /// the store merges before it knows the value are merged onto each other.
    ///
    /// # Errors
    /// `MergeRefused` when the operator cannot merge them. Reads of the key then fail until it is
    /// put or deleted; compactions keep everything as it is.
    fn merge(
        &self,
        key: &[u8],
        older: Option<&[u8]>,
        newer: &[u8],
    ) -> Result<Vec<u8>, MergeRefused>;

    /// Merges all operands in `newer`, which are ordered oldest first, onto `older`.
    ///
    /// The default merges neighbours first, so that a long list is copied a few times, not once for
    /// each operand. Override it if the operator can merge many operands at once.
    ///
    /// # Errors
    /// As [`merge`](Self::merge).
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

/// The operator cannot merge what it was given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the merge operator failed with code {0}")]
pub struct MergeRefused(
    /// The operator's own number for the reason.
    pub u32,
);
