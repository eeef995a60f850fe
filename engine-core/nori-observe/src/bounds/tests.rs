use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use proptest::collection::{btree_set, vec};
use proptest::proptest;

use crate::{Error, Meter, Unit};

#[test]
fn every_millisecond_bound_is_exported_as_given_and_is_inclusive() {
    let meter = Meter::new();
    let bounds = Vec::from_iter((1..=5_000).map(|ms| f64::from(ms) / 1e3));
    meter.set_bounds("t_seconds", &bounds).unwrap();
    let timer = meter.timer("t_seconds", "", &[]).unwrap();
    for ms in 1..=5_000 {
        timer.record(ms * 1_000_000);
        timer.record(ms * 1_000_000 - 999_999);
    }
    let shown = timer.distribution().shown(Unit::NanosecondsAsSeconds);
    let expected = bounds.iter().map(|bound| (*bound, 2));
    assert_eq!(
        shown.buckets,
        Vec::from_iter(expected.chain([(f64::INFINITY, 0)]))
    );
}

#[test]
fn bounds_of_a_plain_histogram_are_rounded_down() {
    let meter = Meter::new();
    meter.set_bounds("h", &[0.25, 0.75, 2.5, 1e30]).unwrap();
    let histogram = meter.histogram("h", "", &[]).unwrap();
    for value in [0, 2, 3, u64::MAX] {
        histogram.record(value);
    }
    let expected = [(0.0, 1), (2.0, 1), (u64::MAX as f64, 2), (f64::INFINITY, 0)];
    assert_eq!(
        histogram.distribution().shown(Unit::AsNamed).buckets,
        expected
    );
}

#[test]
fn invalid_bounds_are_rejected() {
    let invalid: [&[f64]; 6] = [
        &[],
        &[-1.0],
        &[f64::NAN],
        &[f64::INFINITY],
        &[2.0, 1.0],
        &[1.0, 1.0],
    ];
    for bounds in invalid {
        let result = Meter::new().set_bounds("h", bounds);
        assert_eq!(result, Err(Error::InvalidBounds("h".into())), "{bounds:?}");
    }
    let result = Meter::new().set_bounds("a b", &[1.0]);
    assert_eq!(result, Err(Error::InvalidName("a b".into())));
}

#[test]
fn bounds_cannot_change_once_the_name_is_registered() {
    let meter = Meter::new();
    meter.set_bounds("chosen", &[1.0]).unwrap();
    let labelled = meter.with_labels(&[("store", "other")]).unwrap();
    assert!(labelled.set_bounds("chosen", &[2.0]).is_err());
    for name in ["chosen", "default"] {
        meter.histogram(name, "", &[]).unwrap();
        assert_eq!(
            meter.set_bounds(name, &[2.0]),
            Err(Error::BoundsFixed(name.into()))
        );
    }
    assert_eq!(meter.set_bounds("chosen", &[1.0]), Ok(()));
}

proptest! {
    #[test]
    fn counts_are_exact_at_chosen_and_at_default_bounds(
        bounds in btree_set(0_u32..300, 1..20),
        values in vec(0_u64..400, 0..200),
    ) {
        let meter = Meter::new();
        let exported = Vec::from_iter(bounds.iter().copied().map(f64::from));
        meter.set_bounds("h", &exported).unwrap();
        let labelled = meter.with_labels(&[("store", "a")]).unwrap();
        let histogram = labelled.histogram("h", "", &[]).unwrap();
        values.iter().for_each(|value| histogram.record(*value));
        let recorded = histogram.distribution();
        assert!(recorded.buckets().is_sorted_by(|one, next| one.0 < next.0));
        for bound in bounds.union(&BTreeSet::from([7, 63, 255, 511])) {
            let bound = u64::from(*bound);
            let count = values.iter().filter(|value| **value <= bound).count();
            assert_eq!(recorded.count_up_to(bound), count as u64);
        }
    }
}
