use super::*;

#[test]
fn the_clock_never_goes_back() {
    let mut last = SystemClock.now();
    for _ in 0..1_000 {
        let now = SystemClock.now();
        assert!(now >= last);
        last = now;
    }
}

#[test]
fn wall_clock_is_after_start_of_2025() {
    assert!(SystemClock.wall() > WallMs(1_735_689_600_000), "after 2025");
}

#[test]
fn entropy_draws_differ() {
    assert_ne!(OsEntropy.draw(), OsEntropy.draw());
}
