use super::*;

fn is_near(value: f64, expected: f64) -> bool {
    (value - expected).abs() < 1e-3
}

#[test]
fn drift_of_the_machine_cancels_out() {
    let estimate = Estimate::of(&[[100.0, 102.0], [130.0, 132.6], [70.0, 71.4]]);
    assert!(is_near(estimate.change, 0.02), "{estimate:?}");
    assert!(is_near(estimate.margin, 0.0), "{estimate:?}");
}

#[test]
fn rounds_that_disagree_widen_the_interval() {
    // The logarithms are ±0.0953, so their standard error is 0.055, and t is 3.18.
    let estimate = Estimate::of(&[[10.0, 11.0], [11.0, 10.0], [10.0, 11.0], [11.0, 10.0]]);
    assert!(is_near(estimate.change, 0.0), "{estimate:?}");
    assert!(is_near(estimate.margin, 0.191), "{estimate:?}");
}
