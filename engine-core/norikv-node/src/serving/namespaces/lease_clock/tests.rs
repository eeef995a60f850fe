use core::time::Duration;

use super::*;

/// A leader whose group has committed everything.
struct Leader {
    clock: LeaseClock,
    sample: Sample,
}

impl Leader {
    fn new() -> Self {
        let sample = Sample {
            now: Mono::ZERO,
            group_time: WallMs(1_000_000_000),
            applied: LogIndex(1),
            last: LogIndex(1),
        };
        let clock = LeaseClock::new(sample);
        Self { clock, sample }
    }

    /// Lets time pass without a step.
    fn pause(&mut self, ms: u64) {
        self.sample.now += Duration::from_millis(ms);
        self.sample.group_time.0 += ms;
    }

    fn run(&mut self, ms: u64) {
        for _ in 0..ms / ROUND {
            self.pause(ROUND);
            self.clock.step(self.sample);
        }
    }

    /// The deadline of a lease that is renewed now.
    fn renew(&self, ttl: u64) -> WallMs {
        WallMs(self.sample.group_time.0 + ttl)
    }

    /// Runs until the lease may end, and returns how long that took.
    fn time_to_expiry(&mut self, deadline: WallMs, ttl: u64) -> u64 {
        let mut waited = 0;
        while !self.clock.has_expired(deadline, ttl) {
            self.run(ROUND);
            waited += ROUND;
            assert!(waited < 100 * ttl, "the lease never ends");
        }
        waited
    }
}

const ROUND: u64 = 250;
const TTL: u64 = 10_000;
const HOUR: u64 = 3_600_000;

#[test]
fn lease_ends_at_its_deadline() {
    let mut leader = Leader::new();
    leader.run(3_000);
    let deadline = leader.renew(TTL);
    assert_eq!(leader.time_to_expiry(deadline, TTL), TTL);
}

#[test]
fn new_leader_waits_for_the_time_to_live_but_at_most_a_minute() {
    for (ttl, wait) in [(TTL, TTL), (HOUR, 60_000)] {
        assert_eq!(Leader::new().time_to_expiry(WallMs(1), ttl), wait);
    }
}

#[test]
fn pause_counts_as_one_step() {
    let mut leader = Leader::new();
    leader.run(2 * TTL);
    let deadline = leader.renew(TTL);
    leader.pause(HOUR);
    assert_eq!(leader.time_to_expiry(deadline, TTL), TTL - STEP_MAX + ROUND);
}

#[test]
fn clock_stands_still_while_nothing_is_applied() {
    let mut leader = Leader::new();
    leader.run(2 * TTL);
    let deadline = leader.renew(TTL);
    leader.sample.last = LogIndex(2);
    leader.run(10 * TTL);
    leader.sample.applied = LogIndex(2);
    assert_eq!(leader.time_to_expiry(deadline, TTL), TTL - STEP_MAX);
}

#[test]
fn jump_of_the_group_time_neither_shortens_nor_extends_a_lease() {
    for is_renewed_later in [false, true] {
        let mut leader = Leader::new();
        leader.run(120_000);
        let before = leader.renew(HOUR);
        leader.sample.group_time.0 += 24 * HOUR;
        let deadline = if is_renewed_later {
            leader.renew(HOUR)
        } else {
            before
        };
        let waited = leader.time_to_expiry(deadline, HOUR);
        assert!((HOUR..=HOUR + ROUND).contains(&waited), "{waited}");
    }
}

#[test]
fn endless_stalls_take_bounded_memory_and_end_no_lease_early() {
    let mut leader = Leader::new();
    leader.run(120_000);
    let (deadline, began) = (leader.renew(HOUR), leader.clock.elapsed);
    while !leader.clock.has_expired(deadline, HOUR) {
        leader.pause(2_000);
        leader.run(1_000);
        assert!(leader.clock.offsets.len() <= OFFSETS_MAX);
    }
    let counted = leader.clock.elapsed - began;
    assert!((HOUR..2 * HOUR).contains(&counted), "{counted}");
}
