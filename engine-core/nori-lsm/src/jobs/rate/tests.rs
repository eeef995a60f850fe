use core::time::Duration;

use norikv_types::Mono;

use super::Rate;

fn at(ms: u64) -> Mono {
    Mono::ZERO + Duration::from_millis(ms)
}

#[test]
fn charged_bytes_delay_next_step() {
    let rate = Rate::new(1_000_000);
    assert_eq!(rate.due(at(0)), None);
    rate.charge(at(0), 100_000);
    assert_eq!(rate.due(at(0)), Some(at(100)));
    rate.charge(at(50), 100_000);
    assert_eq!(rate.due(at(199)), Some(at(200)));
    assert_eq!(rate.due(at(200)), None);
}

#[test]
fn idle_time_earns_no_credit() {
    let rate = Rate::new(1_000);
    rate.charge(at(60_000), 1_000);
    assert_eq!(rate.due(at(60_000)), Some(at(61_000)));
}

#[test]
fn zero_rate_never_delays() {
    let rate = Rate::new(0);
    rate.charge(at(0), u64::MAX);
    assert_eq!(rate.due(at(0)), None);
}

#[test]
fn debt_is_capped_at_one_hour() {
    let rate = Rate::new(1);
    rate.charge(at(0), u64::MAX);
    assert_eq!(rate.due(at(0)), Some(at(3_600_000)));
    rate.charge(at(1_000), 60);
    assert_eq!(rate.due(at(1_000)), Some(at(3_601_000)));
}
