//! `batch`.

use super::case::{During, equal};
use super::keyvalue::batch::{delete_many, get_many, set_many};
use super::{OBEYED, Rule};

pub(super) const RULES: &[Rule] = &[
    Rule {
        name: "get-many",
        function: "batch.get-many",
        text: "returns results in the order of the keys, with none for a missing key",
        quote: Some("it returns a `none` value for that pair in the list"),
        check: |case| {
            let b = case.key_with("b", "2")?;
            let a = case.key_with("a", "1")?;
            let missing = case.key("missing");
            let asked = [b.clone(), missing, a.clone()];
            let pairs = get_many(&case.bucket, &asked).during("get-many")?;
            let expected = [Some((b, b"2".to_vec())), None, Some((a, b"1".to_vec()))];
            equal("get-many", shown(&pairs), shown(&expected))?;
            OBEYED
        },
    },
    Rule {
        name: "set-many",
        function: "batch.set-many",
        text: "sets every pair, for both new and existing keys",
        quote: Some("If the key already exists in the store, it overwrites the value"),
        check: |case| {
            let old = case.key_with("old", "v")?;
            let new = case.key("new");
            let pairs = [(old.clone(), b"1".to_vec()), (new.clone(), b"2".to_vec())];
            set_many(&case.bucket, &pairs).during("set-many")?;
            case.expect(&old, Some("1"))?;
            case.expect(&new, Some("2"))?;
            OBEYED
        },
    },
    Rule {
        name: "delete-many",
        function: "batch.delete-many",
        text: "deletes every key, and skips missing ones",
        quote: Some("If any of the keys do not exist in the store, it skips the key"),
        check: |case| {
            let keys = [
                case.key_with("a", "v")?,
                case.key("missing"),
                case.key_with("b", "v")?,
            ];
            delete_many(&case.bucket, &keys).during("delete-many")?;
            for key in &keys {
                case.expect(key, None)?;
            }
            OBEYED
        },
    },
    Rule {
        name: "no-keys",
        function: "batch.get-many",
        text: "an empty list is fine",
        quote: Some("keys: list<string>"),
        check: |case| {
            let pairs = get_many(&case.bucket, &[]).during("get-many")?;
            equal("get-many", shown(&pairs), shown(&[]))?;
            set_many(&case.bucket, &[]).during("set-many")?;
            delete_many(&case.bucket, &[]).during("delete-many")?;
            OBEYED
        },
    },
];

/// Pairs as a reader of the report sees them.
fn shown(pairs: &[Option<(String, Vec<u8>)>]) -> String {
    let pair = |pair: &Option<(String, Vec<u8>)>| match pair {
        None => "none".to_owned(),
        Some((key, value)) => format!("{key} = \"{}\"", value.escape_ascii()),
    };
    format!(
        "[{}]",
        pairs.iter().map(pair).collect::<Vec<_>>().join(", ")
    )
}
