use super::*;

const PIECE: u64 = 2 << 20;

/// The time that a node takes for all the groups that it leads, each with three replicas.
fn pass_time(led_bytes: u64, compression: u64) -> Duration {
    let work = Work {
        cost: 3 * PIECE,
        stored_bytes: PIECE / compression,
        are_all_equal: true,
    };
    let pieces = u32::try_from(led_bytes / work.stored_bytes).unwrap();
    pause(&VerifyOptions::default(), work, led_bytes) * pieces
}

#[test]
fn small_store_is_read_at_the_configured_rate() {
    // Each node also reads for the two other leaders.
    let seconds = (3 << 30) / VerifyOptions::default().bytes_per_second;
    assert_eq!(pass_time(1 << 30, 1), Duration::from_secs(seconds));
}

#[test]
fn large_store_is_read_within_one_period() {
    let period = VerifyOptions::default().period.unwrap();
    for (led_bytes, compression) in [(1 << 40, 1), (20 << 30, 8), (200 << 30, 8)] {
        let time = pass_time(led_bytes, compression);
        assert!(period / 2 < time && time <= period, "{time:?}");
    }
}
