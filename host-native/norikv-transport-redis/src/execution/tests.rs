use std::sync::Arc;

use norikv_protocol::Failure;
use norikv_types::ErrorKind;

use crate::calls::last_shard;
use crate::store::{GROUPS, Store, unknown};
use crate::tests::{ask, client};

#[tokio::test]
async fn read_modify_write_sees_a_concurrent_write() {
    for store in Store::of_each_version() {
        let mut client = client(&store);
        for (asked, before, answer, after) in [
            ("APPEND k d", "abc", ":4", Some("abcd")),
            ("SET k mine NX", "theirs", "$-1", Some("theirs")),
            ("GETDEL k", "new", "$3 new", None),
            ("SET k mine GET", "new", "$3 new", Some("mine")),
            ("EXPIRE k 10", "other", ":1", Some("other")),
        ] {
            ask(&mut client, &["DEL k", "SET k old"]).await;
            if asked.contains("NX") {
                ask(&mut client, &["DEL k"]).await;
            }
            store.state().concurrent_writes = vec![("k", before)];
            assert_eq!(ask(&mut client, &[asked]).await, answer, "{asked}");
            assert_eq!(store.value("k").as_deref(), after, "{asked}");
        }
    }
}

#[tokio::test]
async fn unknown_outcome_is_reported_as_unknown() {
    for store in Store::of_each_version() {
        let mut client = client(&store);
        for asked in ["SET k v", "INCR k", "APPEND k v", "MSET k v j w"] {
            store.state().failure = Some(unknown());
            let answer = ask(&mut client, &[asked]).await;
            assert!(
                answer.starts_with("-ERR it is unknown whether this was done"),
                "{answer}"
            );
        }
    }
}

#[tokio::test]
async fn simple_commands_make_a_single_call() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    for (asked, calls) in [
        ("SET k 1 EX 10", &["put"][..]),
        ("INCR k", &["increment"]),
        ("GET k", &["get"]),
        ("TTL k", &["get"]),
        ("EXPIRE k 9", &["edit"]),
        ("GETSET k v", &["edit"]),
        ("GETEX k EX 9", &["edit"]),
        ("APPEND k v", &["edit"]),
        ("SET k v XX", &["edit"]),
        ("GETDEL k", &["edit"]),
        ("DEL k", &["edit"]),
        ("MSET {t}a 1 {t}b 2", &["edit"]),
        ("DEL {t}a {t}b", &["edit"]),
    ] {
        store.state().calls.clear();
        ask(&mut client, &[asked]).await;
        assert_eq!(store.state().calls, calls, "{asked}");
    }
}

#[tokio::test]
async fn oversized_reply_is_refused() {
    for store in Store::of_each_version() {
        let value = bytes::Bytes::from(vec![b'x'; 1 << 20]);
        store.state().put("k".into(), value, None);
        let asked = format!("MGET{}", " k".repeat(40));
        let answer = ask(&mut client(&store), &[&asked]).await;
        assert!(
            answer.starts_with("-ERR the answer is over the limit"),
            "{answer:.99}"
        );
        let queued = vec!["GET k"; 40];
        let lines = [vec!["MULTI"], queued, vec!["EXEC"]].concat();
        let answer = ask(&mut client(&store), &lines).await;
        assert!(
            answer.contains("-ERR the answer is over the limit"),
            "{answer:.999}"
        );
    }
}

#[tokio::test]
async fn tryagain_is_answered_only_if_nothing_was_done() {
    let is_apart = |key: &&str| last_shard(key.as_bytes(), GROUPS) != last_shard(b"a", GROUPS);
    let other = "b c d e f g h".split(' ').find(is_apart).unwrap();
    for store in Store::of_each_version() {
        // Only the first write fails.
        store.state().failure = Some(Failure::refused(ErrorKind::NoLeader, "no leader"));
        let answer = ask(&mut client(&store), &[&format!("MSET a 1 {other} 1")]).await;
        assert!(
            answer.starts_with("-ERR this was done for only some keys"),
            "{answer}"
        );
        store.state().failure = Some(Failure::refused(ErrorKind::NoLeader, "no leader"));
        let answers = ask(&mut client(&store), &[&format!("DEL a {other}"), "DBSIZE"]).await;
        assert!(
            answers.starts_with("-TRYAGAIN ") == answers.ends_with(":1"),
            "{answers}"
        );
    }
}

#[tokio::test]
async fn one_bad_key_or_value_refuses_the_whole_command() {
    let store = Arc::new(Store::open());
    let (key, value) = ("k".repeat(1_025), "v".repeat((1 << 20) + 1));
    for asked in [
        "DEL a ''",
        &format!("MSET a 1 {key} 2"),
        &format!("MSET a 1 b {value}"),
    ] {
        assert!(ask(&mut client(&store), &[asked]).await.starts_with("-ERR"));
    }
    assert!(store.state().calls.is_empty());
}

#[tokio::test]
async fn command_may_have_more_keys_than_an_edit() {
    let keys = String::from_iter((0..600).map(|n| format!(" {{t}}{n}")));
    for store in Store::of_each_version() {
        let lines = [&format!("MSET{keys}")[..], &format!("DEL{keys}")];
        assert_eq!(ask(&mut client(&store), &lines).await, "+OK :300");
    }
}
