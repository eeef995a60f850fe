use norikv_types::{GroupId, Mono, Mutant, Term, WallMs};

use super::*;
use crate::config::NodeConfig;
use crate::replicas::local_replica::common_of;

const GROUP: GroupId = GroupId(3);
const OWN: NodeId = NodeId(1);

/// Whether a replica gives up when it applies its removal. If it `comes_back`, a later entry in its
/// log makes it a member again.
fn is_removed(comes_back: bool) -> bool {
    let config = NodeConfig::new(OWN, [1, 2, 3].map(NodeId).to_vec(), 7);
    let members = [&[1, 2, 3][..], &[2, 3], &[1, 2, 3]];
    let entries = (1..).zip(members).map(|(index, members)| {
        let members = raft::Configuration::new(members.iter().copied().map(NodeId));
        raft::Entry {
            term: Term(1),
            index: LogIndex(index),
            payload: raft::Payload::Configuration(members.unwrap().into()),
        }
    });
    let entries: Vec<raft::Entry> = entries.take(2 + usize::from(comes_back)).collect();
    let restored = raft::Restored {
        hard_state: raft::HardState {
            term: Term(1),
            voted_for: None,
            commit_index: LogIndex(2),
        },
        entries: entries.clone(),
        fresh: false,
        ..raft::Restored::fresh()
    };
    let (common, now) = (common_of(&config, &config.nodes), Mono::ZERO);
    let mut replica = LocalReplica::new(&config, &common, GROUP, &[], restored, now).unwrap();
    replica.time.note(WallMs(1), now);
    replica.bookkeeping_mut().member_since = LogIndex(1);
    replica.note_configurations(&entries[..2], OWN);
    replica.applied.index = LogIndex(2);
    let (reconfigured, removed) = replica.apply_configurations(OWN);
    assert!(reconfigured);
    removed
}

#[test]
fn replica_ignores_removal_if_a_later_entry_adds_it_back() {
    assert!(is_removed(false));
    assert!(!is_removed(true));
    let _planted = Mutant::OldRemovalCounts.plant();
    assert!(is_removed(true));
}
