//! `atomics.increment`.

use super::case::{During, equal, shown, spelled};
use super::keyvalue::Number;
use super::keyvalue::atomics::increment;
use super::{OBEYED, Rule};

pub(super) const RULES: &[Rule] = &[
    Rule {
        name: "increment-missing-key",
        function: "atomics.increment",
        text: "a missing key counts as zero",
        quote: Some("it creates a new key-value pair with the value set to the given delta"),
        check: |case| {
            let sum = increment(&case.bucket, &case.key("k"), 5).during("increment")?;
            equal("increment", sum, 5)?;
            OBEYED
        },
    },
    Rule {
        name: "increment",
        function: "atomics.increment",
        text: "the new value is returned, and the next one builds on it",
        quote: Some("It returns the new value"),
        check: |case| {
            let key = case.key("k");
            for (delta, expected) in [(5, 5), (0, 5), (300, 305)] {
                let sum = increment(&case.bucket, &key, delta).during("increment")?;
                equal("increment", sum, expected)?;
            }
            OBEYED
        },
    },
    #[cfg(feature = "draft2")]
    Rule {
        name: "decrement",
        function: "atomics.increment",
        text: "a negative delta is subtracted, below zero too",
        quote: Some("delta: s64"),
        check: |case| {
            let key = case.key("k");
            for (delta, expected) in [(5, 5), (-7, -2)] {
                let sum = increment(&case.bucket, &key, delta).during("increment")?;
                equal("increment", sum, expected)?;
            }
            OBEYED
        },
    },
    Rule {
        name: "increment-handles",
        function: "atomics.increment",
        text: "no increment is lost when several handles of one bucket take turns",
        quote: Some("Atomically increment the value associated with the key in the store"),
        check: |case| {
            let key = case.key("k");
            let handles = [case.reopen()?, case.reopen()?, case.reopen()?];
            for (handle, turn) in handles.iter().cycle().zip(1..=30) {
                let sum = increment(handle, &key, 1).during("increment")?;
                equal("increment", sum, turn)?;
            }
            OBEYED
        },
    },
    Rule {
        name: "increment-text",
        function: "atomics.increment",
        text: "a non-numeric value causes an error and is unchanged",
        quote: Some("the action either completed successfully or did nothing at all"),
        check: |case| {
            let key = case.key_with("k", "no number")?;
            if let Ok(sum) = increment(&case.bucket, &key, 1) {
                return Err(format!("increment of \"no number\" gave {sum}"));
            }
            case.expect(&key, Some("no number"))?;
            OBEYED
        },
    },
    Rule {
        name: "number-format",
        function: "atomics.increment",
        text: "in which format does `get` return a number?",
        quote: None,
        check: |case| {
            let key = case.key("k");
            increment(&case.bucket, &key, 258).during("increment")?;
            let value = case.bucket.get(&key).during("get")?;
            Ok(match value.as_deref() {
                Some(b"258") => "decimal text".to_owned(),
                Some([2, 1, 0, 0, 0, 0, 0, 0]) => "8 bytes, little-endian".to_owned(),
                Some([0, 0, 0, 0, 0, 0, 1, 2]) => "8 bytes, big-endian".to_owned(),
                other => shown(other),
            })
        },
    },
    Rule {
        name: "increment-decimal",
        function: "atomics.increment",
        text: "can decimal text written by `set` be incremented?",
        quote: None,
        check: |case| {
            let key = case.key_with("k", "41")?;
            Ok(match increment(&case.bucket, &key, 1) {
                Ok(42) => "yes".to_owned(),
                Ok(other) => format!("41 + 1 is {other}"),
                Err(error) => spelled(&error),
            })
        },
    },
    Rule {
        name: "increment-overflow",
        function: "atomics.increment",
        text: "what happens above the largest number?",
        quote: None,
        check: |case| {
            let key = case.key("k");
            increment(&case.bucket, &key, Number::MAX).during("increment")?;
            Ok(match increment(&case.bucket, &key, 1) {
                Ok(sum) => format!("it goes on at {sum}"),
                Err(error) => spelled(&error),
            })
        },
    },
];
