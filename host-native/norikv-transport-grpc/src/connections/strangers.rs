//! Limits clients that have not yet made an authorised request ("strangers").
//!
//! **Invariant: the number of strangers served at once is limited per address, and a failed one counts for
//! a second longer.** The others wait, so a flood of handshakes or unknown tokens costs a node little and
//! does not affect known clients.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// One semaphore per address. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct Strangers(Arc<Mutex<HashMap<IpAddr, Arc<Semaphore>>>>);

/// The client of one connection.
#[derive(Debug)]
pub struct Visitor {
    strangers: Strangers,
    address: IpAddr,
    /// Held until the client's first authorised request.
    place: Mutex<Option<OwnedSemaphorePermit>>,
}

impl Strangers {
    /// A client at `address`, as yet without a place.
    pub(super) fn visitor(&self, address: IpAddr) -> Arc<Visitor> {
        Arc::new(Visitor {
            strangers: self.clone(),
            address: network(address),
            place: Mutex::default(),
        })
    }

    async fn place(&self, address: IpAddr) -> Option<OwnedSemaphorePermit> {
        let places = {
            let mut all = self.0.lock();
            if all.len() >= ADDRESSES_KEPT {
                all.retain(|_, places| places.available_permits() < PLACES);
            }
            let places = all.entry(address);
            Arc::clone(places.or_insert_with(|| Arc::new(Semaphore::new(PLACES))))
        };
        // Never `None`: the semaphore is never closed.
        places.acquire_owned().await.ok()
    }
}

impl Visitor {
    /// The client's IPv4 address, or its IPv6 network.
    pub(crate) const fn address(&self) -> IpAddr {
        self.address
    }

    /// Waits for a place. The client keeps it until it is [`welcome`](Self::welcome).
    pub(super) async fn enter(&self) {
        let place = self.strangers.place(self.address).await;
        *self.place.lock() = place;
    }

    /// Frees the place: the client has made an authorised request.
    pub fn welcome(&self) {
        drop(self.place.lock().take());
    }

    /// Waits until the client may be told that its request is refused.
    pub async fn refused(&self) {
        let place = self.strangers.place(self.address).await;
        tokio::spawn(keep(place));
    }

    /// Frees the place after the connection has ended; a client that was never welcomed keeps it a little
    /// longer.
    pub(super) async fn leave(&self) {
        let place = self.place.lock().take();
        if place.is_some() {
            keep(place).await;
        }
    }
}

/// Frees the place of a client that failed, after a delay.
async fn keep(place: Option<OwnedSemaphorePermit>) {
    tokio::time::sleep(KEPT).await;
    drop(place);
}

/// The unit that is limited: an IPv4 address, or a /64 network of IPv6 (RFC 6177).
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => {
            let network = u128::from(address) >> 64 << 64;
            IpAddr::V6(Ipv6Addr::from(network))
        }
        v4 @ IpAddr::V4(_) => v4,
    }
}

/// Strangers that are served at once from one address.
const PLACES: usize = 256;
/// How long a stranger that failed keeps its place.
const KEPT: Duration = Duration::from_secs(1);
/// Number of addresses from which those without strangers are removed.
const ADDRESSES_KEPT: usize = 4_096;

#[cfg(test)]
mod tests;
