//! `bucket.list-keys`.

use std::collections::BTreeMap;

use super::case::{Case, During, spelled};
use super::keyvalue::Cursor;
use super::keyvalue::store::{Bucket, Error, KeyResponse};
use super::{OBEYED, Rule};

/// More keys than most providers put on a page.
const KEYS: usize = 1_100;
/// Pages after which a listing counts as endless; a page may be one key.
const PAGES_MAX: usize = 100_000;

pub(super) const RULES: &[Rule] = &[
    Rule {
        name: "list-all",
        function: "bucket.list-keys",
        text: "pagination terminates and lists each key once",
        quote: Some("If this is `null`, then there are no more keys to fetch"),
        check: |case| {
            let keys = write(case, KEYS)?;
            each_once(&keys, &list(case, |_| Ok(()))?)?;
            OBEYED
        },
    },
    Rule {
        name: "list-while-writing",
        function: "bucket.list-keys",
        text: "pagination terminates and lists each unchanged key once, despite concurrent writes",
        quote: Some("Get all the keys in the store"),
        check: |case| {
            let keys = write(case, KEYS)?;
            let shown = list(case, |page| {
                // A few only: each may make the listing longer.
                if page < 20 {
                    case.key_with(&format!("{page}-before"), "v")?;
                    let gone = case.key_with(&format!("{page}-gone"), "v")?;
                    case.key_with(&format!("z{page}-behind"), "v")?;
                    case.bucket.delete(&gone).during("delete")?;
                }
                Ok(())
            })?;
            each_once(&keys, &shown)?;
            OBEYED
        },
    },
    Rule {
        name: "list-deleted",
        function: "bucket.list-keys",
        text: "a deleted key is not shown",
        quote: Some("Get all the keys in the store"),
        check: |case| {
            let gone = case.key_with("gone", "v")?;
            case.key_with("there", "v")?;
            case.bucket.delete(&gone).during("delete")?;
            if list(case, |_| Ok(()))?.contains(&gone) {
                return Err("a deleted key was listed".to_owned());
            }
            OBEYED
        },
    },
    Rule {
        name: "list-order",
        function: "bucket.list-keys",
        text: "in which order are keys shown?",
        quote: None,
        check: |case| {
            write(case, 20)?;
            let sorted = list(case, |_| Ok(()))?.is_sorted();
            Ok(if sorted { "of their bytes" } else { "none" }.to_owned())
        },
    },
    Rule {
        name: "foreign-cursor",
        function: "bucket.list-keys",
        text: "what does an invalid cursor return?",
        quote: None,
        check: |case| {
            case.key_with("k", "v")?;
            #[cfg(not(feature = "draft2"))]
            let cursor = Cursor::MAX;
            #[cfg(feature = "draft2")]
            let cursor = Cursor::from("zz no page gave this");
            Ok(match page(&case.bucket, Some(&cursor)) {
                Ok(page) if page.keys.is_empty() => "an empty page".to_owned(),
                Ok(_) => "keys".to_owned(),
                Err(error) => spelled(&error),
            })
        },
    },
];

/// Writes `count` keys, not in their order.
fn write(case: &Case, count: usize) -> Result<Vec<String>, String> {
    let mixed = (0..count).map(|i| i * 7 % count);
    mixed
        .map(|i| case.key_with(&format!("k{i:04}"), "v"))
        .collect()
}

/// The keys of `case` on all pages of its bucket; `between` runs after each page but the last.
fn list(case: &Case, between: impl Fn(usize) -> Result<(), String>) -> Result<Vec<String>, String> {
    let mut keys = Vec::new();
    let mut cursor = None;
    for number in 0..PAGES_MAX {
        let answer = page(&case.bucket, cursor.as_ref()).during("list-keys")?;
        keys.extend(answer.keys.into_iter().filter(|key| case.owns(key)));
        if answer.cursor.is_none() {
            return Ok(keys);
        }
        if keys.len() > 10 * KEYS {
            break;
        }
        cursor = answer.cursor;
        between(number)?;
    }
    Err(format!("the listing went on after {} keys", keys.len()))
}

fn page(bucket: &Bucket, cursor: Option<&Cursor>) -> Result<KeyResponse, Error> {
    #[cfg(not(feature = "draft2"))]
    return bucket.list_keys(cursor.copied());
    #[cfg(feature = "draft2")]
    return bucket.list_keys(cursor.map(String::as_str));
}

/// Fails unless each of `keys` is once in `shown`.
fn each_once(keys: &[String], shown: &[String]) -> Result<(), String> {
    let mut times = BTreeMap::new();
    for key in shown {
        *times.entry(key).or_insert(0_usize) += 1;
    }
    let count = |wanted: fn(usize) -> bool| {
        let of = |key: &&String| wanted(times.get(key).copied().unwrap_or(0));
        keys.iter().filter(of).count()
    };
    let (missing, repeated) = (count(|times| times == 0), count(|times| times > 1));
    if missing + repeated > 0 {
        let of = keys.len();
        return Err(format!(
            "of {of} keys {missing} were not listed and {repeated} repeated"
        ));
    }
    Ok(())
}
