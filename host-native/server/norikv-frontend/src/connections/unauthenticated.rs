//! Limits clients that have not yet made an authorised request.
//!
//! **Invariant: in one second, an address begins a limited number of TLS handshakes that lead to no authorised
//! request, and gets a limited number of rejections.** Further ones wait. A flood of handshakes or unknown
//! tokens therefore costs the node little and does not affect authenticated clients.
//!
//! Tenants may share an address. So handshakes and rejections have separate slots, and no slot is held for more
//! than a second. A client that repeats a wrong token then delays nobody's handshake.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use norikv_protocol::Failure;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::cutoff::Progress;
use super::places::Place;
use super::reconnect::Reconnect;
use super::tls::ClientCertificate;
use crate::Budget;
use crate::budget::Owner;
use crate::responses::Responses;

/// One semaphore per address and purpose. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct UnauthenticatedSlots(Arc<Mutex<Semaphores>>);

type Semaphores = HashMap<(IpAddr, Purpose), Arc<Semaphore>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Purpose {
    Handshake,
    Rejection,
}

/// The client of one connection.
#[derive(Debug)]
pub struct ClientConnection {
    unauthenticated: UnauthenticatedSlots,
    address: IpAddr,
    /// The slot of its handshake, which its first authorised request releases early.
    slot: Arc<Mutex<Option<OwnedSemaphorePermit>>>,
    pub(super) place: Place,
    pub(super) progress: Progress,
    pub(crate) responses: Arc<Responses>,
    /// Set during the handshake, if the client presents one.
    pub(crate) certificate: OnceLock<ClientCertificate>,
    pub(crate) reconnect: Reconnect,
    /// Whether the connection stays open while it is idle.
    is_persistent: AtomicBool,
}

impl UnauthenticatedSlots {
    /// Creates the state for a client at `address`. The client has no slot yet.
    pub(super) fn connection(
        &self,
        address: IpAddr,
        place: Place,
        responses: Arc<Responses>,
    ) -> Arc<ClientConnection> {
        Arc::new(ClientConnection {
            unauthenticated: self.clone(),
            address: network(address),
            slot: Arc::default(),
            place,
            progress: Progress::default(),
            responses,
            certificate: OnceLock::new(),
            reconnect: Reconnect::default(),
            is_persistent: AtomicBool::new(false),
        })
    }

    async fn slot(&self, address: IpAddr, purpose: Purpose) -> Option<OwnedSemaphorePermit> {
        let slots = {
            let mut all = self.0.lock();
            if all.len() >= TRACKED_ADDRESSES_MAX {
                all.retain(|_, slots| slots.available_permits() < SLOTS_PER_ADDRESS);
            }
            let slots = all.entry((address, purpose));
            Arc::clone(slots.or_insert_with(|| Arc::new(Semaphore::new(SLOTS_PER_ADDRESS))))
        };
        // Never `None`: the semaphore is never closed.
        slots.acquire_owned().await.ok()
    }
}

impl ClientConnection {
    /// The client's IPv4 address, or its IPv6 network.
    #[must_use]
    pub const fn address(&self) -> IpAddr {
        self.address
    }

    /// The memory budget of the client's connection.
    #[must_use]
    pub const fn budget(&self) -> &Budget {
        &self.place.budget
    }

    /// Rejects a connection that is above the node's limit and has not taken another's place. Returns whether
    /// it is rejected. If so, none of its requests has been admitted, and none will be.
    pub fn reject_if_excess(&self) -> bool {
        self.place.reject_if_wanted().is_some()
    }

    /// Counts the connection against `owner`, whose request has valid credentials.
    ///
    /// # Errors
    /// `overloaded` if the node is full, and `owner` has its share of the connections.
    pub(crate) fn assign(&self, owner: Owner) -> Result<(), Failure> {
        self.welcome();
        self.place.assign(owner)
    }

    /// Waits for a slot for a handshake. The client holds it for a second, or until [`welcome`](Self::welcome)
    /// is called.
    pub(super) async fn enter(&self) {
        let slot = self
            .unauthenticated
            .slot(self.address, Purpose::Handshake)
            .await;
        *self.slot.lock() = slot;
        let slot = Arc::clone(&self.slot);
        release_after_penalty(move || slot.lock().take());
    }

    /// Releases the slot because the client has made an authorised request.
    pub(crate) fn welcome(&self) {
        drop(self.slot.lock().take());
    }

    /// Exempts the connection from the idle timeout. A Kubernetes API server keeps 61 connections to each
    /// endpoint, and would reopen each that is closed.
    pub(crate) fn make_persistent(&self) {
        self.is_persistent.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_persistent(&self) -> bool {
        self.is_persistent.load(Ordering::Relaxed)
    }

    /// Throttles failed authentication. Waits for a slot and keeps it occupied for a second. Call
    /// this before sending the rejection.
    pub async fn rejected(&self) {
        let slot = self
            .unauthenticated
            .slot(self.address, Purpose::Rejection)
            .await;
        release_after_penalty(move || slot);
    }
}

/// Releases the slot that `take` returns, after a delay.
fn release_after_penalty(take: impl FnOnce() -> Option<OwnedSemaphorePermit> + Send + 'static) {
    tokio::spawn(async move {
        tokio::time::sleep(FAILURE_PENALTY).await;
        drop(take());
    });
}

/// Maps an address to the unit that the limit applies to: an IPv4 address or an IPv6 /64 network
/// (RFC 6177).
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => {
            let network = u128::from(address) >> 64 << 64;
            IpAddr::V6(Ipv6Addr::from(network))
        }
        v4 @ IpAddr::V4(_) => v4,
    }
}

/// The number of slots per address and purpose.
const SLOTS_PER_ADDRESS: usize = 256;
/// How long a client without an authorised request keeps its slot.
const FAILURE_PENALTY: Duration = Duration::from_secs(1);
/// Once this many addresses are tracked, those with no slot in use are evicted.
const TRACKED_ADDRESSES_MAX: usize = 4_096;

#[cfg(test)]
mod tests;
