//! Format 4: the fields of format 3 ‖ one byte of flags ‖ the tenant. `since` may be unset.

use norikv_placement::Tenant;

use super::{Head, Written, take, v3};

pub(super) const FORMAT: u8 = 4;
const HAS_SINCE: u8 = 1;

pub(super) fn read(rest: &mut &[u8]) -> Option<Head> {
    read_with_flags(rest).map(|(head, _)| head)
}

pub(super) fn read_with_flags(rest: &mut &[u8]) -> Option<(Head, u8)> {
    let mut head = v3::read(rest)?;
    let [flags] = take(rest)?;
    head.since = head.since.filter(|_| flags & HAS_SINCE != 0);
    head.tenant = Some(Tenant::from_bytes(take(rest)?));
    Some((head, flags))
}

pub(super) fn write(head: &Head, out: &mut Written) {
    write_with_flags(head, 0, out);
}

pub(super) fn write_with_flags(head: &Head, flags: u8, out: &mut Written) {
    v3::write(head, out);
    out.put(&[flags | head.since.map_or(0, |_| HAS_SINCE)]);
    out.put(&head.tenant.unwrap_or_default().to_bytes());
}
