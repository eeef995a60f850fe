//! The write path.

pub(crate) mod commit;
pub(crate) mod conflict;
pub(crate) mod durability;
pub(crate) mod read_set;
