//! Format 6: the fields of format 5.
//!
//! It has the operations of transactions, and only those. All other commands keep their format.

use super::{Family, Head, Written, v5};

pub(super) const FORMAT: u8 = 6;

pub(super) fn read(rest: &mut &[u8]) -> Option<Head> {
    let mut head = v5::read(rest)?;
    head.family = Family::Transactions;
    Some(head)
}

pub(super) fn write(head: &Head, out: &mut Written) {
    v5::write(head, out);
}
