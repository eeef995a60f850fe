//! The user's broadcasts, which spread like news of members (SWIM §4.1).
//!
//! **Invariant: broadcasts and news of members each get half of a gossip packet if they need it.**
//! Probes carry no broadcasts.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::Mono;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Swim;
use crate::broadcast::{Broadcast, LIFE_MS};
use crate::packet;
use crate::{Error, Event};

impl Swim {
    /// Sends `payload` to all live members by gossip.
    ///
    /// Each other member reports it as [`Event::Broadcast`], at most once and in no particular
    /// order. A member that is partitioned away during the broadcast, or joins later, does not
    /// receive it.
    ///
    /// # Errors
    /// - [`Error::BroadcastSize`] if `payload` is larger than
    ///   [`broadcast_bytes_max`](Self::broadcast_bytes_max).
    /// - [`Error::BroadcastsWaiting`] if too many broadcasts are still queued.
    /// - [`Error::Left`] if this member has left.
    ///
    /// Nothing is sent in these cases.
    pub fn broadcast(&mut self, now: Mono, payload: impl Into<Bytes>) -> Result<(), Error> {
        self.check_not_left()?;
        let payload = payload.into();
        let (got, max) = (payload.len() as u64, self.broadcast_bytes_max());
        if got > u64::from(max) {
            return Err(Error::BroadcastSize { got, max });
        }
        if self.broadcasts.is_busy() {
            return Err(Error::BroadcastsWaiting);
        }
        // A counter alone would repeat ids after a restart, while other members still remember
        // them.
        let parts = [
            self.config.seed,
            u64::from(self.incarnation().0),
            now.as_nanos(),
            self.broadcasts.stamp(),
        ];
        let salt = xxh3_64_with_seed(parts.map(u64::to_le_bytes).as_flattened(), 0);
        let broadcast = Broadcast {
            origin: self.config.id,
            id: xxh3_64_with_seed(&payload, salt),
            life_ms: LIFE_MS,
            payload,
        };
        self.broadcasts.spread(now, broadcast);
        self.schedule_gossip(now);
        Ok(())
    }

    /// The maximum size of a broadcast's payload. It is about half of a packet, or 511 bytes by
    /// default.
    #[must_use]
    pub fn broadcast_bytes_max(&self) -> u32 {
        packet::broadcast_bytes_max(self.config.packet_bytes_max)
    }

    /// Reports the broadcasts that are new, and relays them.
    pub(super) fn receive_broadcasts(&mut self, now: Mono, broadcasts: Vec<Broadcast>) {
        for broadcast in broadcasts {
            let from = broadcast.origin;
            let is_wanted = from != self.config.id && self.admits(from) && !self.has_left();
            if !is_wanted || !self.broadcasts.mark_seen(now, &broadcast) {
                continue;
            }
            let payload = broadcast.payload.clone();
            // The origin may use longer packets than this member.
            if payload.len() as u64 <= u64::from(self.broadcast_bytes_max()) {
                self.broadcasts.spread(now, broadcast);
                self.schedule_gossip(now);
            }
            self.emit(Event::Broadcast { from, payload });
        }
    }
}
