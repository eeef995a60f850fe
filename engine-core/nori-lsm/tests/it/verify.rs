//! Verification of stores.

use std::sync::Arc;
use std::time::Duration;

use nori_env::{BlockStore, Clock, IoErrorKind, IoOp, ObjectId, ObjectKind};
use nori_lsm::{
    Backups, Error, JobKind, JobState, Log, Lsm, ManifestContent, Options, Verified,
    inspect_manifest, verify_log, verify_store,
};
use norikv_testkit::{DiskOptions, FailPoint, SimDisk, SimEntropy, VirtualClock};
use norikv_types::{Prng, WallMs};

use crate::support::{disk, open, tiny, work};

fn with_own_log(store: &Arc<dyn BlockStore>) -> Options {
    tiny(Log::Own(Arc::clone(store)))
}

/// A store with several tables, edits in its manifest and records in its log.
fn filled() -> (SimDisk, Arc<dyn BlockStore>, Lsm) {
    let (sim, store) = disk();
    let lsm = open(&store, with_own_log(&store), 1).unwrap();
    for number in 0..80_u32 {
        lsm.put(&(number * 7 % 50).to_be_bytes(), &[7; 30]).unwrap();
        work(&lsm).unwrap();
    }
    lsm.put(b"last", b"in the log").unwrap();
    (sim, store, lsm)
}

fn listed(store: &Arc<dyn BlockStore>, kind: ObjectKind) -> Vec<ObjectId> {
    let mut ids = store.list().unwrap();
    ids.retain(|id| id.kind == kind);
    ids
}

fn offline(store: &Arc<dyn BlockStore>) -> Verified {
    verify_store(&**store, Some(&**store), &mut |_| ()).unwrap()
}

#[test]
fn intact_store_verifies_online_and_offline() {
    let (sim, store, lsm) = filled();
    let mut reports = Vec::new();
    let live = lsm.verify(&mut |it| reports.push(it)).unwrap();
    assert_eq!(live.findings, []);
    assert!(reports.is_sorted_by_key(|it| it.done));
    assert!(reports.iter().all(|it| it.done <= it.total));
    let tables = listed(&store, ObjectKind::Table).len();
    assert!(tables > 2 && live.objects > tables as u64, "{live:?}");
    lsm.close().unwrap();
    drop(lsm);
    sim.restart();
    let before = sim.counters().mutations;
    let found = offline(&store);
    assert_eq!(found.findings, []);
    let bytes = |id: &ObjectId| store.open(*id).unwrap().len().unwrap();
    let all: u64 = store.list().unwrap().iter().map(bytes).sum();
    assert_eq!((found.bytes, found.orphans), (all, 0));
    assert_eq!(sim.counters().mutations, before);
}

#[test]
fn flipped_byte_in_closed_store_is_reported_at_its_location() {
    let (sim, store, lsm) = filled();
    lsm.close().unwrap();
    drop(lsm);
    sim.restart();
    let mut found = 0;
    for id in store.list().unwrap() {
        let len = store.open(id).unwrap().len().unwrap();
        let step = if id.kind == ObjectKind::Log { 97 } else { 3 };
        for byte in (0..len).step_by(step) {
            assert!(sim.flip_bit(id, byte * 8 + byte % 8));
            let verified = offline(&store);
            for finding in &verified.findings {
                found += 1;
                let text = finding.to_string();
                assert_eq!(finding.object, id, "byte {byte}: {text}");
                assert!(finding.start <= byte, "byte {byte}: {text}");
                assert!(
                    finding.end.is_none_or(|end| byte < end),
                    "byte {byte}: {text}"
                );
            }
            if id.kind == ObjectKind::Table {
                assert_eq!(verified.findings.len(), 1, "{id}, byte {byte}");
            }
            assert!(sim.flip_bit(id, byte * 8 + byte % 8));
        }
    }
    assert!(found > 200, "{found} findings");
    assert_eq!(offline(&store).findings, []);
}

#[test]
fn log_can_be_verified_without_its_store() {
    let (_, store) = disk();
    let (sim, log) = disk();
    let lsm = open(&store, with_own_log(&log), 1).unwrap();
    lsm.put(b"key", &[7; 300]).unwrap();
    lsm.close().unwrap();
    drop(lsm);
    sim.restart();
    let findings = || verify_log(&*log, &mut |_| ()).unwrap().findings;
    assert_eq!(findings(), []);
    let first = listed(&log, ObjectKind::Log)[0];
    let mut frame_at = 0;
    nori_wal::Wal::inspect(&*log, first, &mut |inspected| {
        if let nori_wal::Inspected::Header(header) = inspected {
            frame_at = u64::from(header.data_start);
        }
    })
    .unwrap();
    // The header, whose copy stands in for it, and a frame.
    for byte in [30, frame_at + 20] {
        assert!(sim.flip_bit(first, byte * 8));
        assert_eq!(findings()[0].object, first);
        assert!(sim.flip_bit(first, byte * 8));
    }
    let none = verify_log(&*store, &mut |_| ());
    assert!(matches!(none, Err(Error::NoStore)), "{none:?}");
}

#[test]
fn every_corrupt_block_of_a_table_is_reported() {
    let sim = SimDisk::new(DiskOptions::default());
    let store: Arc<dyn BlockStore> = Arc::new(sim.clone());
    let options = Options {
        memtable_bytes: 1 << 20,
        ..tiny(Log::External)
    };
    let lsm = open(&store, options, 1).unwrap();
    for number in 0..1_000_u32 {
        let value = Prng::new(u64::from(number)).next_u64();
        lsm.put(
            format!("key {number:05}").as_bytes(),
            &value.to_le_bytes().repeat(8),
        )
        .unwrap();
    }
    lsm.flush().unwrap();
    drop(lsm);
    sim.restart();
    let [table] = listed(&store, ObjectKind::Table)[..] else {
        panic!("one table")
    };
    let bytes = store.open(table).unwrap().len().unwrap();
    let places: Vec<u64> = (0..3).map(|part| bytes * part / 4 + 100).collect();
    for place in &places {
        assert!(sim.flip_bit(table, place * 8));
    }
    let found = verify_store(&*store, None, &mut |_| ()).unwrap().findings;
    let starts: Vec<_> = found.iter().map(|finding| finding.start).collect();
    assert_eq!(starts.len(), places.len(), "{found:?}");
    for (start, place) in starts.iter().zip(&places) {
        assert!(
            start <= place && *place < start + (8 << 10),
            "{starts:?} {places:?}"
        );
    }
}

#[test]
fn every_corrupt_or_missing_object_is_reported() {
    let (sim, store, lsm) = filled();
    let tables = listed(&store, ObjectKind::Table);
    let [first, second, ..] = tables[..] else {
        panic!("{tables:?}")
    };
    assert!(sim.flip_bit(first, 100));
    assert!(sim.break_sector(second, 0));
    let damaged: Vec<_> = lsm.verify(&mut |_| ()).unwrap().findings;
    let damaged: Vec<_> = damaged.iter().map(|finding| finding.object).collect();
    assert_eq!(damaged.len(), 2);
    assert!(damaged.contains(&first) && damaged.contains(&second));
    drop(lsm);
    sim.restart();
    store.delete(first).unwrap();
    let found = offline(&store).findings;
    assert!(
        found
            .iter()
            .any(|it| it.object == first && it.to_string().contains("missing")),
        "{found:?}"
    );
}

#[test]
fn tables_are_verified_even_without_a_valid_manifest() {
    let (sim, store, lsm) = filled();
    drop(lsm);
    sim.restart();
    for manifest in listed(&store, ObjectKind::Manifest) {
        assert!(sim.flip_bit(manifest, 9));
    }
    assert!(open(&store, with_own_log(&store), 2).is_err());
    let found = offline(&store).findings;
    assert!(
        found
            .iter()
            .any(|it| it.object.kind == ObjectKind::Manifest),
        "{found:?}"
    );
    for manifest in listed(&store, ObjectKind::Manifest) {
        store.delete(manifest).unwrap();
    }
    let table = listed(&store, ObjectKind::Table)[0];
    assert!(sim.flip_bit(table, 8 * 30));
    let found = offline(&store).findings;
    assert!(
        found.iter().any(|it| it.object == table),
        "each by itself: {found:?}"
    );
    let found = offline(&store).findings;
    assert!(
        found
            .iter()
            .any(|it| it.object.kind == ObjectKind::Manifest),
        "{found:?}"
    );
    let empty = crate::support::mem();
    let refused = verify_store(&*empty, None, &mut |_| ());
    assert_eq!(refused, Err(Error::NoStore));
}

#[test]
fn io_failure_is_an_error_and_not_a_finding() {
    let (sim, _, lsm) = filled();
    sim.fail(FailPoint::nth(IoOp::Read, 3, IoErrorKind::Other));
    let failed = lsm.verify(&mut |_| ());
    assert!(failed.is_err(), "{failed:?}");
    assert_eq!(lsm.verify(&mut |_| ()).unwrap().findings, []);
}

#[test]
fn inspect_manifest_covers_every_byte_and_locates_corruption() {
    let (sim, store, lsm) = filled();
    let live: u32 = lsm.stats().levels.iter().map(|level| level.tables).sum();
    let [id] = listed(&store, ObjectKind::Manifest)[..] else {
        panic!("one manifest")
    };
    let object = store.open(id).unwrap();
    let (parts, tables) = inspect_manifest(&*object).unwrap();
    assert_eq!(tables.len(), live as usize);
    assert_eq!(parts.last().unwrap().end, object.len().unwrap());
    assert!(
        parts.windows(2).all(|pair| pair[0].end == pair[1].start),
        "{parts:?}"
    );
    assert!(matches!(parts[0].what, ManifestContent::Head { .. }));
    assert!(matches!(parts[1].what, ManifestContent::Base(_)));
    assert!(
        parts
            .iter()
            .any(|part| matches!(part.what, ManifestContent::Edit(_)))
    );

    for (index, part) in parts.iter().enumerate() {
        let byte = part.start + Prng::new(part.start).below(part.end - part.start);
        assert!(sim.flip_bit(id, byte * 8));
        let (damaged, _) = inspect_manifest(&*object).unwrap();
        let bad = damaged
            .iter()
            .find(|it| matches!(it.what, ManifestContent::Bad(_) | ManifestContent::Torn));
        let bad = bad.unwrap_or_else(|| panic!("byte {byte} of {part:?}"));
        assert!(bad.start <= byte && byte < bad.end, "byte {byte}: {bad:?}");
        let is_last = index + 1 == parts.len();
        assert_eq!(
            bad.what == ManifestContent::Torn,
            is_last,
            "byte {byte}: {bad:?}"
        );
        assert!(sim.flip_bit(id, byte * 8));
    }
}

#[test]
fn scrub_finds_corruption_obeys_rate_and_yields_to_other_jobs() {
    let sim = SimDisk::new(DiskOptions {
        recycle: false,
        ..DiskOptions::default()
    });
    let store: Arc<dyn BlockStore> = Arc::new(sim.clone());
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let options = Options {
        scrub_bytes_per_second: 256 << 10,
        ..with_own_log(&store)
    };
    let entropy = Arc::new(SimEntropy::new(1));
    let lsm = Lsm::open_in(Arc::clone(&store), clock.clone(), entropy, options).unwrap();
    assert_eq!(lsm.next_due(), None, "there is nothing to read");
    for number in 0..80_u32 {
        lsm.put(&number.to_be_bytes(), &[7; 30]).unwrap();
    }
    lsm.flush().unwrap();
    // Other jobs come first. Then the scrub reads one piece a second, here a whole table.
    let mut kinds = Vec::new();
    while let Some(mut job) = lsm.next_job() {
        kinds.push(job.kind());
        while job.step(1 << 20).unwrap() == JobState::More {}
    }
    let scrubs = kinds.iter().filter(|kind| **kind == JobKind::Scrub).count();
    assert_eq!(
        (kinds.last(), scrubs),
        (Some(&JobKind::Scrub), 1),
        "{kinds:?}"
    );
    // This also surveys the tables for dead data, so only scrubs are left.
    lsm.settle().unwrap();
    let levels = lsm.stats().levels;
    let tables: u32 = levels.iter().map(|level| level.tables).sum();
    assert_eq!(lsm.scrubbed().tables, 1);
    let due = lsm.next_due().unwrap();
    let pass = |passes| {
        while lsm.scrubbed().passes < passes {
            assert!(lsm.next_job().is_none(), "not before it is due");
            clock.advance(Duration::from_secs(1));
            let mut job = lsm.next_job().unwrap();
            assert_eq!(job.kind(), JobKind::Scrub);
            assert_eq!(job.step(1).unwrap(), JobState::Done);
        }
    };
    assert_eq!(due.since(clock.now()), Duration::from_secs(1));
    pass(1);
    assert_eq!(lsm.scrubbed().findings, []);
    assert!(lsm.scrubbed().tables > u64::from(tables));

    let live = listed(&store, ObjectKind::Table);
    let damaged = live[live.len() / 2];
    assert!(sim.flip_bit(damaged, 8 * 20));
    pass(4);
    let findings = lsm.scrubbed().findings;
    let objects: Vec<_> = findings.iter().map(|finding| finding.object).collect();
    assert_eq!(objects, [damaged], "told once");
    assert!(lsm.settle().is_ok(), "it is nobody's failure");
}

#[test]
fn scrub_lets_go_of_a_table_that_is_deleted_while_it_reads_it() {
    let (_, store) = disk();
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let options = Options {
        scrub_bytes_per_second: 256 << 10,
        log: Log::External,
        ..Options::default()
    };
    let entropy = Arc::new(SimEntropy::new(1));
    let lsm = Lsm::open_in(Arc::clone(&store), clock.clone(), entropy, options).unwrap();
    let mut prng = Prng::new(1);
    for _ in 0..2 {
        // A table of one and a half pieces replaces the one before it.
        for number in 0..1_000_u32 {
            let words = Vec::from_iter((0..48).map(|_| prng.below(u64::MAX).to_le_bytes()));
            lsm.put(&number.to_be_bytes(), words.as_flattened())
                .unwrap();
        }
        lsm.compact_range(b"", None).unwrap();
        clock.advance(Duration::from_secs(1));
        work(&lsm).unwrap();
        assert_eq!(listed(&store, ObjectKind::Table).len(), 1);
        assert_eq!(lsm.scrubbed().tables, 0);
    }
    clock.advance(Duration::from_secs(1));
    work(&lsm).unwrap();
    assert_eq!(lsm.scrubbed().tables, 1);
}

#[test]
fn verify_store_checks_all_backup_generations() {
    let (_, _, lsm) = filled();
    let (sim, store) = {
        let sim = SimDisk::new(DiskOptions::default());
        (sim.clone(), Arc::new(sim) as Arc<dyn BlockStore>)
    };
    let backups = Backups::open_in(Arc::clone(&store), Arc::new(SimEntropy::new(1)));
    lsm.backup(&backups, &mut |_| ()).unwrap();
    lsm.put(b"more", b"of it").unwrap();
    lsm.backup(&backups, &mut |_| ()).unwrap();
    let sound = verify_store(&*store, None, &mut |_| ()).unwrap();
    assert_eq!((&sound.findings[..], sound.orphans), (&[][..], 0));
    for id in store.list().unwrap() {
        assert!(sim.flip_bit(id, 17 * 8));
        let found = verify_store(&*store, None, &mut |_| ()).unwrap().findings;
        assert!(
            found.iter().any(|finding| finding.object == id),
            "{id}: {found:?}"
        );
        assert!(sim.flip_bit(id, 17 * 8));
    }
}
