use std::sync::Arc;

use crate::store::{Store, unknown};
use crate::tests::{ask, client};

#[tokio::test]
async fn read_modify_write_retries_after_a_concurrent_write() {
    let store = Arc::new(Store::open());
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

#[tokio::test]
async fn unknown_outcome_is_reported_as_unknown() {
    let store = Arc::new(Store::open());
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

#[tokio::test]
async fn simple_commands_make_a_single_call() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    for (asked, calls) in [
        ("SET k 1 EX 10", &["put"][..]),
        ("INCR k", &["increment"]),
        ("GET k", &["get"]),
        ("DEL none", &["get"]),
    ] {
        store.state().calls.clear();
        ask(&mut client, &[asked]).await;
        assert_eq!(store.state().calls, calls, "{asked}");
    }
}

#[tokio::test]
async fn oversized_reply_is_refused() {
    let store = Arc::new(Store::open());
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
