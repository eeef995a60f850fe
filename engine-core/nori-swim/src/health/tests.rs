use super::*;

/// Lifeguard §III: the multiplier saturates at S and never falls below 0.
#[test]
fn health_score_saturates_and_scales_timeouts() {
    let mut health = Health::new(8);
    let base = Duration::from_millis(500);
    health.improve();
    assert_eq!((health.score(), health.scaled(base)), (0, base));
    health.worsen(3);
    assert_eq!(health.scaled(base), base * 4);
    health.worsen(u32::MAX);
    assert_eq!(health.scaled(base), base * 9);
    health.improve();
    assert_eq!(health.score(), 7);
}
