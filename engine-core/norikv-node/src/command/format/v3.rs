//! Format 3: the fields of format 2 ‖ `since`.

use super::{Head, Written, take, v2};

pub(super) const FORMAT: u8 = 3;

pub(super) fn read(rest: &mut &[u8]) -> Option<Head> {
    let mut head = v2::read(rest)?;
    head.since = Some(u64::from_le_bytes(take(rest)?));
    Some(head)
}

pub(super) fn write(head: &Head, out: &mut Written) {
    v2::write(head, out);
    out.put(&head.since.unwrap_or(0).to_le_bytes());
}
