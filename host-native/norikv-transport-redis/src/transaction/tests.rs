use std::sync::Arc;

use crate::store::{Store, unknown};
use crate::tests::{ask, client};

#[tokio::test]
async fn exec_applies_queued_commands_atomically() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    ask(&mut client, &["SET {t}n 5"]).await;
    let lines = [
        "MULTI",
        "INCR {t}n",
        "SET {t}a x EX 100",
        "APPEND {t}a y",
        "GET {t}a",
        "TTL {t}a",
        "DEL {t}n",
        "GET {t}n",
        "INCR {t}a",
    ];
    ask(&mut client, &lines).await;
    assert_eq!(store.value("{t}a"), None, "nothing happens before EXEC");
    // Another client writes between the read and the write, so the transaction starts again.
    store.state().concurrent_writes = vec![("{t}n", "8")];
    assert_eq!(
        ask(&mut client, &["EXEC"]).await,
        "*8 :9 +OK :2 $2 xy :100 :1 $-1 -ERR value is not an integer or out of range"
    );
    assert_eq!(store.value("{t}a").as_deref(), Some("xy"));
    assert_eq!(store.value("{t}n"), None);
    assert_eq!(ask(&mut client, &["TTL {t}a"]).await, ":100");
}

#[tokio::test]
async fn changed_watched_key_aborts_the_transaction() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    for (before, watched) in [("SET {t}k 1", "{t}k"), ("DEL {t}k", "{t}k")] {
        ask(
            &mut client,
            &[before, &format!("WATCH {watched}"), "MULTI", "SET {t}j 2"],
        )
        .await;
        store.state().concurrent_writes = vec![("{t}k", "9")];
        assert_eq!(ask(&mut client, &["EXEC"]).await, "*-1", "{before}");
        assert_eq!(store.value("{t}j"), None);
    }
    let lines = [
        "WATCH {t}k",
        "SET {t}k 3",
        "UNWATCH",
        "MULTI",
        "SET {t}j 2",
        "EXEC",
    ];
    assert!(ask(&mut client, &lines).await.ends_with("*1 +OK"));
    let lines = [
        "WATCH {t}k",
        "MULTI",
        "SET {t}k 3",
        "EXEC",
        "MULTI",
        "GET {t}k",
        "EXEC",
    ];
    assert!(
        ask(&mut client, &lines).await.ends_with("*1 $1 3"),
        "EXEC watches no more"
    );
}

#[tokio::test]
async fn a_refused_command_discards_the_transaction() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    for refused in ["GET", "NONSENSE", "SCAN 0", "WATCH k"] {
        let answers = ask(&mut client, &["MULTI", "SET k v", refused, "EXEC"]).await;
        assert!(answers.ends_with("-EXECABORT Transaction discarded because of previous errors."));
    }
    ask(&mut client, &["MULTI", "SET k v", "MULTI", "DISCARD"]).await;
    assert_eq!(
        ask(&mut client, &["EXEC", "GET k"]).await,
        "-ERR EXEC without MULTI $-1"
    );
}

#[tokio::test]
async fn transaction_queue_is_bounded() {
    let mut client = client(&Arc::new(Store::open()));
    let long = format!("SET {{t}}k {}", "x".repeat(900_000));
    let answers = ask(&mut client, &["MULTI", &long, &long, &long, "EXEC"]).await;
    assert!(answers.starts_with("+OK +QUEUED +QUEUED -ERR a transaction has at most"));
    assert!(answers.contains(" -EXECABORT "), "{answers}");
    let many = ["GET k"; 1_025];
    let answers = ask(&mut client, &[&["MULTI"], &many[..], &["EXEC"]].concat()).await;
    assert!(
        answers.contains("+QUEUED -ERR a transaction has at most"),
        "{answers:.99}"
    );
}

#[tokio::test]
async fn cross_group_transaction_is_refused_with_a_hint() {
    let mut client = client(&Arc::new(Store::open()));
    // These eight keys are in more than one of the four groups: a key's shard never changes.
    let keys = [
        "SET a 1", "SET b 1", "SET c 1", "SET d 1", "SET e 1", "SET f 1", "SET g 1", "SET h 1",
    ];
    let answers = ask(&mut client, &[&["MULTI"], &keys[..], &["EXEC"]].concat()).await;
    assert!(
        answers.contains("-CROSSSLOT ") && answers.contains("tag in braces"),
        "{answers}"
    );
    assert_eq!(ask(&mut client, &["EXISTS a b c d e f g h"]).await, ":0");
}

#[tokio::test]
async fn unknown_outcome_of_exec_is_reported() {
    let store = Arc::new(Store::open());
    store.state().failure = Some(unknown());
    let answers = ask(&mut client(&store), &["MULTI", "SET k v", "EXEC"]).await;
    assert!(
        answers.contains("-ERR it is unknown whether this was done"),
        "{answers}"
    );
}
