//! Replicas that have applied the same entries hold the same bytes. This covers data, sessions and
//! everything else in a snapshot of the group.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::{Buf as _, Bytes};
use norikv_node::PortError;
use norikv_node::ports::Storage;
use norikv_types::{GroupId, LogIndex, NodeId, Version};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::cluster::Violation;

/// Whether a replica's content is checked after this index. Checking after every index would cost
/// more and find nothing new, because replicas that diverge stay different. A check reads the
/// whole group, so it is rarer if the run `accumulates` data.
pub(crate) const fn is_due(index: LogIndex, accumulates: bool) -> bool {
    index.0.is_multiple_of(if accumulates {
        LARGE_CHECK_INTERVAL
    } else {
        CHECK_INTERVAL
    })
}

/// Returns the (term, index) that a replica has applied up to, and a digest of its content.
pub(crate) fn digest(storage: &dyn Storage, group: GroupId) -> Result<(Version, u64), PortError> {
    let mut export = storage.export(group)?;
    let mut digest = 0;
    loop {
        let chunk = export.next_chunk(CHUNK_BYTES)?;
        digest = xxh3_64_with_seed(&chunk.bytes, digest);
        if chunk.last {
            return Ok((export.at(), digest));
        }
    }
}

/// All records of a replica, by the format of a snapshot's chunks.
pub(crate) fn records(
    storage: &dyn Storage,
    group: GroupId,
) -> Result<Vec<(Bytes, Bytes)>, PortError> {
    const HEAD_BYTES: usize = 36;
    const CHECKSUM_BYTES: usize = 4;
    let (mut export, mut records) = (storage.export(group)?, Vec::new());
    loop {
        let chunk = export.next_chunk(CHUNK_BYTES)?;
        let mut items = (chunk.bytes).slice(HEAD_BYTES..chunk.bytes.len() - CHECKSUM_BYTES);
        while items.has_remaining() {
            let (key_bytes, value_bytes) =
                (items.get_u32_le() as usize, items.get_u32_le() as usize);
            records.push((items.split_to(key_bytes), items.split_to(value_bytes)));
        }
        if chunk.last {
            return Ok(records);
        }
    }
}

/// For each applied position, the first replica that was checked there and its digest.
#[derive(Debug, Default)]
pub(super) struct Contents(BTreeMap<Version, (NodeId, u64)>);

impl Contents {
    pub(super) fn check(
        &mut self,
        node: NodeId,
        group: GroupId,
        at: Version,
        digest: u64,
    ) -> Result<(), Violation> {
        let (first, own) = *self.0.entry(at).or_insert((node, digest));
        if own == digest {
            return Ok(());
        }
        Err(Violation::ReplicasDiffer {
            group,
            first,
            second: node,
        })
    }
}

const CHECK_INTERVAL: u64 = 16;
const LARGE_CHECK_INTERVAL: u64 = 64;
const CHUNK_BYTES: u32 = 1 << 20;
