//! Stores the [`Origin`] of each replica.
//!
//! **Invariant: these records are this node's own**: they are outside every group's ranges, so no
//! snapshot carries or replaces them. Key `00 ‖ group u32` big-endian, value `01` and one byte: 1
//! for cleared, 2 for invited; or 3, followed by the term and index at which the leader's log ended
//! when the replica began, each a big-endian u64. Only clusters with a map write 3. Without a
//! record the origin is [`Origin::Plan`].

use core::ops::Range;

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_lsm::{Lsm, WriteBatch};
use norikv_types::{GroupId, LogIndex, Term, Version};

use super::Inner;
use super::errors::from_lsm;
use super::lsm_view::LsmView;
use crate::state_machine::StateView as _;
use crate::{Origin, PortError, PortErrorKind};

impl Inner {
    /// Replaces the origin of `group`, and makes it and all earlier writes durable.
    pub(super) fn store_origin(&self, group: GroupId, origin: Origin) -> Result<(), PortError> {
        let mut known = self.replica(group).origin.lock();
        while let Err(error) = write(&self.lsm, group, origin).and_then(|()| self.lsm.flush()) {
            // A compaction that the write has waited for may have found corruption.
            if !self.lsm.set_aside(&error) {
                return Err(from_lsm(error));
            }
        }
        *known = Some(origin);
        Ok(())
    }
}

/// Writes the record of `group`, and closes any hole over it.
pub(super) fn write(lsm: &Lsm, group: GroupId, origin: Origin) -> Result<(), nori_lsm::Error> {
    let range = origin_range(group);
    let mut batch = WriteBatch::new();
    batch.delete_range(&range.start, &range.end);
    if let Some(value) = encode(origin) {
        batch.put(&range.start, &value);
    }
    lsm.write(batch).map(drop)
}

/// The record of `group`.
pub(super) fn origin_key(group: GroupId) -> Bytes {
    let mut bytes = Vec::with_capacity(5);
    bytes.push(OWN);
    bytes.extend_from_slice(&group.0.to_be_bytes());
    bytes.into()
}

/// The record of `group` and nothing else.
pub(super) fn origin_range(group: GroupId) -> Range<Bytes> {
    let start = origin_key(group);
    let mut end = start.to_vec();
    end.push(0);
    start..end.into()
}

pub(super) fn encode(origin: Origin) -> Option<Bytes> {
    match origin {
        Origin::Plan => None,
        Origin::Cleared => Some(Bytes::from_static(&[FORMAT, CLEARED])),
        Origin::Invited => Some(Bytes::from_static(&[FORMAT, INVITED])),
        Origin::Since(Version { term, index }) => {
            let [term, index] = [term.0, index.0].map(u64::to_be_bytes);
            Some([&[FORMAT, SINCE][..], &term, &index].concat().into())
        }
    }
}

pub(super) fn read(lsm: &Lsm, group: GroupId) -> Result<Origin, PortError> {
    let stored = LsmView::new(lsm).get(&origin_key(group))?;
    decode(group, stored.as_deref())
}

/// # Errors
/// `Corrupt` when the bytes are not a valid record of this kind.
pub(super) fn decode(group: GroupId, stored: Option<&[u8]>) -> Result<Origin, PortError> {
    match stored {
        None => Ok(Origin::Plan),
        Some([FORMAT, CLEARED]) => Ok(Origin::Cleared),
        Some([FORMAT, INVITED]) => Ok(Origin::Invited),
        Some([FORMAT, SINCE, since @ ..]) if let ([term, index], []) = since.as_chunks() => {
            Ok(Origin::Since(Version {
                term: Term(u64::from_be_bytes(*term)),
                index: LogIndex(u64::from_be_bytes(*index)),
            }))
        }
        Some(other) => Err(PortError::new(
            PortErrorKind::Corrupt,
            format!("the replica of {group} has an invalid origin {other:02x?}"),
        )),
    }
}

const OWN: u8 = 0;
const FORMAT: u8 = 1;
const CLEARED: u8 = 1;
const INVITED: u8 = 2;
const SINCE: u8 = 3;
