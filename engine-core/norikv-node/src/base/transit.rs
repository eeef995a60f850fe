//! How long a peer's frames were under way.
//!
//! A peer marks its clock reports and its forwarded writes with its monotonic clock. The fastest
//! recent frame shows the difference between the two clocks. **Invariant: what a frame takes beyond
//! that counts towards the age of its write.** A stalled link can hold a write until its group has
//! forgotten an earlier attempt.
//!
//! The first frame of a process has no faster one before it. It counts as sent when the connection
//! came up. So does the first frame after the peer's clock has stood still, as in a suspended virtual
//! machine.

use alloc::collections::BTreeMap;
use core::time::Duration;

use norikv_types::{Mono, NodeId};

/// The links from this node's peers.
#[derive(Debug, Default)]
pub(crate) struct Transit {
    links: BTreeMap<NodeId, Link>,
    /// The process at the other end of each peer's last connection, and when that came up.
    connections: BTreeMap<NodeId, (Option<u64>, Mono)>,
}

#[derive(Debug)]
struct Link {
    /// When the fastest recent frame left, by the peer's clock.
    sent: Mono,
    /// When it arrived, by this node's clock.
    arrived: Mono,
    /// The latest time, by the peer's clock, at which the first frame can have arrived. Frames from
    /// before it may have waited with the first.
    first_arrived: Mono,
    /// How much longer the newest frame took.
    delay_ms: u64,
}

impl Link {
    /// How much longer than the fastest recent one a frame took, in nanoseconds.
    fn delay(&self, sent: Mono, arrived: Mono) -> i128 {
        between(self.arrived, arrived) - between(self.sent, sent)
    }
}

impl Transit {
    /// Notes a frame that left `peer` when its clock showed `sent`.
    pub(crate) fn note(&mut self, peer: NodeId, sent: Mono, now: Mono, drift_ppm: u32) {
        let connected = self.connections.get(&peer).map_or(now, |(_, at)| *at);
        let fastest = || Link {
            sent,
            arrived: now,
            first_arrived: sent + now.since(connected),
            delay_ms: 0,
        };
        let link = self.links.entry(peer).or_insert_with(fastest);
        // No frame takes this long, so the clocks are further apart than they were.
        if link.delay(sent, now) > between(connected, now + OUTLIVES_CONNECTION_MAX) {
            *link = fastest();
        }
        let (elapsed, delay) = (between(link.sent, sent), link.delay(sent, now));
        let unmeasured = between(sent, link.first_arrived).max(0);
        link.delay_ms = u64::try_from((delay.max(0) + unmeasured) / 1_000_000).unwrap_or(0);
        // A delay that drift explains must not add up.
        if delay <= elapsed.max(0) * i128::from(drift_ppm) / 1_000_000 {
            (link.sent, link.arrived) = (sent, now);
        }
    }

    /// The delay of the peer's newest frame, in milliseconds.
    pub(crate) fn delay_ms(&self, peer: NodeId) -> u64 {
        self.links.get(&peer).map_or(0, |link| link.delay_ms)
    }

    /// Notes a new connection to the process `boot`. Another process has another clock. The same one
    /// keeps its link, since the first frames of the connection may be delayed too.
    pub(crate) fn connect(&mut self, peer: NodeId, boot: Option<u64>, now: Mono) {
        let before = self.connections.insert(peer, (boot, now));
        if boot.is_none() || before.is_none_or(|(before, _)| before != boot) {
            self.links.remove(&peer);
        }
    }
}

fn between(from: Mono, to: Mono) -> i128 {
    i128::from(to.as_nanos()) - i128::from(from.as_nanos())
}

/// How long before the current connection a frame can have left. A connection that delivers nothing
/// ends within seconds, and takes its frames with it.
const OUTLIVES_CONNECTION_MAX: Duration = Duration::from_secs(30);

#[test]
fn a_peer_whose_clock_stood_still_has_no_delay() {
    let (peer, at) = (NodeId(2), |ms: u64| Mono::from_nanos(ms * 1_000_000));
    let mut transit = Transit::default();
    transit.connect(peer, Some(7), at(5_000));
    transit.note(peer, at(100), at(5_000), 10_000);
    // The peer is suspended for an hour, and dials again.
    transit.connect(peer, Some(7), at(3_605_000));
    transit.note(peer, at(200), at(3_605_000), 10_000);
    assert_eq!(transit.delay_ms(peer), 0);
    // A stall of the new connection counts, however long it is.
    transit.note(peer, at(300), at(3_705_100), 10_000);
    assert_eq!(transit.delay_ms(peer), 100_000);
}

#[test]
fn a_stall_counts_across_a_new_connection_to_the_same_process() {
    let (peer, at) = (NodeId(2), |ms: u64| Mono::from_nanos(ms * 1_000_000));
    for (boots, expected) in [
        ([Some(7), Some(7)], 2_500),
        ([Some(7), Some(8)], 0),
        ([None, None], 0),
    ] {
        let mut transit = Transit::default();
        transit.connect(peer, boots[0], at(5_000));
        transit.note(peer, at(100), at(5_000), 0);
        transit.connect(peer, boots[1], at(7_600));
        transit.note(peer, at(200), at(7_600), 0);
        assert_eq!(transit.delay_ms(peer), expected, "{boots:?}");
    }
}

#[test]
fn a_stall_of_the_first_frames_counts_from_the_connection_on() {
    let (peer, at) = (NodeId(2), |ms: u64| Mono::from_nanos(ms * 1_000_000));
    let mut transit = Transit::default();
    transit.connect(peer, Some(7), at(5_000));
    for (sent_ms, now_ms, expected) in [(100, 5_600, 600), (300, 5_600, 400), (900, 5_800, 0)] {
        transit.note(peer, at(sent_ms), at(now_ms), 0);
        assert_eq!(transit.delay_ms(peer), expected, "sent at {sent_ms}");
    }
}

#[test]
fn a_stall_counts_in_full_and_drift_does_not_add_up() {
    let mut transit = Transit::default();
    let mut delay_ms = |sent_ms: u64, now_ms: u64| {
        let [sent, now] = [sent_ms, now_ms].map(|ms| Mono::from_nanos(ms * 1_000_000));
        transit.note(NodeId(2), sent, now, 10_000);
        transit.delay_ms(NodeId(2))
    };
    for second in 0..=1_000 {
        assert!(delay_ms(7_000 + second * 1_000, second * 1_005) <= 5);
    }
    assert_eq!(delay_ms(1_008_000, 1_018_000), 12_000);
    assert_eq!(delay_ms(1_019_000, 1_018_000), 1_000);
    assert_eq!(delay_ms(1_020_000, 1_018_000), 0);
}
