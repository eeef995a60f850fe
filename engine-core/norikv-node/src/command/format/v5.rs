//! Format 5: the fields of format 4, with a second flag, since the tenant may be unset.
//!
//! It has further operations and rules; see [`Command::tracked`](crate::command::Command::tracked).

use super::{Head, Written, v4};

pub(super) const FORMAT: u8 = 5;
const HAS_TENANT: u8 = 2;

pub(super) fn read(rest: &mut &[u8]) -> Option<Head> {
    let (mut head, flags) = v4::read_with_flags(rest)?;
    head.tenant = head.tenant.filter(|_| flags & HAS_TENANT != 0);
    head.tracked = true;
    Some(head)
}

pub(super) fn write(head: &Head, out: &mut Written) {
    v4::write_with_flags(head, head.tenant.map_or(0, |_| HAS_TENANT), out);
}
