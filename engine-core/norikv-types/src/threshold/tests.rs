use serde::Deserialize as _;
use serde::de::value::{Error, MapDeserializer};
use std::string::ToString as _;

use super::table::{RANGES, row};
use super::*;

const ENTRIES: Threshold<u64> = Threshold::new("lsm_gap_entries", 16);

fn with_entries(value: u32) -> Thresholds {
    let mut thresholds = Thresholds::PRODUCTION;
    thresholds
        .set("lsm_gap_entries", value)
        .expect("it is in range");
    thresholds
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the test is about threads")]
fn values_apply_to_one_thread_while_the_guard_lives() {
    let outer = with_entries(4).enter();
    let inner = with_entries(2).enter();
    assert_eq!(ENTRIES.get(), 2);
    assert_eq!(std::thread::spawn(|| ENTRIES.get()).join().unwrap(), 16);
    drop(inner);
    assert_eq!(ENTRIES.get(), 4);
    drop(outer);
    assert_eq!(ENTRIES.get(), 16);
}

#[test]
fn threshold_never_exceeds_its_production_value() {
    let _guard = with_entries(1_000).enter();
    assert_eq!(ENTRIES.get(), 16);
}

#[test]
fn seeds_shrink_every_threshold_within_its_range() {
    let drawn: std::vec::Vec<_> = (1..=100).map(Thresholds::draw).collect();
    let unchanged = drawn.iter().filter(|set| set.is_production()).count();
    assert!((15..=35).contains(&unchanged), "{unchanged}");
    for (index, (name, min, max)) in RANGES.into_iter().enumerate() {
        assert_eq!(row(name), Some(index), "{name} is listed twice");
        let values = || drawn.iter().filter_map(|set| set.get(name));
        assert!((20..=55).contains(&values().count()), "{name}");
        assert!(values().all(|value| (min..=max).contains(&value)), "{name}");
    }
}

#[test]
fn map_with_unknown_name_or_too_small_value_is_rejected() {
    let parse = |name: &str, value: u32| {
        let map = MapDeserializer::<_, Error>::new([(name, value)].into_iter());
        Thresholds::deserialize(map).map_err(|error| error.to_string())
    };
    assert_eq!(parse("lsm_gap_entries", 3), Ok(with_entries(3)));
    assert_eq!(
        parse("lsm_gap_entries", 0).unwrap_err(),
        "`lsm_gap_entries`: the value must be at least 2"
    );
    assert_eq!(
        parse("gap", 3).unwrap_err(),
        "`gap`: no threshold has this name; remove it"
    );
}
