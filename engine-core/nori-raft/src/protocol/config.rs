//! The settings of a replica, fixed at construction.
//!
//! **Invariant: nothing here changes during the life of a [`Raft`](crate::Raft).** The members of
//! the group do change: they are a [`Configuration`](crate::Configuration), which the log carries.

use alloc::collections::BTreeSet;
use core::time::Duration;

use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use super::error::{ConfigFault, Error};

/// Settings of one replica. Start from [`Config::new`] and change fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Config {
    /// This replica.
    pub id: NodeId,
    /// The group's initial voters. The set is the same on all of them, and empty on a replica that
    /// joins later. The first leader writes it to the log, and it is ignored once the log or the
    /// state machine has a configuration (dissertation §4.4).
    pub founders: BTreeSet<NodeId>,
    /// A follower campaigns when it has not heard from a leader for a random time in
    /// `election_timeout_min..=election_timeout_max`. It grants no vote if it has heard from a
    /// leader within the minimum (dissertation §4.2.3).
    pub election_timeout_min: Duration,
    /// See `election_timeout_min`. A leader that has not heard from a quorum for this long steps
    /// down.
    pub election_timeout_max: Duration,
    /// The priority in elections, up to [`PRIORITY_MAX`]. A replica with a lower priority waits
    /// longer before it campaigns, and one with priority 0 never campaigns.
    pub priority: u8,
    /// A leader sends to every peer at least this often, at times that are multiples of this
    /// interval. Must be below `election_timeout_min`.
    pub heartbeat_interval: Duration,
    /// The maximum difference between the rates of two clocks, in parts per million. A larger value
    /// shortens the leader's lease.
    pub clock_drift_ppm: u32,
    /// The maximum number of append messages in flight to one peer.
    pub inflight_messages_max: u32,
    /// The maximum entry bytes in flight to one peer. One message is always allowed.
    pub inflight_bytes_max: u64,
    /// The maximum entry bytes in one message. One entry is always allowed.
    ///
    /// On an ordered connection a heartbeat waits for the message before it, so the link must carry
    /// a message well within `election_timeout_min`. The default takes 52 ms at 10 Mbit/s.
    pub append_bytes_max: u32,
    /// The maximum command bytes above a leader's commit index. One command is always allowed.
    pub uncommitted_bytes_max: u64,
    /// A leader quiesces its group after this time without a request. `None` disables quiescence.
    /// The host must then monitor the leader's node, and pass in
    /// [`Input::Wake`](crate::Input::Wake) if it fails.
    pub quiesce_after: Option<Duration>,
    /// The maximum entry bytes that a leader keeps in memory for lagging peers. Entries that are
    /// not durable or not committed are kept in addition.
    pub recent_bytes_max: u64,
    /// Whether a leader confirms reads only with the majority that responded first to its last round.
    /// With three voters that halves the messages. If one of them fails, reads wait for the next
    /// heartbeat, which goes to all. Off by default, and not serialised.
    #[serde(skip)]
    pub thrifty_reads: bool,
    /// The maximum entry bytes emitted for application beyond the batch that is being applied. The
    /// last batch may exceed this. Later entries wait, and are read back from the log if they are no
    /// longer in memory.
    pub unapplied_bytes_max: u64,
    /// The seed for random election timeouts. Each replica should have a different seed.
    pub seed: u64,
    /// The maximum bytes of [`Persist::entries`](crate::Persist::entries); more entries take
    /// several writes. One entry is always allowed. The default is half of a default batch of
    /// `nori-wal`, which leaves space for the host's record headers.
    #[serde(default = "default_persist_bytes_max")]
    pub persist_bytes_max: u64,
}

impl Config {
    /// Settings for a local network: elections after 150–300 ms, heartbeats every 50 ms, 1 % drift,
    /// 256 messages and 8 MiB in flight to a peer, 64 KiB per message, 64 MiB uncommitted, 1 MiB in
    /// memory, 8 MiB waiting to be applied, 4 MiB per write.
    #[must_use]
    pub fn new(id: NodeId, founders: impl IntoIterator<Item = NodeId>, seed: u64) -> Self {
        Self {
            id,
            founders: founders.into_iter().collect(),
            election_timeout_min: Duration::from_millis(150),
            election_timeout_max: Duration::from_millis(300),
            priority: PRIORITY_MAX,
            heartbeat_interval: Duration::from_millis(50),
            clock_drift_ppm: 10_000,
            inflight_messages_max: 256,
            inflight_bytes_max: 8 << 20,
            append_bytes_max: 64 << 10,
            uncommitted_bytes_max: 64 << 20,
            quiesce_after: None,
            recent_bytes_max: 1 << 20,
            thrifty_reads: false,
            unapplied_bytes_max: 8 << 20,
            seed,
            persist_bytes_max: default_persist_bytes_max(),
        }
    }

    /// Checks that the settings can work together.
    ///
    /// # Errors
    /// Returns [`Error::Config`] for the first invalid setting.
    pub fn check(&self) -> Result<(), Error> {
        let fault = if self.id == NodeId(0) || self.founders.contains(&NodeId(0)) {
            ConfigFault::NodeZero
        } else if self.heartbeat_interval.is_zero()
            || self.heartbeat_interval >= self.election_timeout_min
        {
            ConfigFault::HeartbeatInterval
        } else if self.election_timeout_min > self.election_timeout_max {
            ConfigFault::ElectionTimeout
        } else if self.priority > PRIORITY_MAX {
            ConfigFault::Priority
        } else if self.clock_drift_ppm >= 1_000_000 {
            ConfigFault::ClockDrift
        } else if self.inflight_messages_max == 0
            || self.inflight_bytes_max == 0
            || self.append_bytes_max == 0
            || self.uncommitted_bytes_max == 0
        {
            ConfigFault::ZeroLimit
        } else {
            return Ok(());
        };
        Err(Error::Config { fault })
    }

    /// How long a lease lasts from the send time of its heartbeat round (dissertation §6.4.1). This
    /// is the time in which the followers that answered grant no vote, reduced by the allowed clock
    /// drift.
    pub(crate) fn lease_duration(&self) -> Duration {
        let parts = u128::from(1_000_000 - self.clock_drift_ppm);
        let nanos = self.election_timeout_min.as_nanos() * parts / 1_000_000;
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }
}

const fn default_persist_bytes_max() -> u64 {
    4 << 20
}

/// The highest priority: no replica campaigns earlier.
pub const PRIORITY_MAX: u8 = 3;
