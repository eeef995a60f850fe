//! A quiet log gives back its space.

use super::*;

const IDLE: GroupId = GroupId(0);
const BUSY: GroupId = GroupId(1);

fn open_large(disk: &SimDisk, seed: u64) -> WalLog {
    let options = nori_wal::Options {
        segment_bytes: 2 << 20,
        first_segment_bytes: 1 << 20,
        ..nori_wal::Options::default()
    };
    WalLog::open(
        Arc::new(disk.clone()),
        Arc::new(SimEntropy::new(seed)),
        options,
    )
    .unwrap()
}

#[test]
fn shrinking_keeps_the_live_entries_through_a_power_cut_at_any_step() {
    for mutations in 0.. {
        let disk = SimDisk::new(DiskOptions::default());
        let log = open_large(&disk, 1);
        append(&log, IDLE, &[entry(1, 1, 100)]);
        for index in 1..=20 {
            append(&log, BUSY, &[entry(1, index, 100_000)]);
        }
        log.release(BUSY, LogIndex(19)).unwrap();
        assert!(disk.used() > 2 << 20);

        disk.power_off_after(mutations);
        let is_done = log.shrink().is_ok() && !disk.is_off();
        assert!(!is_done || disk.used() <= 1 << 20, "{}", disk.used());
        drop(log);
        disk.crash(&mut Prng::new(mutations));
        disk.restart();

        let log = open_large(&disk, 2);
        let last = |group| log.restore(group).unwrap().unwrap().entries.pop();
        assert_eq!(last(IDLE), Some(entry(1, 1, 100)));
        assert_eq!(last(BUSY), Some(entry(1, 20, 100_000)));
        if is_done {
            break;
        }
    }
}

#[test]
fn one_entry_of_an_idle_group_does_not_keep_a_third_segment() {
    let log = open(&SimDisk::new(DiskOptions::default()), 1);
    append(&log, IDLE, &[entry(1, 1, 10)]);
    for index in 1..=200 {
        append(&log, BUSY, &[entry(1, index, 2_000)]);
        log.release(BUSY, LogIndex(index)).unwrap();
        assert!(log.held_bytes() <= 2 * options().segment_bytes);
    }
}

#[test]
fn a_segment_full_of_idle_entries_does_not_keep_the_whole_log() {
    let (disk, segment_bytes) = (
        SimDisk::new(DiskOptions::default()),
        options().segment_bytes,
    );
    let log = open(&disk, 1);
    let idle = Vec::from_iter((1..=segment_bytes / 2_000).map(|index| entry(1, index, 2_000)));
    append(&log, IDLE, &idle);
    for index in 1..=1_000 {
        append(&log, BUSY, &[entry(1, index, 2_000)]);
        log.release(BUSY, LogIndex(index)).unwrap();
        assert!(log.held_bytes() <= 6 * segment_bytes, "at {index}");
    }
    let restored = reopen(&disk, log).restore(IDLE).unwrap().unwrap();
    assert_eq!(restored.entries, idle);
}

#[test]
fn rare_releases_free_several_segments_with_idle_entries() {
    let log = open(&SimDisk::new(DiskOptions::default()), 1);
    for index in 1..=400 {
        append(&log, IDLE, &[entry(1, index, 10)]);
        append(&log, BUSY, &[entry(1, index, 2_000)]);
    }
    assert!(log.held_bytes() > 10 * options().segment_bytes);
    log.release(BUSY, LogIndex(400)).unwrap();
    assert!(log.held_bytes() <= 5 * options().segment_bytes);
}

#[test]
fn entries_of_several_small_segments_are_packed_into_one() {
    let small = nori_wal::Options {
        segment_bytes: 16 << 10,
        first_segment_bytes: 16 << 10,
        batch_bytes_max: 8 << 10,
        ..options()
    };
    let disk = SimDisk::new(DiskOptions {
        unit: 4_096,
        ..DiskOptions::default()
    });
    let entropy = Arc::new(SimEntropy::new(1));
    let log = WalLog::open(Arc::new(disk.clone()), entropy, small).unwrap();
    let idle = Vec::from_iter((1..=100).map(|index| entry(1, index, 10)));
    for (index, kept) in (1..).zip(idle.chunks(1)) {
        append(&log, IDLE, kept);
        append(&log, BUSY, &[entry(1, index, 4_000)]);
    }
    assert!(log.segments().len() >= 30, "{}", log.segments().len());
    for _ in 0..10 {
        log.release(BUSY, LogIndex(100)).unwrap();
    }
    assert!(log.segments().len() <= 10, "{}", log.segments().len());
    let restored = reopen(&disk, log).restore(IDLE).unwrap().unwrap();
    assert_eq!(restored.entries, idle);
}

#[test]
fn an_entry_can_be_read_while_it_is_relocated() {
    let log = open(&SimDisk::new(DiskOptions::default()), 1);
    let idle = [entry(1, 1, 10)];
    append(&log, IDLE, &idle);
    for index in 1..=50 {
        append(&log, BUSY, &[entry(1, index, 2_000)]);
    }
    log.release(BUSY, LogIndex(50)).unwrap();
    log.relocate(&log.segments()[0]).unwrap();
    assert!(log.durable_lsn().0 < log.appended_bytes());
    let read = log.read(IDLE, LogIndex(1), LogIndex(1), u64::MAX);
    assert_eq!(read.unwrap(), idle);
}

#[test]
fn an_idle_entry_of_an_earlier_start_does_not_keep_the_whole_log() {
    let disk = SimDisk::new(DiskOptions::default());
    let log = open(&disk, 1);
    for index in 1..=40 {
        append(&log, BUSY, &[entry(1, index, 2_000)]);
    }
    append(&log, IDLE, &[entry(1, 1, 10)]);
    let log = reopen(&disk, log);
    for index in 41..=200 {
        append(&log, BUSY, &[entry(1, index, 2_000)]);
        log.release(BUSY, LogIndex(index)).unwrap();
    }
    assert!(log.held_bytes() <= 2 * options().segment_bytes);
}
