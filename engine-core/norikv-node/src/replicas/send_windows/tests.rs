use nori_raft::SendWindow as _;

use super::*;

const SLOW: NodeId = NodeId(2);
const FAST: NodeId = NodeId(3);

fn send(windows: &mut SendWindows, group: u32, peer: NodeId, bytes: u64) -> bool {
    let mut window = windows.of(GroupId(group));
    let is_admitted = window.admits(peer);
    if is_admitted {
        window.charge(peer, bytes);
    }
    is_admitted
}

#[test]
fn full_window_stops_all_groups_but_no_other_peer() {
    let mut windows = SendWindows::new(100);
    assert!(send(&mut windows, 0, SLOW, 1_000), "the window is empty");
    assert!(!send(&mut windows, 1, SLOW, 1));
    assert!(send(&mut windows, 1, FAST, 1));
    assert_eq!(windows.next_turn(), None);
}

#[test]
fn waiting_groups_take_turns_when_credit_returns() {
    let mut windows = SendWindows::new(100);
    assert!(send(&mut windows, 0, SLOW, 100));
    assert!(!send(&mut windows, 2, SLOW, 10));
    assert!(!send(&mut windows, 1, SLOW, 10));
    windows.settle(GroupId(0), |_| 0);
    assert!(!send(&mut windows, 0, SLOW, 10), "others came first");
    for group in [2, 1, 0, 2] {
        assert_eq!(windows.next_turn(), Some(GroupId(group)));
        assert!(send(&mut windows, group, SLOW, 10));
        assert!(!send(&mut windows, group, SLOW, 10), "one append per turn");
    }
}
