//! The types that all other modules share.

pub(crate) mod bounds;
pub(crate) mod compaction_filter;
pub(crate) mod error;
pub(crate) mod event;
pub(crate) mod expiry;
pub(crate) mod finding;
pub(crate) mod keys;
pub(crate) mod merge_operator;
pub(crate) mod options;
pub(crate) mod rules;
pub(crate) mod stats;
