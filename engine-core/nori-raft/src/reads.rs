//! Linearizable reads.

mod follower;
mod lease;
mod queue;

pub(crate) use self::follower::FollowerReads;
pub(crate) use self::lease::Lease;
pub(crate) use self::queue::ReadQueue;
