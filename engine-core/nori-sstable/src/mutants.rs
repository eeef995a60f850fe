//! Planted bugs of tables. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

use crate::block::Block;
use crate::frame::BlockKind;
use crate::handle::BlockHandle;
use crate::{Damage, filter};

/// The hash of only the first 8 bytes of `user_key`. Look-ups still hash the whole key.
pub(crate) fn truncated_key_hash(user_key: &[u8]) -> Option<u64> {
    breaks(Mutant::FilterHashesPrefix).then(|| filter::hash(user_key.get(..8).unwrap_or(user_key)))
}

/// A stored and a computed checksum that are equal whatever the block holds. For a data block they
/// also equal the parent's checksum.
pub(crate) fn agreeing_checksums(
    handle: BlockHandle,
    kind: BlockKind,
    computed: u32,
) -> Option<(u32, u32)> {
    let checksum = match kind {
        BlockKind::Data => handle.checksum,
        _ => computed,
    };
    breaks(Mutant::BlockNotVerified).then_some((checksum, checksum))
}

/// The result of an index search that passes over the separators with `user_key`.
pub(crate) fn slot_past_boundary(index: &Block, user_key: &[u8]) -> Result<Option<u32>, Damage> {
    breaks(Mutant::BoundaryKeyMissed)
        .then(|| index.search_index(user_key, 0))
        .transpose()
}
