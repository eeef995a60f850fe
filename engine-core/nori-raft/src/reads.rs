//! Linearizable reads.

mod follower;
mod lease;
mod queue;

pub(crate) use self::follower::Asking;
pub(crate) use self::lease::Lease;
pub(crate) use self::queue::Reads;
