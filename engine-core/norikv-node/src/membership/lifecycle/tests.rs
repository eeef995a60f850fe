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
    lifecycle.removed_terms.insert(GROUP, Term(7));
    assert!(lifecycle.is_vote_for_earlier(GROUP, &vote(7)));
    assert!(!lifecycle.is_vote_for_earlier(GROUP, &vote(8)));
    let _planted = Mutant::LateVoteCounts.plant();
    assert!(!lifecycle.is_vote_for_earlier(GROUP, &vote(7)));
}
