use alloc::vec;

use nori_raft::{Change, MembershipChange};

use super::*;

fn voters(ids: &[u64]) -> Configuration {
    Configuration::new(ids.iter().copied().map(NodeId)).expect("voters")
}

#[test]
fn voter_is_removed_only_if_enough_voters_remain() {
    let few = Some("too few voters are left");
    let never = |_| false;
    let moves = |from: &[u64], to: &[u64]| unsafe_reason(&voters(from), &voters(to), 3, never);
    assert_eq!(moves(&[1, 2, 3], &[1, 2]), few);
    assert_eq!(moves(&[1, 2, 3, 4], &[1, 2, 3]), None, "one too many goes");
    assert_eq!(moves(&[1, 2], &[1, 3]), None, "it had no more before");
    let learns = MembershipChange::Auto(vec![Change::AddLearner(NodeId(3))]);
    let before = voters(&[1, 2, 3]);
    let after = before.change(&learns).expect("a voter may learn");
    assert_eq!(
        unsafe_reason(&before, &after, 3, never),
        None,
        "it votes again"
    );
}

#[test]
fn a_node_votes_only_once_it_has_caught_up() {
    let (before, after) = (voters(&[1, 2, 3]), voters(&[1, 2, 3, 4]));
    let fourth = |node| node == NodeId(4);
    let lags = Some("a new voter has not caught up");
    assert_eq!(unsafe_reason(&before, &after, 3, fourth), lags);
    assert_eq!(unsafe_reason(&after, &before, 3, fourth), None, "it goes");
}
