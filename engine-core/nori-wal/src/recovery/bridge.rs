//! The new end of the log: a bridge with the rewritten frames, and the next segment.
//!
//! **Invariant: the bridge is synced last, and is valid only if it is complete.** That sync
//! switches from the old end of the log to the new one.

use nori_env::{BlockObject, BlockStore, Entropy, IoError, ObjectId};

use crate::Options;
use crate::commit::append;
use crate::format::{FrameBuf, STEP, SegmentHeader, SegmentName, copy_at};
use crate::rotate::{Head, begin, data_start};
use crate::segment::Segment;
use crate::sizing::Sizing;
use crate::wal::frame_align;

use super::inventory::Inventory;
use super::replay::Replay;

/// The two segments that opening adds.
#[derive(Debug)]
pub(super) struct NewSegments {
    pub bridge: Segment,
    pub active: Segment,
    pub next_number: u64,
}

pub(super) fn write(
    store: &dyn BlockStore,
    entropy: &dyn Entropy,
    options: &Options,
    inventory: &Inventory,
    found: &mut Replay<'_>,
    table: &[u8],
) -> Result<NewSegments, IoError> {
    let number = inventory.next_number();
    let bridge = SegmentName {
        number,
        uid: entropy.draw(),
    };
    let active = SegmentName {
        number: number + 1,
        uid: entropy.draw(),
    };
    let align = frame_align(store);
    let data_start = data_start(store);
    let base = found.watermark;
    let header = SegmentHeader {
        bridge: true,
        recycled: false,
        uid: bridge.uid,
        number,
        base,
        watermark: base,
        predecessor: found.newest_kept(),
        predecessor_end: found.at,
        torn_end: found
            .uncertain
            .map_or(found.at, |range| range.end.0.max(found.at)),
        data_start,
        align,
        reserve: 0,
        copy_at: copy_at(inventory.unit()),
    };
    let mut bytes = header.head();
    for frame in &mut found.carried {
        assert!(
            frame.lsn == base + (bytes.len() as u64 - u64::from(data_start)),
            "no gap"
        );
        frame.finish(bridge.uid, bytes.len() as u64, base, STEP);
        bytes.extend_from_slice(frame.bytes());
    }
    let link_lsn = base + (bytes.len() as u64 - u64::from(data_start));
    assert!(
        link_lsn == found.at,
        "everything up to the end is rewritten"
    );
    let mut link = FrameBuf::link(link_lsn, active);
    link.finish(bridge.uid, bytes.len() as u64, base, STEP);
    bytes.extend_from_slice(link.bytes());
    let head = Head {
        name: active,
        base: link_lsn + link.len(),
        watermark: base,
        predecessor: Some(bridge),
        predecessor_end: link_lsn,
        table,
        is_first: inventory.is_headless(),
    };
    let size = Sizing::new(store, options, base).first(table);
    let active = begin(store, options, size, None, head)?;
    let object = store.create(ObjectId::log(number), None)?;
    write_durably(object.as_ref(), &bytes)?;
    let len = bytes.len() as u64;
    let bridge = Segment::new(number, bridge.uid, base, data_start, object, len);
    bridge.advance(base, head.base);
    for record in found.carried.iter().flat_map(FrameBuf::records) {
        bridge.note(record.log, record.lsn + record.len());
    }
    Ok(NewSegments {
        bridge,
        active,
        next_number: number + 2,
    })
}

fn write_durably(bridge: &dyn BlockObject, bytes: &[u8]) -> Result<(), IoError> {
    append(bridge, 0, bytes)?;
    #[cfg(feature = "mutants")]
    if super::mutants::skips_bridge_sync() {
        return Ok(());
    }
    bridge.sync()
}
