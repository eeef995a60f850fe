use norikv_types::{LogIndex, Mutant};

use super::*;

const SINCE: Version = Version {
    term: norikv_types::Term(4),
    index: LogIndex(9),
};

fn replica_with_entries(entries: u64) -> raft::Restored {
    let entry = |index| raft::Entry {
        term: norikv_types::Term(1),
        index: LogIndex(index),
        payload: raft::Payload::Noop,
    };
    let mut replica = raft::Restored {
        entries: (1..=entries).map(entry).collect(),
        fresh: false,
        ..raft::Restored::fresh()
    };
    mark_missing_up_to(&mut replica, SINCE);
    replica
}

#[test]
fn empty_replica_marks_leaders_entries_missing_and_adopts_its_term() {
    let lacks = |from| {
        let (from, up_to) = (LogIndex(from), SINCE.index);
        [raft::IndexRange { from, up_to }]
    };
    for (entries, from) in [(0, 1), (3, 4)] {
        let replica = replica_with_entries(entries);
        assert_eq!(replica.damaged, lacks(from));
        assert_eq!(replica.hard_state.term, SINCE.term);
        assert_eq!(replica.check(), Ok(()));
    }
    assert_eq!(replica_with_entries(9).damaged, []);
    let _planted = Mutant::EmptyReplicaVotes.plant();
    assert_eq!(replica_with_entries(0).damaged, []);
}

#[test]
fn suspended_replica_takes_only_snapshots_that_its_log_can_bring_up_to_date() {
    let oldest = |indexes: &[u64], applied: Option<u64>| {
        let mut entries = replica_with_entries(20).entries;
        entries.retain(|entry| indexes.contains(&entry.index.0));
        let log = GroupLog {
            hard_state: raft::HardState::default(),
            start: Version {
                index: LogIndex(4),
                ..SINCE
            },
            entries,
            damaged: [].into(),
            is_doubtful: false,
        };
        suspension_of(&log, applied.map(LogIndex)).oldest_snapshot.0
    };
    assert_eq!(oldest(&[5, 6, 7, 8], Some(7)), 4);
    assert_eq!(oldest(&[5, 7, 8], Some(8)), 6, "entry 6 is corrupt");
    assert_eq!(
        oldest(&[5, 6], Some(8)),
        8,
        "the tables are ahead of the log"
    );
    assert_eq!(oldest(&[5, 6], None), 4);
}
