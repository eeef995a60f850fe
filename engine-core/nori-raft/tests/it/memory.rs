//! How much of its log a replica keeps in memory: what a peer lacks, within the limit.

use nori_raft::{Entries, Input, Output, Reader, Restored};
use norikv_types::{LogIndex, Mutant, NodeId};

use crate::bench::{Bench, accepted, append, appends_to, applied, entries, rejected};

/// The entries that `outputs` ask to be read back, and for whom.
fn fetch_request(outputs: &[Output]) -> Option<(Reader, u64, u64)> {
    outputs.iter().find_map(|output| match output {
        Output::FetchEntries {
            reader,
            from,
            up_to,
            ..
        } => Some((*reader, from.0, up_to.0)),
        _ => None,
    })
}

/// A leader of three with three committed entries. Peer 2 has all of them, peer 3 the first
/// `third`.
fn leader(third: u64) -> Bench {
    let mut bench = Bench::leader(3);
    for peer in [2, 3] {
        bench.receive(peer, 1, accepted(1, 1, 1));
    }
    bench.propose(1);
    bench.propose(2);
    bench.all_durable();
    bench.receive(2, 1, accepted(1, 3, 3));
    bench.receive(3, 1, accepted(1, third, third));
    assert_eq!(bench.commit_index(), 3);
    bench
}

#[test]
fn entries_a_peer_lacks_are_sent_from_memory() {
    let mut bench = leader(1);
    bench.input(Input::Unreachable(NodeId(3)));
    let outputs = bench.receive(3, 1, accepted(1, 1, 1));
    assert_eq!(fetch_request(&outputs), None);
    assert_eq!(appends_to(&outputs, 3), [(1, 2, 1)]);
}

#[test]
fn fully_replicated_entries_are_evicted_from_memory() {
    let mut bench = leader(3);
    bench.input(Input::PeerForgot(NodeId(3)));
    bench.time_out();
    bench.receive(3, 1, rejected(2, 3, (0, 0)));
    let outputs = bench.receive(3, 1, accepted(2, 0, 0));
    assert_eq!(
        fetch_request(&outputs),
        Some((Reader::Peer(NodeId(3)), 1, 3))
    );
}

#[test]
fn follower_evicts_entries_handed_out_for_apply() {
    let mut bench = Bench::fresh(3);
    bench.receive(2, 1, append((0, 0), &[1, 1], 0, 1));
    bench.all_durable();
    bench.receive(2, 1, append((1, 2), &[1], 2, 1));
    bench.all_durable();
    // The follower becomes the leader, and peer 3 lacks everything.
    bench.lead();
    bench.receive(3, 2, rejected(1, 3, (0, 0)));
    let outputs = bench.receive(3, 2, accepted(1, 0, 0));
    assert_eq!(
        fetch_request(&outputs),
        Some((Reader::Peer(NodeId(3)), 1, 2))
    );
    let read: Entries = entries(1, &[1, 1]).into();
    let outputs = bench.input(Input::EntriesFetched {
        reader: Reader::Peer(NodeId(3)),
        from: LogIndex(1),
        entries: Some(read),
    });
    // Entry 3 was not committed before, so it is still in memory.
    assert_eq!(appends_to(&outputs, 3), [(0, 2, 1), (2, 2, 1)]);
}

/// A follower that receives nine committed entries: the indexes that it hands out, and its outputs
/// once the first three are applied.
fn run_with_slow_applier() -> (Vec<u64>, Vec<Output>) {
    let mut bench = Bench::build(3, Restored::fresh(), |config| {
        config.unapplied_bytes_max = 0;
        config.recent_bytes_max = 0;
    });
    let mut handed_out = Vec::new();
    for first in [1, 4, 7] {
        bench.receive(
            2,
            1,
            append((first / 4, first - 1), &[1; 3], first + 2, first),
        );
        handed_out.extend(applied(&bench.all_durable()));
    }
    let outputs = bench.input(Input::Applied(LogIndex(3)));
    (handed_out, outputs)
}

#[test]
fn entries_for_a_slow_applier_are_read_back_from_storage() {
    let (handed_out, then) = run_with_slow_applier();
    assert_eq!(handed_out, [1, 2, 3]);
    assert_eq!(fetch_request(&then), Some((Reader::Apply, 4, 9)));
    let _planted = Mutant::ApplierFlooded.plant();
    let (handed_out, then) = run_with_slow_applier();
    assert_eq!(handed_out, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
    assert_eq!(then, []);
}
