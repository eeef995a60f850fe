use super::*;

fn clock(node: u64, ahead_ms: i64, error_ms: i64) -> Clock {
    Clock {
        node,
        ahead_ms,
        error_ms,
    }
}

#[test]
fn the_clock_that_is_ahead_is_named() {
    let found = evaluate(&[clock(1, -20, 2), clock(2, 4_000, 2), clock(3, 0, 2)]);
    assert_eq!(found.place, "node 2");
    assert_eq!(found.found, "its clock is 4020 ms ahead of that of node 1");
    assert!(found.remedy.is_some());
}

#[test]
fn skew_within_measurement_error_is_not_flagged() {
    let found = evaluate(&[clock(1, 0, 300), clock(2, 900, 300)]);
    assert_eq!(found.remedy, None, "{}", found.found);
    assert_eq!(evaluate(&[]).remedy, None);
}
