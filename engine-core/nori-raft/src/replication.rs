//! Log replication.

mod heartbeat;
mod progress;

pub use self::heartbeat::next_beat;
pub(crate) use self::progress::{Peer, Progress, SnapshotTransfer};
