//! Acknowledged changes survive the end of an instance at any point.

use std::collections::BTreeMap;
use std::env;

use norikv_types::Prng;

use crate::component_disk::Disk;
use crate::component_host::{FUEL, Failure, Instance};

/// What a run acknowledged, and the change that was in progress when it ended.
#[derive(Default)]
struct Told {
    values: BTreeMap<String, Vec<u8>>,
    pending: Option<(String, Option<Vec<u8>>)>,
}

/// Sets and deletes a few keys, with a flush between; returns the disk as it is at the end.
fn run(disk: Disk, fuel: u64) -> (Disk, Told, u64) {
    let mut told = Told::default();
    let mut instance = match Instance::open(disk, 1, fuel) {
        Ok(instance) => instance,
        Err(left) => match left.1 {
            Failure::Ended => return (left.0, told, 0),
            Failure::Refused(why) => panic!("{why}"),
        },
    };
    for n in 0..14_u8 {
        let key = format!("k{}", n % 5);
        // Four of these fill a memtable.
        let value = vec![n; if n % 3 == 0 { 300_000 } else { 256 }];
        let value = (n % 7 != 6).then_some(value);
        told.pending = Some((key.clone(), value.clone()));
        let done = match &value {
            Some(value) => instance.set(&key, value),
            None => instance.delete(&key),
        };
        match done {
            Ok(()) => {}
            Err(Failure::Ended) => return (instance.into_disk(), told, 0),
            Err(Failure::Refused(why)) => panic!("{why}"),
        }
        match value {
            Some(value) => told.values.insert(key, value),
            None => told.values.remove(&key),
        };
        told.pending = None;
    }
    let left = instance.store.get_fuel().expect("fuel is on");
    (instance.into_disk(), told, fuel - left)
}

/// Opens what a run left, after a kill and after a power cut.
fn check(disk: &Disk, told: &Told, at: &str) {
    for (disk, end) in [(disk.killed(), "a kill"), (disk.cut(), "a power cut")] {
        let opened = Instance::open(disk, 100, FUEL);
        let mut instance = opened.unwrap_or_else(|left| panic!("{at}, {end}: {:?}", left.1));
        let mut found = BTreeMap::new();
        for key in instance.keys().expect("it lists") {
            let value = instance
                .get(&key)
                .expect("it reads")
                .expect("it was listed");
            found.insert(key, value);
        }
        if found != told.values
            && let Some((key, value)) = &told.pending
        {
            // The change in progress may have been stored or not.
            let mut after = told.values.clone();
            match value {
                Some(value) => after.insert(key.clone(), value.clone()),
                None => after.remove(key),
            };
            assert!(found == after, "{at}, {end}: {:?}", found.keys());
        } else {
            assert!(found == told.values, "{at}, {end}: {:?}", found.keys());
        }
        instance.set("again", b"v").expect("it goes on");
    }
}

/// Whether to end the instance at every point, which takes minutes: `cargo xtask nightly`
/// does.
fn every() -> bool {
    env::var_os("NORIKV_EVERY_END").is_some()
}

/// A directory and a block file, each with its name.
fn disks() -> [(Disk, &'static str); 2] {
    let device = Disk::with_device(64 << 20);
    [(Disk::default(), "directory"), (device, "block file")]
}

#[test]
fn everything_acknowledged_is_there_after_an_end_before_and_after_every_change_of_the_disk() {
    for (empty, place) in disks() {
        let (whole, told, _) = run(empty.clone(), FUEL);
        check(&whole, &told, "a whole run");
        let has_table = whole.names().any(|name| name.ends_with(".sst"));
        assert!(has_table || place != "directory", "no flush");
        println!("{place}: {} changes", whole.changes);
        for end in (0..2 * whole.changes).step_by(if every() { 1 } else { 7 }) {
            let (disk, told, _) = run(empty.ending(end), FUEL);
            check(&disk, &told, &format!("{place}, end {end}"));
        }
    }
}

#[test]
fn everything_acknowledged_is_there_after_an_end_at_any_instruction() {
    let seed = 5;
    println!("seed {seed}");
    for (empty, place) in disks() {
        let (_, _, fuel) = run(empty.clone(), FUEL);
        let mut prng = Prng::new(seed);
        for _ in 0..if every() { 1_000 } else { 100 } {
            let fuel = prng.below(fuel);
            let (disk, told, _) = run(empty.clone(), fuel);
            check(&disk, &told, &format!("{place}, fuel {fuel}"));
        }
    }
}

#[test]
fn everything_acknowledged_is_there_after_an_end_in_any_of_several_openings() {
    for (mut disk, place) in disks() {
        let mut told = Told::default();
        // One of these openings flushes and releases the log.
        for n in 0..7 {
            let whole = Instance::open(disk.killed(), n, FUEL);
            let mut whole = whole.unwrap_or_else(|left| panic!("{:?}", left.1));
            let changes = whole.store.data().disk.changes;
            for end in (0..2 * changes).step_by(if every() { 1 } else { 7 }) {
                let Err(left) = Instance::open(disk.ending(end), n, FUEL) else {
                    panic!("{place}: opening {n} went past end {end}");
                };
                check(&left.0, &told, &format!("{place}, opening {n}, end {end}"));
            }
            let key = format!("k{n}");
            whole.set(&key, b"v").expect("set");
            told.values.insert(key, b"v".to_vec());
            disk = whole.into_disk();
        }
    }
}
