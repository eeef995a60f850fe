//! The read path.

pub(crate) mod cover;
pub(crate) mod cursor;
pub(crate) mod entries;
pub(crate) mod gaps;
pub(crate) mod iter;
pub(crate) mod merging_iter;
pub(crate) mod pins;
pub(crate) mod resolve;
pub(crate) mod snapshot;
pub(crate) mod source;
pub(crate) mod view;
