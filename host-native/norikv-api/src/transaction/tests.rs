use bytes::Bytes;
use norikv_types::{LogIndex, Term};

use super::*;

fn key(bytes: &'static [u8]) -> Bytes {
    Bytes::from_static(bytes)
}

fn sample() -> Transaction {
    let version = Version {
        term: Term(3),
        index: LogIndex(41),
    };
    let checks = [
        Check::Exists,
        Check::Absent,
        Check::Version(version),
        Check::Value(key(b"1")),
        Check::Value(key(b"\xff")),
    ];
    Transaction {
        compares: checks
            .into_iter()
            .map(|check| Compare {
                key: key(b"\xfe"),
                check,
            })
            .collect(),
        then: vec![
            Step::Put {
                key: key(b"a"),
                value: key(b"\xff"),
                ttl_ms: Some(5),
            },
            Step::Delete { key: key(b"b") },
        ],
        otherwise: vec![Step::Get { key: key(b"c") }],
    }
}

#[test]
fn transaction_round_trips_through_json() {
    for transaction in [sample(), Transaction::default()] {
        let json = serde_json::to_string(&TransactionBody::of(&transaction)).unwrap();
        let body: TransactionBody = serde_json::from_str(&json).unwrap();
        assert_eq!(body.into_transaction(), Ok(transaction));
    }
}

#[test]
fn documented_example_parses() {
    let json = r#"{"compare":[{"key":"a","value":"1"}],"then":[{"op":"put","key":"a","value":"2"}],"else":[{"op":"get","key":"a"}]}"#;
    let body: TransactionBody = serde_json::from_str(json).unwrap();
    let put = Step::Put {
        key: key(b"a"),
        value: key(b"2"),
        ttl_ms: None,
    };
    let expected = Transaction {
        compares: vec![Compare {
            key: key(b"a"),
            check: Check::Value(key(b"1")),
        }],
        then: vec![put],
        otherwise: vec![Step::Get { key: key(b"a") }],
    };
    assert_eq!(body.into_transaction(), Ok(expected));
}

#[test]
fn error_identifies_invalid_comparison_or_step() {
    for (json, what) in [
        (r#"{"compare":[{"key":"a"}]}"#, "compare[0]: exactly one"),
        (r#"{"compare":[{"exists":true}]}"#, "compare[0]: key"),
        (
            r#"{"compare":[{"key":"a","exists":true,"value":"1"}]}"#,
            "compare[0]",
        ),
        (
            r#"{"then":[{"op":"get","key":"a"},{"op":"put","key":"a"}]}"#,
            "then[1]: value",
        ),
        (
            r#"{"else":[{"op":"get","key":"a","value":"v"}]}"#,
            "else[0]: only a put",
        ),
        (r#"{"else":[{"op":"get","key_b64":"%"}]}"#, "else[0]: key"),
    ] {
        let body: TransactionBody = serde_json::from_str(json).unwrap();
        let why = body.into_transaction().unwrap_err();
        assert!(why.starts_with(what), "{json}: {why}");
    }
    for json in [r#"{"than":[]}"#, r#"{"then":[{"op":"append","key":"a"}]}"#] {
        assert!(serde_json::from_str::<TransactionBody>(json).is_err());
    }
}

#[test]
fn step_results_round_trip_through_json() {
    let value = StepAnswer::Value {
        value: key(b"\xff"),
        version: Version::default(),
        expires_at: Some(WallMs(7)),
    };
    for answer in [StepAnswer::Done, StepAnswer::Absent, value] {
        let json = serde_json::to_string(&ResultBody::of(&answer)).unwrap();
        let body: ResultBody = serde_json::from_str(&json).unwrap();
        assert_eq!(body.into_answer(), Ok(answer));
    }
}

#[test]
fn increment_response_repeats_value_as_string() {
    let version = VersionBody { term: 3, index: 41 };
    let value = (1 << 53) + 1;
    let counted = CountedBody { value, version };
    let json = serde_json::to_string(&counted).unwrap();
    let text = r#"{"value":9007199254740993,"value_text":"9007199254740993","version":{"term":3,"index":41}}"#;
    assert_eq!(json, text);
    assert_eq!(serde_json::from_str::<CountedBody>(&json).unwrap(), counted);
}

#[test]
fn ttl_accepts_integral_floats() {
    let step = |ttl: &str| {
        let text = format!(r#"{{"op":"put","key":"a","value":"","ttl_ms":{ttl}}}"#);
        serde_json::from_str::<StepBody>(&text).map(|step| step.ttl_ms)
    };
    assert_eq!(step("1500").unwrap(), Some(1500));
    assert_eq!(step("1500.0").unwrap(), Some(1500));
    assert_eq!(step("1.5e3").unwrap(), Some(1500));
    assert_eq!(step("null").unwrap(), None);
    for bad in ["1.5", "-1", "-1.0", "1e300", "\"1\""] {
        let why = step(bad).unwrap_err().to_string();
        assert!(
            why.contains("expected a non-negative whole number"),
            "{why}"
        );
    }
}
