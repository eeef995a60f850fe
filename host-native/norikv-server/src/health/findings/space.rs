//! Checks the free space of a disk.

use norikv_api::DiskBody;

use super::Finding;

pub(crate) fn check_space(place: impl ToString, disk: DiskBody) -> Finding {
    let (free, all) = (disk.free_bytes, disk.total_bytes);
    let found = format!("{:.1} of {:.1} GiB are free", gib(free), gib(all));
    if free < FREE_BYTES_MIN || free < all / 10 {
        let remedy = "make room: a node stops when its disk is full";
        Finding::problem("disk", place, found, remedy)
    } else {
        Finding::healthy("disk", place, found)
    }
}

fn gib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 30)
}

/// Room for flushes and compactions.
const FREE_BYTES_MIN: u64 = 2 << 30;
