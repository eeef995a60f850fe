//! More keyspaces in the life of a store than there are numbers.

mod wrong_store;

use std::time::Duration;

use nori_lsm::{Error, Expiry, KeyspaceOptions, Log, Lsm, Options, WriteBatch};
use norikv_types::WallMs;

use crate::support::{entries, forward, mem, open};

const NUMBERS: u32 = 65_534;

fn options() -> Options {
    Options {
        log: Log::Own(mem()),
        expiry: Expiry::Stamp,
        owner: Some(nori_env::Owner(1)),
        ..Options::default()
    }
}

fn make_and_drop(lsm: &Lsm, name: &str) -> u16 {
    let keyspace = lsm.keyspace(name).unwrap();
    keyspace.put(b"key", name.as_bytes()).unwrap();
    assert!(lsm.drop_keyspace(name).unwrap());
    keyspace.id()
}

#[test]
fn keyspace_id_is_reused_only_once_old_keys_are_unreachable() {
    let (store, options) = (mem(), options());
    let lsm = open(&store, options.clone(), 1).unwrap();
    let free = make_and_drop(&lsm, "free");
    let handle = lsm.keyspace("handle").unwrap();
    let mut batch = WriteBatch::new();
    batch.put_in(&lsm.keyspace("batch").unwrap(), b"key", b"stale");
    let ingestion = lsm.keyspace("ingestion").unwrap().ingest().unwrap();
    for name in ["handle", "batch", "ingestion"] {
        assert!(lsm.drop_keyspace(name).unwrap());
    }
    let shown = lsm.keyspace("snapshot").unwrap();
    shown.put(b"key", b"old").unwrap();
    let (shown_id, snapshot) = (shown.id(), lsm.snapshot());
    drop(shown);
    assert!(lsm.drop_keyspace("snapshot").unwrap());
    for number in 5..NUMBERS {
        lsm.keyspace(&format!("tenant {number}")).unwrap();
    }

    let flushes = lsm.stats().flushes;
    let new = lsm.keyspace("new").unwrap();
    assert_eq!(new.id(), free);
    assert_eq!(lsm.stats().flushes, flushes, "reuse waits for no job");
    assert_eq!(new.get(b"key").unwrap(), None);
    assert_eq!(new.get_at(b"key", &snapshot).unwrap(), None);
    new.put(b"other", b"new").unwrap();
    assert_eq!(lsm.keyspace("more").unwrap_err(), Error::KeyspacesFull);
    let is_refused = |written| matches!(written, Err(Error::KeyspaceDropped { .. }));
    assert!(is_refused(handle.put(b"key", b"stale")) && is_refused(lsm.write(batch.clone())));
    drop(snapshot);
    assert_eq!(lsm.keyspace("more").unwrap().id(), shown_id);

    drop((handle, batch, ingestion, new, lsm));
    let lsm = open(&store, options, 2).unwrap();
    for name in ["a", "b", "c"] {
        assert_eq!(lsm.keyspace(name).unwrap().get(b"key").unwrap(), None);
    }
    assert_eq!(lsm.keyspace("d").unwrap_err(), Error::KeyspacesFull);
    lsm.compact_range(b"", None).unwrap();
    let all = forward(lsm.keyspace("new").unwrap().iter(.., &lsm.snapshot()));
    assert_eq!(all.unwrap(), [("other".into(), "new".into())]);
}

#[test]
fn reused_keyspace_id_shows_no_old_keys_after_tombstone_is_lost() {
    let store = mem();
    let options = Options {
        log: Log::External,
        ..options()
    };
    let lsm = open(&store, options.clone(), 1).unwrap();
    lsm.keyspace("old").unwrap().put(b"key", b"old").unwrap();
    lsm.flush().unwrap();
    assert!(lsm.drop_keyspace("old").unwrap());
    drop(lsm);
    let lsm = open(&store, options.clone(), 2).unwrap();
    for number in 1..NUMBERS {
        lsm.keyspace(&format!("tenant {number}")).unwrap();
    }
    let snapshot = lsm.snapshot();
    assert_eq!(lsm.keyspace("new").unwrap_err(), Error::KeyspacesFull);
    drop(snapshot);
    assert_eq!(lsm.keyspace("new").unwrap().get(b"key").unwrap(), None);
    assert_eq!(lsm.stats().compactions, 0);
    drop(lsm);
    let lsm = open(&store, options, 3).unwrap();
    assert_eq!(lsm.keyspace("new").unwrap().get(b"key").unwrap(), None);
}

#[test]
fn keyspace_options_apply_to_all_handles() {
    let lsm = open(&mem(), options(), 1).unwrap();
    let ends = KeyspaceOptions {
        ttl: Some(Duration::from_millis(5)),
        ..KeyspaceOptions::default()
    };
    let sessions = lsm.keyspace_with("sessions", ends).unwrap();
    lsm.keyspace("sessions").unwrap().put(b"a", b"1").unwrap();
    assert!(sessions.get(b"a").unwrap().is_some());
    lsm.advance_expiry(WallMs(5));
    assert_eq!(sessions.get(b"a").unwrap(), None);
}

#[test]
fn every_way_to_put_honours_the_keyspace_ttl() {
    for value_separation in [None, Some(1)] {
        let lsm = open(
            &mem(),
            Options {
                value_separation,
                ..options()
            },
            1,
        )
        .unwrap();
        let expiring = KeyspaceOptions {
            ttl: Some(Duration::from_millis(5)),
            ..KeyspaceOptions::default()
        };
        lsm.keyspace_with(nori_lsm::DEFAULT_KEYSPACE, expiring)
            .unwrap();
        lsm.advance_expiry(WallMs(100));
        let mut ingestion = lsm.ingest().unwrap();
        ingestion.put(b"ingested", b"value").unwrap();
        ingestion.finish().unwrap();
        let mut replacement = entries(vec![("replaced".into(), "value".into())]);
        lsm.replace_ranges(&["r".into().."s".into()], &mut replacement)
            .unwrap();
        lsm.compare_and_set(b"set", None, Some(b"value")).unwrap();
        let mut tx = lsm.transaction();
        tx.put(b"committed", b"value");
        tx.commit().unwrap();
        let mut batch = WriteBatch::new();
        batch.put(b"tried", b"value");
        lsm.try_write(batch).unwrap();

        lsm.advance_expiry(WallMs(104));
        let values: Vec<_> = lsm.range(..).map(|entry| entry.unwrap().1).collect();
        assert_eq!(values, ["value"; 5]);
        lsm.advance_expiry(WallMs(105));
        assert_eq!(lsm.range(..).count(), 0);
    }
}
