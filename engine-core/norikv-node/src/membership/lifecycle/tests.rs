use norikv_types::Mutant;

use super::*;

const GROUP: GroupId = GroupId(3);

#[test]
fn vote_for_removed_replica_does_not_count_for_its_successor() {
    let mut lifecycle = Lifecycle::default();
    let vote = |term| raft::Message {
        term: Term(term),
        body: raft::Body::VoteReply { granted: true },
    };
    assert!(!lifecycle.is_vote_for_earlier(GROUP, &vote(7)));
    let stopped = Stopped {
        at: Mono::ZERO,
        term: Term(7),
        applied: LogIndex(0),
    };
    lifecycle.stopped.insert(GROUP, stopped);
    assert!(lifecycle.is_vote_for_earlier(GROUP, &vote(7)));
    assert!(!lifecycle.is_vote_for_earlier(GROUP, &vote(8)));
    let _planted = Mutant::LateVoteCounts.plant();
    assert!(!lifecycle.is_vote_for_earlier(GROUP, &vote(7)));
}
