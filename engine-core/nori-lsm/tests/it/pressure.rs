//! Writes while background work is behind.

use nori_lsm::{Error, JobKind, JobState, Log, Lsm, PressureLevel, WriteBatch};

use crate::support::{mem, open, tiny};

fn batch(number: u32) -> WriteBatch {
    let mut batch = WriteBatch::new();
    batch.put(&number.to_be_bytes(), &[1; 60]);
    batch
}

fn stalled_store() -> Lsm {
    let lsm = open(&mem(), tiny(Log::External), 1).unwrap();
    let mut number = 0;
    while lsm.pressure().level < PressureLevel::Stalled {
        lsm.try_write(batch(number)).unwrap();
        number += 1;
    }
    lsm
}

#[test]
fn stalled_writer_runs_jobs_itself() {
    let lsm = open(&mem(), tiny(Log::External), 1).unwrap();
    for number in 0..2_000 {
        lsm.write(batch(number)).unwrap();
    }
    let stats = lsm.stats();
    assert!(
        stats.stalls > 0 && stats.flushes > 100 && stats.compactions > 10,
        "{stats:?}"
    );
    assert_eq!(lsm.get(&0_u32.to_be_bytes()).unwrap().unwrap().len(), 60);
}

#[test]
fn try_write_returns_stalled_and_writes_nothing() {
    let lsm = stalled_store();
    let before = lsm.visible_seqno();
    assert_eq!(lsm.try_write(batch(0)), Err(Error::Stalled));
    assert_eq!(lsm.visible_seqno(), before);
    lsm.write(batch(0)).unwrap();
    assert!(lsm.pressure().level < PressureLevel::Stalled);
}

#[test]
fn idle_job_holder_does_not_block_writers() {
    let lsm = stalled_store();
    let mut held = lsm.next_job().unwrap();
    assert_eq!(held.kind(), JobKind::Flush);
    held.step(1).unwrap();
    for number in 0..100 {
        lsm.write(batch(number)).unwrap();
    }
    // The writers have done this job; the holder only learns that it is done.
    assert_eq!(held.step(1), Ok(JobState::Done));
}

#[test]
fn stalled_write_completes_with_concurrent_worker() {
    let lsm = stalled_store();
    std::thread::scope(|scope| {
        let worker = scope.spawn(|| {
            for _ in 0..200 {
                while let Some(mut job) = lsm.next_job() {
                    while job.step(16).unwrap() == JobState::More {}
                }
                std::thread::yield_now();
            }
        });
        for number in 0..500 {
            lsm.write(batch(number)).unwrap();
        }
        worker.join().unwrap();
    });
    assert_eq!(lsm.get(&499_u32.to_be_bytes()).unwrap().unwrap().len(), 60);
}

/// Limits of some kilobytes, but large enough that one batch changes the pressure only a little.
fn modest() -> nori_lsm::Options {
    nori_lsm::Options {
        memtable_bytes: 64 << 10,
        memtables_waiting_max: 4,
        fresh_runs_min: 4,
        fresh_runs_max: 20,
        level_base_bytes: 256 << 10,
        table_bytes: 64 << 10,
        ..tiny(Log::External)
    }
}

#[test]
fn slow_background_work_delays_writer_without_stalling_it() {
    let options = modest();
    let debt_max = options.memtable_bytes * u64::from(options.memtables_waiting_max)
        + options.memtable_bytes * u64::from(options.fresh_runs_max);
    let lsm = open(&mem(), options, 1).unwrap();
    let mut jobs = vec![];
    let mut slowest = 0;
    for number in 0..60_000_u32 {
        let before = lsm.stats().delays;
        lsm.write(batch(number.wrapping_mul(2_246_822_519)))
            .unwrap();
        slowest = slowest.max(lsm.stats().delays - before);
        // Background work goes on, but much slower than the writes.
        if jobs.len() < 3 {
            jobs.extend(lsm.next_job());
        }
        jobs.retain_mut(|job| job.step(64).unwrap() == JobState::More);
        let pressure = lsm.pressure();
        assert!(pressure.level < PressureLevel::Stalled, "{pressure:?}");
        assert!(pressure.debt_bytes <= debt_max, "{pressure:?}");
    }
    let stats = lsm.stats();
    assert_eq!(stats.stalls, 0, "{stats:?}");
    assert!(stats.delays > 100, "{stats:?}");
    assert_eq!(slowest, 1, "a write pays once");
}

#[test]
fn write_delay_grows_smoothly_with_backlog() {
    let lsm = open(&mem(), modest(), 1).unwrap();
    let mut delays = vec![];
    for number in 0_u32.. {
        if lsm.pressure().level == PressureLevel::Stalled {
            break;
        }
        delays.push(lsm.pressure().delay);
        lsm.try_write(batch(number)).unwrap();
    }
    assert!(delays.is_sorted(), "more behind is never less delay");
    let middle = delays.partition_point(|delay| delay.is_zero());
    assert!(middle > delays.len() / 3 && middle < delays.len() * 2 / 3);
    assert!(*delays.last().unwrap() > 100 * delays[middle]);
    let doubled = delays[middle..]
        .windows(20)
        .filter(|some| some[19] > 4 * some[0]);
    assert!(doubled.count() < delays.len() / 4, "it does not jump");
}
