use alloc::vec;

use super::*;
use crate::namespace::{Rejection, limits};

fn put(key: &'static str) -> Step {
    Step::Put(Put::new(key.into(), Bytes::new()))
}

fn delete(from: &'static str, to: &'static str) -> Step {
    Step::Delete(Delete::new(KeyRange::Between(from.into(), to.into())))
}

fn get() -> Step {
    Step::Range(Range::new(KeyRange::ALL))
}

fn steps(success: Vec<Step>) -> Txn {
    Txn::new(Vec::new(), success, Vec::new())
}

fn either(success: Step, failure: Step) -> Step {
    Step::Txn(Txn::new(Vec::new(), vec![success], vec![failure]))
}

fn nested(levels: usize) -> Txn {
    (1..levels).fold(Txn::default(), |inner, _| steps(vec![Step::Txn(inner)]))
}

#[test]
fn no_run_may_change_a_key_twice() {
    let twice = Err(Rejection::DuplicateKey);
    for (success, expected) in [
        (vec![put("a"), put("b"), delete("c", "d")], Ok(())),
        (vec![put("a"), put("a")], twice),
        (vec![put("b"), delete("a", "c")], twice),
        (vec![delete("a", "c"), put("b")], twice),
        (vec![delete("a", "c"), delete("b", "d")], Ok(())),
        (vec![either(put("a"), put("a"))], Ok(())),
        (vec![either(put("b"), delete("a", "c"))], Ok(())),
        (vec![put("a"), either(get(), put("a"))], twice),
    ] {
        let txn = steps(success);
        assert_eq!(txn.check(), expected, "{txn:?}");
    }
}

#[test]
fn each_limit_allows_its_value_and_no_more() {
    type Make<'a> = &'a dyn Fn(usize) -> Txn;
    let with_sizes = |key: usize, value: usize| {
        let put = Put::new(vec![1; key].into(), vec![1; value].into());
        Txn::from(Step::Put(put))
    };
    let cases: [(Make<'_>, usize, Rejection); 4] = [
        (
            &|count| steps(vec![get(); count]),
            limits::STEPS,
            Rejection::TooManySteps,
        ),
        (&nested, limits::DEPTH, Rejection::TooManySteps),
        (
            &|bytes| with_sizes(bytes, 0),
            limits::KEY_BYTES,
            Rejection::KeyTooLong,
        ),
        (
            &|bytes| with_sizes(1, bytes - 1),
            limits::REQUEST_BYTES,
            Rejection::RequestTooLarge,
        ),
    ];
    for (make, limit, rejection) in cases {
        assert_eq!(make(limit).check(), Ok(()), "{rejection}");
        assert_eq!(make(limit + 1).check(), Err(rejection));
    }
    let wide = steps(vec![Step::Txn(steps(vec![get(); 32])); 32]);
    assert_eq!(wide.check(), Err(Rejection::TooManySteps));
}

#[test]
fn flat_form_keeps_the_tree_and_rejects_one_that_is_too_deep() {
    let success = vec![put("a"), either(get(), either(put("b"), get()))];
    let txn = Txn::new(Vec::new(), success, vec![delete("a", "b"), get()]);
    for txn in [txn, nested(limits::DEPTH)] {
        assert_eq!(Txn::try_from(Flat::from(txn.clone())), Ok(txn));
    }
    assert!(Txn::try_from(Flat::from(nested(limits::DEPTH + 1))).is_err());
    assert!(Txn::try_from(Flat::default()).is_err());
}
