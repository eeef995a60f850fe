//! Entries that exceed the limit of one write.

use nori_raft::{Input, Output, Restored};

use crate::bench::{Bench, append, reply};

#[test]
fn a_split_append_is_acknowledged_only_after_its_last_write() {
    let mut bench = Bench::build(3, Restored::fresh(), |config| config.persist_bytes_max = 1);
    let mut acknowledged = Vec::new();
    for output in bench.receive(2, 1, append((0, 0), &[1, 1, 1], 0, 1)) {
        if let Output::Persist(persist) = output {
            assert_eq!(persist.entries.len(), 1);
            assert_eq!(persist.hard_state.is_some(), acknowledged.is_empty());
            acknowledged.push(reply(&bench.input(Input::Durable(persist.write))).is_some());
        }
    }
    assert_eq!(acknowledged, [false, false, true]);
}
