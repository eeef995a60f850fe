use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;

use super::{Gate, Tally, Times, counted, timed};

const SHORT: Times = Times {
    warm_up: Duration::from_millis(50),
    measured: Duration::from_millis(100),
};

#[test]
fn operations_ending_outside_window_are_not_counted() {
    let gate = Gate::default();
    let mut tally = Tally::default();
    gate.count(Instant::now(), true, &mut tally);
    assert_eq!(tally.latencies.count(), 0, "warming up");
    let before = Instant::now();
    let window = thread::scope(|scope| {
        let watching = scope.spawn(|| gate.watch(SHORT));
        while tally.latencies.count() == 0 || tally.failed == 0 {
            assert!(
                before.elapsed() < Duration::from_secs(60),
                "the window never opened"
            );
            gate.count(before, true, &mut tally);
            gate.count(before, false, &mut tally);
        }
        watching.join().expect("watched")
    });
    assert!(!gate.is_running());
    let (succeeded, failed) = (tally.latencies.count(), tally.failed);
    gate.count(Instant::now(), true, &mut tally);
    assert_eq!(tally.latencies.count(), succeeded, "closed");
    let figure = window.figure("test", 1, [tally]).expect("a figure");
    assert_eq!((figure.operations, figure.failed), (succeeded, failed));
    assert!(figure.seconds >= 0.1, "{figure:?}");
}

#[test]
fn rate_is_operations_per_second_excluding_warm_up() {
    let done = AtomicU64::new(0);
    let figure = timed("spin", 2, SHORT, |_thread| {
        || {
            done.fetch_add(1, Ordering::Relaxed);
            thread::sleep(Duration::from_millis(1));
            Ok(())
        }
    })
    .expect("a figure");
    assert_eq!(figure.clients, 2);
    assert!(figure.operations > 0 && figure.operations < done.into_inner());
    let rate = figure.operations as f64 / figure.seconds;
    assert!((figure.per_second - rate).abs() < 1e-6, "{figure:?}");
    assert!(figure.percentiles.p50_us >= 1_000.0, "{figure:?}");
}

#[test]
fn counted_runs_and_measures_each_operation_once() {
    let mut numbers = Vec::new();
    let figure = counted("push", 1_000, Duration::MAX, |number| {
        numbers.push(number);
        Ok(())
    })
    .expect("a figure");
    assert_eq!(figure.operations, 1_000);
    assert_eq!(numbers, (0..1_000).collect::<Vec<_>>());
}

#[test]
fn worker_error_fails_measurement() {
    let error = timed("broken", 1, SHORT, |_thread| || bail!("no disk")).expect_err("void");
    assert!(format!("{error:#}").contains("no disk"), "{error:#}");
    assert!(counted("broken", 5, Duration::MAX, |_number| bail!("no disk")).is_err());
}

#[test]
fn window_without_operations_is_an_error() {
    let window = Gate::default().watch(SHORT);
    let error = window
        .figure("idle", 1, [])
        .expect_err("nothing was counted");
    assert!(error.to_string().contains("idle"), "{error}");
}
