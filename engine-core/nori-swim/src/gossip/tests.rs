use alloc::vec;

use norikv_types::Mutant;

use super::*;

/// Sends one packet with space for `capacity` rumours.
fn packet(gossip: &mut Gossip, bound: u32, capacity: usize) -> Vec<u64> {
    let mut sent = vec![];
    gossip.take(bound, |node, _| {
        let fits = sent.len() < capacity;
        if fits {
            sent.push(node.0);
        }
        fits
    });
    sent
}

/// SWIM §4.1: each buffered element is piggybacked at most λ log n times.
#[test]
fn rumour_is_sent_exactly_up_to_the_retransmit_limit() {
    let mut gossip = Gossip::default();
    gossip.spread(NodeId(1), None);
    let sent: usize = (0..20).map(|_| packet(&mut gossip, 6, 9).len()).sum();
    assert_eq!(sent, 6);
    assert!(gossip.is_empty());
}

/// SWIM §4.1: elements that were gossiped fewer times are preferred.
#[test]
fn rumours_are_ordered_by_fewest_sends_then_newest() {
    let mut gossip = Gossip::default();
    for node in 1..=3 {
        gossip.spread(NodeId(node), None);
    }
    assert_eq!(packet(&mut gossip, 2, 2), [3, 2]);
    gossip.spread(NodeId(4), None);
    assert_eq!(packet(&mut gossip, 2, 3), [4, 1, 3]);
    assert_eq!(packet(&mut gossip, 2, 9), [4, 2, 1]);
    assert!(gossip.is_empty());
}

#[test]
fn newer_rumour_replaces_the_older_and_resets_its_send_count() {
    let mut gossip = Gossip::default();
    gossip.spread(NodeId(1), Some(NodeId(7)));
    assert_eq!(packet(&mut gossip, 2, 9), [1]);
    gossip.spread(NodeId(1), Some(NodeId(8)));
    let mut accusers = vec![];
    for _ in 0..4 {
        gossip.take(2, |_, accuser| {
            accusers.push(accuser);
            true
        });
    }
    assert_eq!(accusers, [Some(NodeId(8)), Some(NodeId(8))]);
}

#[test]
fn retransmit_limit_is_rounded_up_for_small_clusters() {
    assert_eq!(
        [0, 1, 2, 3, 10, 50, 1_000].map(|live| retransmissions(3, live)),
        [3, 3, 6, 6, 12, 18, 30]
    );
}

/// The first test above must detect this mutant.
#[test]
fn the_mutant_sends_a_rumour_once() {
    let _planted = Mutant::RumourSentOnce.plant();
    let mut gossip = Gossip::default();
    gossip.spread(NodeId(1), None);
    assert_eq!(packet(&mut gossip, 6, 9), [1]);
    assert!(gossip.is_empty());
}
