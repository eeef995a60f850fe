//! Finds the log's records on the disk.

use nori_wal::{BlockStore, Inspected, ObjectId, ObjectKind, Wal};
use norikv_testkit::SimDisk;

use super::keys;
use super::ledger::StoreHarm;

/// Where the frame of a record lies.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    pub(super) record: u32,
    pub(super) segment: ObjectId,
    start: u64,
    len: u32,
}

impl Place {
    pub(super) fn middle(&self) -> u64 {
        self.start + u64::from(self.len / 2)
    }

    /// What a power cut left of a frame that no longer verifies.
    pub(super) fn harm(&self, disk: &SimDisk) -> StoreHarm {
        let is_touched = disk.open(self.segment).is_ok_and(|segment| {
            (self.start..self.start + u64::from(self.len)).any(|at| {
                let mut byte = [0];
                segment.read_at(at, &mut byte).is_ok() && byte != [0]
            })
        });
        if is_touched {
            StoreHarm::Torn
        } else {
            StoreHarm::Missing
        }
    }
}

pub(super) fn objects(disk: &SimDisk, kind: ObjectKind) -> Vec<ObjectId> {
    let mut all = disk.list().unwrap_or_default();
    all.retain(|id| id.kind == kind);
    all
}

/// The records that verify.
pub(super) fn places(disk: &SimDisk) -> Vec<Place> {
    let mut places = Vec::new();
    for segment in objects(disk, ObjectKind::Log) {
        let (mut start, mut len) = (0, 0);
        // A segment that cannot be read has no records that verify.
        let _ = Wal::inspect(disk, segment, &mut |part| match part {
            Inspected::Frame(frame) => (start, len) = (frame.offset, frame.len),
            Inspected::Record { payload, .. } => {
                places.extend(keys::record_of(payload).map(|record| Place {
                    record,
                    segment,
                    start,
                    len,
                }));
            }
            _ => {}
        });
    }
    places
}

/// Recovery copies some records into a newer segment, and only that copy counts.
pub(super) fn find(places: &[Place], record: u32) -> Option<Place> {
    let copies = places.iter().filter(|place| place.record == record);
    copies.max_by_key(|place| place.segment.number).copied()
}
