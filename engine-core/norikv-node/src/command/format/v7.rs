//! Format 7: the time alone, as in format 2.
//!
//! It has the operations of namespaces, and only those. They have no idempotency key.

use super::{Family, Head, Written, v2};

pub(super) const FORMAT: u8 = 7;

pub(super) fn read(rest: &mut &[u8]) -> Option<Head> {
    let mut head = v2::read(rest)?;
    head.family = Family::Namespaces;
    Some(head)
}

pub(super) fn write(head: &Head, out: &mut Written) {
    v2::write(head, out);
}
