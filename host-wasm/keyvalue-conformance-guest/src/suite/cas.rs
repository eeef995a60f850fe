//! `atomics.cas` and `atomics.swap`.

use super::case::{Case, During, equal, shown, spelled};
use super::keyvalue::atomics::{Cas, CasError, swap};
use super::{OBEYED, Rule};

pub(super) const RULES: &[Rule] = &[
    Rule {
        name: "cas-current",
        function: "cas.current",
        text: "the value of the key, none if it is missing",
        quote: Some("Get the current value of the key (if it exists)"),
        check: |case| {
            read(case, &case.key("missing"), None)?;
            read(case, &case.key_with("k", "v")?, Some("v"))?;
            OBEYED
        },
    },
    Rule {
        name: "swap",
        function: "atomics.swap",
        text: "sets the value of a key that nobody changed, and that of a missing one",
        quote: Some("Perform the swap on a CAS operation"),
        check: |case| {
            for (key, before) in [
                (case.key("missing"), None),
                (case.key_with("k", "v")?, Some("v")),
            ] {
                done(swap(read(case, &key, before)?, b"new"))?;
                case.expect(&key, Some("new"))?;
            }
            OBEYED
        },
    },
    Rule {
        name: "swap-unread",
        function: "atomics.swap",
        text: "works without a call of `current` before it",
        quote: Some("This allows for avoiding reads"),
        check: |case| {
            let key = case.key_with("k", "v")?;
            done(swap(
                Cas::new(&case.bucket, &key).during("cas.new")?,
                b"new",
            ))?;
            case.expect(&key, Some("new"))?;
            OBEYED
        },
    },
    Rule {
        name: "swap-after-write",
        function: "atomics.swap",
        text: "fails with `cas-failed` after somebody else's write, which stays",
        quote: Some("The CAS operation failed because the value was too old"),
        check: |case| {
            let key = case.key_with("k", "v")?;
            let cas = read(case, &key, Some("v"))?;
            case.bucket.set(&key, b"foreign").during("set")?;
            failed(swap(cas, b"new"))?;
            case.expect(&key, Some("foreign"))?;
            OBEYED
        },
    },
    Rule {
        name: "swap-after-delete",
        function: "atomics.swap",
        text: "fails with `cas-failed` after somebody else deleted the key",
        quote: Some("The CAS operation failed because the value was too old"),
        check: |case| {
            let key = case.key_with("k", "v")?;
            let cas = read(case, &key, Some("v"))?;
            case.bucket.delete(&key).during("delete")?;
            failed(swap(cas, b"new"))?;
            case.expect(&key, None)?;
            OBEYED
        },
    },
    Rule {
        name: "swap-twice",
        function: "atomics.swap",
        text: "if two swaps expect the same value, the second fails",
        quote: Some("The CAS operation failed because the value was too old"),
        check: |case| {
            let key = case.key("k");
            let (first, second) = (read(case, &key, None)?, read(case, &key, None)?);
            done(swap(first, b"first"))?;
            failed(swap(second, b"second"))?;
            case.expect(&key, Some("first"))?;
            OBEYED
        },
    },
    Rule {
        name: "swap-retried",
        function: "atomics.swap",
        text: "the handle in `cas-failed` holds the current value, and a swap with it succeeds",
        quote: Some("MUST return a CAS handle that has been updated to the latest version"),
        check: |case| {
            let key = case.key_with("k", "v")?;
            let cas = read(case, &key, Some("v"))?;
            case.bucket.set(&key, b"foreign").during("set")?;
            let fresh = failed(swap(cas, b"new"))?;
            let current = fresh.current().during("cas.current")?;
            equal(
                "cas.current",
                shown(current.as_deref()),
                shown(Some(b"foreign")),
            )?;
            done(swap(fresh, b"new"))?;
            case.expect(&key, Some("new"))?;
            OBEYED
        },
    },
    Rule {
        name: "swap-same-value",
        function: "atomics.swap",
        text: "does it fail if other writes have restored the original value?",
        quote: None,
        check: |case| {
            let key = case.key_with("k", "v")?;
            let cas = read(case, &key, Some("v"))?;
            case.bucket.set(&key, b"foreign").during("set")?;
            case.bucket.set(&key, b"v").during("set")?;
            answer(&swap(cas, b"new"))
        },
    },
    Rule {
        name: "cas-begins",
        function: "cas.new",
        text: "does a write between `new` and `current` make the swap fail?",
        quote: None,
        check: |case| {
            let key = case.key_with("k", "v")?;
            let cas = Cas::new(&case.bucket, &key).during("cas.new")?;
            case.bucket.set(&key, b"foreign").during("set")?;
            cas.current().during("cas.current")?;
            answer(&swap(cas, b"new"))
        },
    },
];

/// A handle that has read `expected` at `key`.
fn read(case: &Case, key: &str, expected: Option<&str>) -> Result<Cas, String> {
    let cas = Cas::new(&case.bucket, key).during("cas.new")?;
    let current = cas.current().during("cas.current")?;
    let expected = expected.map(str::as_bytes);
    equal("cas.current", shown(current.as_deref()), shown(expected))?;
    Ok(cas)
}

/// Fails unless the swap was made.
fn done(swapped: Result<(), CasError>) -> Result<(), String> {
    swapped.map_err(|error| format!("swap failed: {}", name(&error)))
}

/// The fresh handle; fails unless the swap was refused with one.
fn failed(swapped: Result<(), CasError>) -> Result<Cas, String> {
    match swapped {
        Err(CasError::CasFailed(fresh)) => Ok(fresh),
        Err(error) => Err(format!("swap failed: {}", name(&error))),
        Ok(()) => Err("swap succeeded".to_owned()),
    }
}

/// What a question about `cas-failed` is answered with.
fn answer(swapped: &Result<(), CasError>) -> Result<String, String> {
    match swapped {
        Ok(()) => Ok("no".to_owned()),
        Err(CasError::CasFailed(_)) => Ok("yes".to_owned()),
        Err(error) => Ok(name(error)),
    }
}

fn name(error: &CasError) -> String {
    match error {
        CasError::StoreError(error) => format!("store-error({})", spelled(error)),
        CasError::CasFailed(_) => "cas-failed".to_owned(),
    }
}
