use std::net::IpAddr;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::{FAILURE_PENALTY, SLOTS_PER_ADDRESS, UnauthenticatedSlots, Visitor, network};
use crate::Budget;

fn address(text: &str) -> IpAddr {
    text.parse().unwrap()
}

/// Whether `visitor` gets a place without waiting.
async fn enters(visitor: &Visitor) -> bool {
    timeout(Duration::from_millis(50), visitor.enter())
        .await
        .is_ok()
}

#[tokio::test]
async fn unauthenticated_clients_are_limited_per_address() {
    let slots = UnauthenticatedSlots::default();
    let mut inside = Vec::new();
    for _ in 0..SLOTS_PER_ADDRESS {
        let visitor = slots.visitor(address("192.0.2.1"), Budget::default());
        assert!(enters(&visitor).await);
        inside.push(visitor);
    }
    let late = slots.visitor(address("192.0.2.1"), Budget::default());
    assert!(!enters(&late).await);
    assert!(enters(&slots.visitor(address("192.0.2.2"), Budget::default())).await);

    inside[0].welcome();
    assert!(enters(&late).await);
}

#[tokio::test]
async fn failed_authentication_holds_its_slot_for_a_second() {
    let slots = UnauthenticatedSlots::default();
    let visitor = slots.visitor(address("192.0.2.1"), Budget::default());
    let started = Instant::now();
    for _ in 0..SLOTS_PER_ADDRESS {
        visitor.refused().await;
    }
    assert!(started.elapsed() < FAILURE_PENALTY);
    visitor.refused().await;
    assert!(started.elapsed() >= FAILURE_PENALTY);
}

#[tokio::test]
async fn only_an_authenticated_client_frees_its_slot_without_delay() {
    let slots = UnauthenticatedSlots::default();
    let started = Instant::now();
    let known = slots.visitor(address("192.0.2.1"), Budget::default());
    known.enter().await;
    known.welcome();
    known.leave().await;
    assert!(started.elapsed() < FAILURE_PENALTY);

    let unknown = slots.visitor(address("192.0.2.1"), Budget::default());
    unknown.enter().await;
    unknown.leave().await;
    assert!(started.elapsed() >= FAILURE_PENALTY);
}

#[test]
fn ipv6_network_counts_as_one_address() {
    let of = |text| network(address(text));
    assert_eq!(of("2001:db8:1:2::1"), of("2001:db8:1:2:ffff::9"));
    assert_ne!(of("2001:db8:1:2::1"), of("2001:db8:1:3::1"));
    assert_eq!(of("::ffff:192.0.2.1"), address("192.0.2.1"));
}
