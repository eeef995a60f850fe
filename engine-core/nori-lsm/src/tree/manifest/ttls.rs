//! The stored TTLs of keyspaces, which are the payload of a manifest's first seal.
//!
//! **Invariant: a manifest whose head announces TTLs is valid only with that seal.** A lost seal
//! would otherwise look like a torn tail, and new values would silently stop expiring.
//!
//! Older releases reject an unknown field of an edit, but skip the rest of a seal. The list is
//! written only once per manifest, so a TTL changes by a rollover, whose commit point is atomic.

use alloc::vec::Vec;

use nori_wal::Lsn;

use crate::base::keys::DEFAULT;
use crate::tree::version_edit::LiveSet;
use crate::varint::Reader;

/// The payload of the first seal: `log reached: u64 ‖ (keyspace: u16 ‖ milliseconds: u64)+`.
pub(super) fn encode(live: &LiveSet) -> Vec<u8> {
    let mut payload = live.log_reached.0.to_le_bytes().to_vec();
    for (id, ttl_ms) in &live.ttls_ms {
        payload.extend_from_slice(&id.to_le_bytes());
        payload.extend_from_slice(&ttl_ms.to_le_bytes());
    }
    payload
}

/// Adds the payload of the first seal to `live`, which is the base. `None` if it is malformed.
pub(super) fn decode(payload: &[u8], live: &mut LiveSet) -> Option<()> {
    let mut reader = Reader::new(payload);
    live.log_reached = Lsn(u64::from_le_bytes(reader.array()?));
    let mut previous = None;
    while previous.is_none() || !reader.is_empty() {
        let id = u16::from_le_bytes(reader.array()?);
        let ttl_ms = u64::from_le_bytes(reader.array()?);
        let exists = id == DEFAULT || live.keyspaces.contains_key(&id);
        if !exists || ttl_ms == 0 || previous >= Some(id) {
            return None;
        }
        live.ttls_ms.push((id, ttl_ms));
        previous = Some(id);
    }
    Some(())
}

#[cfg(test)]
mod tests;
