//! What a store tells about its tables, its jobs and the path of a read.

use std::sync::Arc;

use nori_env::MemStore;
use nori_lsm::{Error, JobState, Lsm, Options, WallMs};
use norikv_testkit::{SimEntropy, VirtualClock};

#[test]
fn a_key_can_be_followed_from_memory_into_its_table() -> Result<(), Error> {
    let lsm = Lsm::open_in(
        Arc::new(MemStore::new()),
        Arc::new(VirtualClock::new(WallMs(0))),
        Arc::new(SimEntropy::new(1)),
        Options {
            log: nori_lsm::Log::External,
            ..Options::default()
        },
    )?;
    let first = lsm.put(b"a", b"1")?;
    let last = lsm.put(b"z", b"2")?;
    assert_eq!(lsm.layout().memtables[0].seqnos, Some(first..=last));
    assert_eq!(lsm.explain(b"a")[0].found, Ok(Some(first)));

    lsm.rotate();
    let mut flush = lsm.next_job().expect("a memtable waits");
    assert_eq!(flush.step(1)?, JobState::More);
    let next = flush.progress().and_then(|progress| progress.next);
    assert_eq!(next.expect("one key is left").key, "z");
    while flush.step(1)? == JobState::More {}
    assert_eq!(flush.progress(), None);

    let table = lsm.layout().tables.remove(0);
    assert_eq!((table.level, table.entries, table.newest), (0, 2, last));
    let path = lsm.explain(b"a");
    assert_eq!(path[0].found, Ok(None));
    assert_eq!(path[1].table, Some(table.number));
    assert_eq!(path[1].found, Ok(Some(first)));
    assert_eq!(lsm.stats().sampled_gets, 0);
    Ok(())
}
