//! Log replication.

mod progress;

pub(crate) use self::progress::{Peer, Progress, Transfer};
