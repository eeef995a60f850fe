use super::*;

const START: LogIndex = LogIndex(0);

fn probing(next: u64) -> Peer {
    Peer::new(NodeId(2), LogIndex(next), Mono::ZERO)
}

fn accept(peer: &mut Peer, round: u64, matched: u64, received: u64) {
    peer.accepted(round, LogIndex(matched), LogIndex(received), None, START);
    peer.answered(round, Mono::ZERO);
}

#[test]
fn successful_probe_starts_replication_after_the_received_index() {
    let mut peer = probing(5);
    accept(&mut peer, 1, 2, 3);
    assert_eq!(peer.state(), PeerState::Probe, "the guess is still open");
    accept(&mut peer, 1, 2, 6);
    assert_eq!(peer.state(), PeerState::Replicate);
    assert_eq!(
        (peer.match_index, peer.next_index()),
        (LogIndex(2), LogIndex(7))
    );
}

#[test]
fn probe_of_a_compacted_index_is_abandoned() {
    let mut peer = probing(5);
    peer.accepted(1, LogIndex(2), LogIndex(2), None, LogIndex(9));
    assert_eq!(peer.next_index(), LogIndex(3));
}

#[test]
fn rejected_probe_backs_off_but_never_below_match_index() {
    let mut peer = probing(9);
    peer.rejected(LogIndex(8), LogIndex(8));
    assert_eq!(peer.next_index(), LogIndex(8), "below what was refused");
    peer.rejected(LogIndex(8), LogIndex(3));
    assert_eq!(peer.next_index(), LogIndex(8), "stale");
    peer.rejected(LogIndex(7), LogIndex(3));
    assert_eq!(peer.next_index(), LogIndex(4));
    accept(&mut peer, 1, 3, 3);
    peer.rejected(LogIndex(3), LogIndex(1));
    assert_eq!(peer.state(), PeerState::Replicate, "stale: it matched");
}

#[test]
fn peer_that_lost_matched_entries_is_probed_at_the_next_heartbeat() {
    let mut peer = probing(1);
    accept(&mut peer, 1, 7, 7);
    peer.unreachable();
    peer.rejected(LogIndex(7), LogIndex(3));
    let Progress::Probe {
        next_index,
        waiting,
    } = peer.progress
    else {
        panic!("{peer:?}");
    };
    assert_eq!((next_index, waiting), (LogIndex(8), true));
}

#[test]
fn match_index_never_decreases() {
    let mut peer = probing(1);
    accept(&mut peer, 1, 7, 7);
    accept(&mut peer, 1, 4, 4);
    assert_eq!(peer.match_index, LogIndex(7));
    peer.unreachable();
    assert_eq!(peer.next_index(), LogIndex(8));
}

#[test]
fn inflight_window_limits_messages_and_bytes_but_always_admits_one() {
    let mut config = Config::new(NodeId(1), [NodeId(1), NodeId(2)], 0);
    config.inflight_messages_max = 2;
    config.inflight_bytes_max = 100;
    let mut inflight = Inflight::default();
    assert!(inflight.has_capacity(&config));
    inflight.add(LogIndex(3), 1_000);
    assert!(!inflight.has_capacity(&config), "bytes");
    inflight.free_to(LogIndex(2));
    assert!(!inflight.has_capacity(&config), "only in whole messages");
    inflight.free_to(LogIndex(3));
    inflight.add(LogIndex(4), 1);
    assert!(inflight.has_capacity(&config));
    inflight.add(LogIndex(5), 1);
    assert!(!inflight.has_capacity(&config), "messages");
}

#[test]
fn late_entries_are_resent_only_after_a_rejection() {
    let config = Config::new(NodeId(1), [NodeId(1), NodeId(2)], 0);
    let mut peer = probing(1);
    accept(&mut peer, 1, 4, 4);
    peer.sent(LogIndex(8), 100, Mono::ZERO);
    assert!(!peer.detect_losses(&config, Mono::ZERO), "give it time");
    // A reply to a heartbeat that has overtaken the entries.
    accept(&mut peer, 2, 4, 4);
    assert!(peer.detect_losses(&config, Mono::ZERO + config.election_timeout_min));
    assert_eq!(peer.next_index(), LogIndex(9));
    assert_eq!(peer.inflight_bytes(&config), 100);

    peer.rejected(LogIndex(8), LogIndex(4));
    assert_eq!(peer.next_index(), LogIndex(5));
    assert_eq!(peer.inflight_bytes(&config), 0);
}

#[test]
fn resends_without_evidence_back_off() {
    let config = Config::new(NodeId(1), [NodeId(1), NodeId(2)], 0);
    let mut peer = probing(1);
    let mut now = Mono::ZERO;
    let timeouts_until_resend = [(); 5].map(|()| {
        accept(&mut peer, 1, 4, 4);
        peer.sent(LogIndex(8), 100, now);
        (1..1_000).find(|_| {
            now += config.election_timeout_min;
            peer.detect_losses(&config, now);
            peer.state() == PeerState::Probe
        })
    });
    assert_eq!(timeouts_until_resend, [32, 64, 128, 256, 256].map(Some));
}

#[test]
fn slow_follower_disk_is_not_mistaken_for_message_loss() {
    let config = Config::new(NodeId(1), [NodeId(1), NodeId(2)], 0);
    let mut peer = probing(1);
    accept(&mut peer, 1, 4, 8);
    peer.detect_losses(&config, Mono::MAX);
    assert_eq!(peer.state(), PeerState::Replicate);
}

#[test]
fn a_peer_that_installs_a_snapshot_is_not_sent_another() {
    let mut peer = probing(1);
    peer.accepted(
        1,
        LogIndex(0),
        LogIndex(0),
        Some(LogIndex(50)),
        LogIndex(40),
    );
    assert!(!peer.needs_snapshot(LogIndex(40)));
    assert!(peer.needs_snapshot(LogIndex(60)), "that one is too old");
}
