//! `store` but for its listing.

use super::case::{During, equal, expect_in, shown, spelled};
use super::keyvalue::store::{self, Error};
use super::{OBEYED, Rule};

pub(super) const RULES: &[Rule] = &[
    Rule {
        name: "default-bucket",
        function: "store.open",
        text: "is there a bucket named \"\"?",
        quote: None,
        check: |_| match store::open("") {
            Ok(_) => Ok("yes".to_owned()),
            Err(error) => Ok(spelled(&error)),
        },
    },
    Rule {
        name: "unknown-bucket",
        function: "store.open",
        text: "an unknown name is rejected as unknown",
        quote: Some("`error::no-such-store` will be raised if the `identifier` is not recognized"),
        check: |_| match store::open("conformance-unknown-bucket") {
            Ok(_) => Ok("every name is known".to_owned()),
            Err(Error::Other(why)) => Err(format!("open failed: other({why:?})")),
            Err(error) => Ok(spelled(&error)),
        },
    },
    Rule {
        name: "missing-key",
        function: "bucket.get",
        text: "a missing key returns no value and no error",
        quote: Some("If the key does not exist in the store, it returns `Ok(none)`"),
        check: |case| {
            case.expect(&case.key("k"), None)?;
            OBEYED
        },
    },
    Rule {
        name: "own-writes",
        function: "bucket.set",
        text: "a read returns the latest value that was set",
        quote: Some("If the key already exists in the store, it overwrites the value"),
        check: |case| {
            let key = case.key_with("k", "first")?;
            case.expect(&key, Some("first"))?;
            case.bucket.set(&key, b"2").during("set")?;
            case.expect(&key, Some("2"))?;
            OBEYED
        },
    },
    Rule {
        name: "any-bytes",
        function: "bucket.set",
        text: "a value may hold any bytes",
        quote: Some("The value in the key-value pair is defined as a `u8` byte array"),
        check: |case| {
            let key = case.key("k");
            let value: Vec<u8> = (0..=255).collect();
            case.bucket.set(&key, &value).during("set")?;
            let read = case.bucket.get(&key).during("get")?;
            equal("get", shown(read.as_deref()), shown(Some(&value)))?;
            OBEYED
        },
    },
    Rule {
        name: "empty-value",
        function: "bucket.set",
        text: "an empty value is a value",
        quote: Some("set: func(key: string, value: list<u8>)"),
        check: |case| {
            let key = case.key_with("k", "")?;
            case.expect(&key, Some(""))?;
            equal("exists", case.bucket.exists(&key).during("exists")?, true)?;
            OBEYED
        },
    },
    Rule {
        name: "large-value",
        function: "bucket.set",
        text: "a value of up to 1 MiB is either stored intact or rejected",
        quote: Some("it should get B"),
        check: |case| {
            let key = case.key("k");
            let mut largest = "refused from 64 KiB on";
            for (kib, name) in [(64, "64 KiB"), (256, "256 KiB"), (1_024, "1 MiB")] {
                let value = vec![b'v'; kib * 1_024];
                if case.bucket.set(&key, &value).is_err() {
                    break;
                }
                let read = case.bucket.get(&key).during("get")?;
                if read.as_ref() != Some(&value) {
                    let length = read.map_or(0, |read| read.len());
                    return Err(format!("{length} bytes came back of {name}"));
                }
                largest = name;
            }
            Ok(largest.to_owned())
        },
    },
    Rule {
        name: "distinct-keys",
        function: "bucket.set",
        text: "any string is a valid key, and keys are compared exactly",
        quote: Some("get: func(key: string)"),
        check: |case| {
            // The two é look the same: one character, and an e with an accent behind it.
            let names = [
                "k", "K", "\u{e9}", "e\u{301}", "ключ", "鍵", "🔑", "a b", "a\nb", "a:b", "a/b",
                "a\0b", "a\0c", "a%20b", "*",
            ];
            let keys = names.map(|name| (case.key(name), name));
            for (key, name) in &keys {
                let set = case.bucket.set(key, name.as_bytes());
                set.during(&format!("set of the key {name:?}"))?;
            }
            for (key, name) in &keys {
                let read = case.bucket.get(key).during("get")?;
                if read.as_deref() != Some(name.as_bytes()) {
                    return Err(format!("the key {name:?} has {}", shown(read.as_deref())));
                }
            }
            OBEYED
        },
    },
    Rule {
        name: "long-key",
        function: "bucket.set",
        text: "how long may a key be?",
        quote: None,
        check: |case| {
            let mut longest = "under 255 bytes";
            for (bytes, name) in [
                (255, "255 bytes"),
                (1_024, "1 KiB"),
                (4_096, "4 KiB"),
                (65_536, "64 KiB"),
            ] {
                let begin = case.key("");
                let key = case.key(&"k".repeat(bytes - begin.len()));
                if case.bucket.set(&key, b"v").is_err() {
                    break;
                }
                case.expect(&key, Some("v"))?;
                longest = name;
            }
            Ok(longest.to_owned())
        },
    },
    Rule {
        name: "empty-key",
        function: "bucket.get",
        text: "may a key be empty?",
        quote: None,
        // Read only: somebody may keep something there.
        check: |case| match case.bucket.get("") {
            Ok(_) => Ok("yes".to_owned()),
            Err(error) => Ok(spelled(&error)),
        },
    },
    Rule {
        name: "delete",
        function: "bucket.delete",
        text: "a deleted key is missing",
        quote: Some("Delete the key-value pair associated with the key in the store"),
        check: |case| {
            let key = case.key_with("k", "v")?;
            case.bucket.delete(&key).during("delete")?;
            case.expect(&key, None)?;
            OBEYED
        },
    },
    Rule {
        name: "delete-missing-key",
        function: "bucket.delete",
        text: "deleting a missing key succeeds",
        quote: Some("If the key does not exist in the store, it does nothing"),
        check: |case| {
            let key = case.key("k");
            case.bucket.delete(&key).during("delete")?;
            OBEYED
        },
    },
    Rule {
        name: "exists",
        function: "bucket.exists",
        text: "true for a key with a value, false for a missing one, and no error",
        quote: Some("If the key does not exist in the store, it returns `Ok(false)`"),
        check: |case| {
            let exists = |key: &str| case.bucket.exists(key).during("exists");
            equal("exists", exists(&case.key("missing"))?, false)?;
            equal("exists", exists(&case.key_with("k", "v")?)?, true)?;
            OBEYED
        },
    },
    Rule {
        name: "two-handles",
        function: "store.open",
        text: "a guest that opened a bucket twice reads through one handle what it wrote through the other",
        quote: Some("all subsequent read requests by the same client will reflect that write"),
        check: |case| {
            let other = case.reopen()?;
            let key = case.key_with("k", "v")?;
            expect_in(&other, &key, Some("v"))?;
            OBEYED
        },
    },
    Rule {
        name: "opened-again",
        function: "store.open",
        text: "a guest that opens a bucket again finds what it wrote",
        quote: Some("all subsequent read requests by the same client will reflect that write"),
        check: |case| {
            let key = case.key("k");
            let first = case.reopen()?;
            first.set(&key, b"v").during("set")?;
            drop(first);
            expect_in(&case.reopen()?, &key, Some("v"))?;
            OBEYED
        },
    },
];
