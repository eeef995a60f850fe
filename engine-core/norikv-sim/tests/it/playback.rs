//! A run with a visitor's acts.

use norikv_sim::playback::{Focus, Moment, Playback};
use norikv_types::Prng;

fn hash_at(playback: &mut Playback, goal: Moment, slice: u64) -> u64 {
    while !playback.run(goal, Focus::default(), slice) {}
    let scene = playback.scene(Focus::default());
    assert_eq!(scene.violation, None);
    scene.hash
}

#[test]
fn random_acts_break_no_promise_and_do_not_depend_on_the_slices() {
    const ACTS: [&str; 14] = [
        "kill.N",
        "unplug.N",
        "restart.N",
        "restart.N",
        "pause.N",
        "skew.N",
        "drain.N",
        "replace.N",
        "put.N.0",
        "lease.N.0",
        "cut.N.5",
        "split.N",
        "heal",
        "add",
    ];
    for seed in 1..=8 {
        let (mut prng, mut names) = (Prng::new(seed), ACTS);
        prng.shuffle(&mut names);
        let timed = (2..).zip(names).map(|(nth, name)| {
            let node = (1 + prng.below(4)).to_string();
            format!("{}.{}", nth * 700, name.replace('N', &node))
        });
        let acts = timed.collect::<Vec<_>>().join("_");
        let open = || Playback::open(&[("acts", &acts)]).unwrap();
        let end = Moment::at_ms(15_000);
        let whole = hash_at(&mut open(), end, u64::MAX);
        let mut sliced = open();
        for at in (0..15_000).step_by(35) {
            hash_at(&mut sliced, Moment::at_ms(at), 1);
        }
        assert_eq!(hash_at(&mut sliced, end, 1), whole, "{acts}");
    }
}

#[test]
fn acts_in_the_past_are_not_taken() {
    let mut playback = Playback::open(&[("acts", "500.kill.1")]).unwrap();
    hash_at(&mut playback, Moment::at_ms(1_000), u64::MAX);
    assert_eq!(playback.set_acts(""), Ok(false));
    assert_eq!(playback.set_acts("500.kill.1_999.heal"), Ok(false));
    assert_eq!(playback.set_acts("500.kill.1_1000.heal"), Ok(true));
}

#[test]
fn a_seed_of_the_swarm_ends_with_its_own_hash() {
    let mut playback = Playback::open(&[("run", "swarm"), ("seed", "7")]).unwrap();
    let hash = hash_at(&mut playback, Moment::at_ms(u64::MAX), 100);
    assert_eq!(hash, norikv_sim::run_seed(7).hash);
}
