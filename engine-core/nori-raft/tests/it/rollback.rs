//! A follower whose storage has gone back in time.

use nori_raft::{Event, Output};
use norikv_types::{NodeId, Term};

use crate::bench::{Bench, accepted, append, at, rejected, reply};

#[test]
fn only_a_rejection_from_after_the_acknowledgement_reports_lost_entries() {
    let lost = Output::Event(Event::PeerLostEntries {
        peer: NodeId(2),
        acknowledged: at(1, 1),
    });
    let mut bench = Bench::leader(3);
    // The heartbeat of round 2 overtook the entry, and its rejection comes last.
    bench.time_out();
    bench.receive(2, 1, accepted(1, 1, 1));
    assert!(!bench.receive(2, 1, rejected(2, 1, (0, 0))).contains(&lost));
    bench.time_out();
    assert!(bench.receive(2, 1, rejected(3, 1, (0, 0))).contains(&lost));
}

#[test]
fn a_follower_that_lacks_an_acknowledged_entry_stops_answering() {
    let mut bench = Bench::with_log(3, &[1, 2]);
    assert!(!bench.raft.check_rollback(Term(2), at(2, 2)), "it has it");
    assert!(!bench.raft.check_rollback(Term(1), at(1, 3)), "an old term");
    assert!(reply(&bench.receive(2, 2, append((2, 2), &[], 0, 1))).is_some());
    assert!(bench.raft.check_rollback(Term(2), at(2, 3)));
    assert!(reply(&bench.receive(2, 2, append((2, 2), &[], 0, 2))).is_none());
}
