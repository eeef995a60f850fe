use super::*;

#[test]
fn dead_members_are_reaped_after_timeout_from_the_first_report() {
    let at = |secs| Mono::ZERO + Duration::from_secs(secs);
    let mut reaper = Reaper::default();
    reaper.gone(NodeId(1), at(0));
    reaper.gone(NodeId(2), at(5));
    reaper.gone(NodeId(1), at(9));
    let minute = Duration::from_secs(60);
    assert_eq!(reaper.due(at(59), minute), []);
    assert_eq!(reaper.due(at(60), minute), [NodeId(1)]);
    reaper.untrack(NodeId(1));
    assert_eq!(reaper.due(at(65), minute), [NodeId(2)]);
}
