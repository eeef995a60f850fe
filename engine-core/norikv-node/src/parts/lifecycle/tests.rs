use norikv_types::Mutant;

use super::*;

const GROUP: GroupId = GroupId(3);

#[test]
fn a_vote_for_the_replica_before_does_not_count_for_the_new_one() {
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
