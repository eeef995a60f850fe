//! The settings of a member.

use core::time::Duration;

use bytes::Bytes;
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::member::check_metadata;
use crate::{Error, Incarnation};

/// The settings of one member. All members of a cluster should use the same timings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// This member's id.
    pub id: NodeId,
    /// The initial incarnation. A node that has not stored one can start at 0. It then learns its
    /// last incarnation from the other members, and continues with a higher one.
    pub incarnation: Incarnation,
    /// The cluster's id. Packets from other clusters are dropped.
    pub cluster: u64,
    /// This member's metadata, at most 128 bytes.
    pub metadata: Bytes,
    /// The protocol period. One member is probed per period (SWIM §3.1).
    pub probe_interval: Duration,
    /// How long to wait for an ack before pinging again and asking others to ping. Must be shorter
    /// than `probe_interval`.
    pub probe_timeout: Duration,
    /// The number of other members that are asked to probe an unresponsive member (k in SWIM §3.1).
    pub indirect_probes: u32,
    /// The interval between rounds of dedicated gossip packets. None are sent while there are no
    /// updates or broadcasts to spread.
    pub gossip_interval: Duration,
    /// The number of members that each round of gossip is sent to.
    pub gossip_fanout: u32,
    /// The retransmission multiplier λ. Each membership update is sent λ·⌈log₂(members + 1)⌉ times.
    pub retransmit_multiplier: u32,
    /// Scales the minimum suspicion timeout, which is `suspicion_multiplier` · max(1, log₁₀(live
    /// members)) · `probe_interval`.
    pub suspicion_multiplier: u32,
    /// The maximum suspicion timeout, as a multiple of the minimum.
    pub suspicion_max_factor: u32,
    /// The number of independent confirmations that reduce a suspicion timeout to its minimum (k in
    /// Lifeguard §III). At most 8.
    pub suspicion_confirmations: u32,
    /// The maximum local health score (Lifeguard §III). At most 64. See
    /// [`Swim::health`](crate::Swim::health).
    pub health_max: u32,
    /// The interval at which this node compares its full membership table with that of a random
    /// live member.
    pub sync_interval: Duration,
    /// The interval between attempts to contact one faulty member and one seed that has never
    /// responded.
    pub recover_interval: Duration,
    /// The interval between join attempts until a seed responds.
    pub join_interval: Duration,
    /// The maximum packet size in bytes, from 400 to 65,507.
    pub packet_bytes_max: u32,
    /// The seed of the random number generator, which makes all random choices.
    pub seed: u64,
}

impl Config {
    /// Returns the default settings: one probe per second, Lifeguard's suspicion and health
    /// parameters, and packets of up to 1,100 bytes.
    #[must_use]
    pub fn new(id: NodeId, cluster: u64, seed: u64) -> Self {
        Self {
            id,
            incarnation: Incarnation(0),
            cluster,
            metadata: Bytes::new(),
            probe_interval: Duration::from_secs(1),
            probe_timeout: Duration::from_millis(500),
            indirect_probes: 3,
            gossip_interval: Duration::from_millis(200),
            gossip_fanout: 3,
            retransmit_multiplier: 3,
            suspicion_multiplier: 4,
            suspicion_max_factor: 6,
            suspicion_confirmations: 3,
            health_max: 8,
            sync_interval: Duration::from_secs(30),
            recover_interval: Duration::from_secs(5),
            join_interval: Duration::from_secs(1),
            packet_bytes_max: 1_100,
            seed,
        }
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.id.0 == 0 {
            return Err(Error::NodeZero);
        }
        if self.incarnation > Incarnation::MAX {
            return Err(Error::Incarnation(self.incarnation));
        }
        check_metadata(&self.metadata)?;
        for interval in [
            self.probe_interval,
            self.probe_timeout,
            self.gossip_interval,
            self.sync_interval,
            self.recover_interval,
            self.join_interval,
        ] {
            if interval < INTERVAL_MIN || interval > INTERVAL_MAX {
                return Err(Error::Interval { got: interval });
            }
        }
        if self.probe_timeout >= self.probe_interval {
            return Err(Error::ProbeTimeout {
                timeout: self.probe_timeout,
                interval: self.probe_interval,
            });
        }
        for (got, max) in [
            (self.gossip_fanout, 1_000),
            (self.retransmit_multiplier, 1_000),
            (self.suspicion_multiplier, 1_000),
            (self.suspicion_max_factor, 1_000),
        ] {
            if got == 0 || got > max {
                return Err(Error::Count { got, max });
            }
        }
        for (got, max) in [
            (self.indirect_probes, 64),
            (self.suspicion_confirmations, 8),
            (self.health_max, 64),
        ] {
            if got > max {
                return Err(Error::Count { got, max });
            }
        }
        if !PACKET_BYTES.contains(&self.packet_bytes_max) {
            return Err(Error::PacketSize {
                got: self.packet_bytes_max,
            });
        }
        Ok(())
    }
}

const INTERVAL_MIN: Duration = Duration::from_millis(1);
const INTERVAL_MAX: Duration = Duration::from_secs(3_600);
/// The minimum fits any message with two of the longest records; the maximum is UDP's limit.
const PACKET_BYTES: core::ops::RangeInclusive<u32> = 400..=65_507;

#[cfg(test)]
mod tests;
