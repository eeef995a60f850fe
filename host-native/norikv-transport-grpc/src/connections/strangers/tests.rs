use std::net::IpAddr;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::{KEPT, PLACES, Strangers, Visitor, network};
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
async fn an_address_has_so_many_strangers_at_once_and_others_are_not_held_up() {
    let strangers = Strangers::default();
    let mut inside = Vec::new();
    for _ in 0..PLACES {
        let visitor = strangers.visitor(address("192.0.2.1"), Budget::default());
        assert!(enters(&visitor).await);
        inside.push(visitor);
    }
    let late = strangers.visitor(address("192.0.2.1"), Budget::default());
    assert!(!enters(&late).await);
    assert!(enters(&strangers.visitor(address("192.0.2.2"), Budget::default())).await);

    inside[0].welcome();
    assert!(enters(&late).await);
}

#[tokio::test]
async fn a_stranger_that_fails_keeps_its_place_for_a_second() {
    let strangers = Strangers::default();
    let visitor = strangers.visitor(address("192.0.2.1"), Budget::default());
    let begun = Instant::now();
    for _ in 0..PLACES {
        visitor.refused().await;
    }
    assert!(begun.elapsed() < KEPT);
    visitor.refused().await;
    assert!(begun.elapsed() >= KEPT);
}

#[tokio::test]
async fn a_client_that_was_welcome_leaves_at_once() {
    let strangers = Strangers::default();
    let begun = Instant::now();
    let known = strangers.visitor(address("192.0.2.1"), Budget::default());
    known.enter().await;
    known.welcome();
    known.leave().await;
    assert!(begun.elapsed() < KEPT);

    let unknown = strangers.visitor(address("192.0.2.1"), Budget::default());
    unknown.enter().await;
    unknown.leave().await;
    assert!(begun.elapsed() >= KEPT);
}

#[test]
fn a_network_of_ipv6_counts_as_one_address() {
    let of = |text| network(address(text));
    assert_eq!(of("2001:db8:1:2::1"), of("2001:db8:1:2:ffff::9"));
    assert_ne!(of("2001:db8:1:2::1"), of("2001:db8:1:3::1"));
    assert_eq!(of("::ffff:192.0.2.1"), address("192.0.2.1"));
}
