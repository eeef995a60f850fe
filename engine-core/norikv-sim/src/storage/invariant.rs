//! The invariant checks of a storage run, one per file.

pub(super) mod cost;
pub(super) mod files;
pub(super) mod memory;
pub(super) mod reads;
pub(super) mod recovery;
pub(super) mod space;
