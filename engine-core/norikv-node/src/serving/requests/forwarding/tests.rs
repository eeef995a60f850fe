use super::*;

#[test]
fn duplicate_request_is_detected() {
    let mut seen = SeenRequests::default();
    assert!(seen.record_if_new(NodeId(2), 7, 1));
    assert!(!seen.record_if_new(NodeId(2), 7, 1));
    assert!(seen.record_if_new(NodeId(2), 8, 1), "another start");
    assert!(seen.record_if_new(NodeId(3), 7, 1), "another node");
    assert!(!seen.record_if_new(NodeId(2), 7, 1));
}

#[test]
fn request_older_than_the_window_counts_as_duplicate() {
    let mut seen = SeenRequests::default();
    let last = TOKENS_MAX.get() as u64 + 10;
    for token in 1..=last {
        assert!(seen.record_if_new(NodeId(2), 7, token));
    }
    assert!(!seen.record_if_new(NodeId(2), 7, 1));
    assert!(!seen.record_if_new(NodeId(2), 7, last));
    assert!(seen.record_if_new(NodeId(2), 7, last + 1));
}

#[test]
fn request_that_was_overtaken_is_new_once() {
    let mut seen = SeenRequests::default();
    let is_new = [5, 2, 3, 2, 5, 3].map(|token| seen.record_if_new(NodeId(2), 7, token));
    assert_eq!(is_new, [true, true, true, false, false, false]);
}
