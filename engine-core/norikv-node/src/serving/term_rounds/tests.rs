use std::vec;

use norikv_types::{LogIndex, Term};

use super::*;

/// The read index by answers of (node, term, commit index of a leader). The voters are 1 to 3.
fn index(answers: &[(u64, u64, Option<u64>)]) -> Option<u64> {
    let group = GroupId(4);
    let respond = |&(node, term, commit): &(u64, u64, Option<u64>)| {
        let lead = commit.map(|index| (LogIndex(index), [1, 2, 3].map(NodeId).into()));
        let term = Term(term);
        (NodeId(node), vec![ReplicaTerm { group, term, lead }])
    };
    read_index(&Vec::from_iter(answers.iter().map(respond)), group).map(|at| at.index.0)
}

#[test]
fn leader_counts_only_with_a_majority_of_its_voters_in_its_term() {
    let leader = (1, 5, Some(70));
    assert_eq!(index(&[leader, (2, 5, None)]), Some(70));
    assert_eq!(index(&[leader]), None);
    assert_eq!(index(&[leader, (2, 6, None), (3, 4, None)]), None);
    assert_eq!(index(&[leader, (9, 5, None)]), None, "a learner");
    assert_eq!(index(&[(2, 5, None), (3, 5, None)]), None, "no leader");
}

#[test]
fn deposed_leader_does_not_hide_the_new_one() {
    let answers = [(1, 5, Some(70)), (2, 6, Some(90)), (3, 6, None)];
    assert_eq!(index(&answers), Some(90));
}
