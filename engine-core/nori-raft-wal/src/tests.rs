//! The defaults of `nori-raft` and `nori-wal` together.

use alloc::vec;

use nori_raft::{Config, Input, Mono, NodeId, Output, ProposalId, Raft, Restored};
use nori_wal::{Options, Wal};

#[test]
fn every_default_persist_fits_a_default_batch() {
    // A record's kind, group, term, index and payload kind.
    let overhead = Wal::RECORD_OVERHEAD + 22;
    for (count, size) in [(12, 1 << 20), (300_000, 0)] {
        let config = Config::new(NodeId(1), [NodeId(1)], 7);
        let mut raft = Raft::new(config, Restored::fresh(), Mono::ZERO).unwrap();
        let now = raft.poll_timeout().unwrap();
        let propose = Input::Propose {
            proposal: ProposalId(0),
            command: vec![1; size].into(),
        };
        for (input, times) in [(Input::Timeout, 1), (propose, count)] {
            (0..times).for_each(|_| raft.handle_input(now, input.clone()).unwrap());
            while let Some(output) = raft.poll_output() {
                if let Output::Persist(persist) = output {
                    let sizes = persist
                        .entries
                        .iter()
                        .map(|it| overhead + it.payload.size());
                    assert!(sizes.sum::<u64>() <= u64::from(Options::default().batch_bytes_max));
                    raft.handle_input(now, Input::Durable(persist.write))
                        .unwrap();
                }
            }
        }
        assert_eq!(raft.commit_index().0, 1 + count);
    }
}
