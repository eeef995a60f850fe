//! The cost of recording a metric while another thread reads the meter.
//!
//! **Invariant: a figure is the time that one thread takes for one operation,** even while other
//! threads are recording.

use std::hint::black_box;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Instant;

use anyhow::Result;
use comfy_table::{Table, presets};
use nori_observe::Meter;

use crate::counted_allocations;

/// Measures a counter, a gauge and a histogram, and prints a table.
///
/// # Errors
/// When the table cannot be printed.
pub fn run(out: &mut dyn Write) -> Result<()> {
    let meter = Meter::new();
    let counter = meter.counter("counter", "", &[])?;
    let gauge = meter.gauge("gauge", "", &[])?;
    let histogram = meter.histogram("histogram", "", &[])?;
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["", "1 THREAD", "2 THREADS", "ALLOCATIONS"]);
    let operations: [(&str, &(dyn Fn(u64) + Sync)); 3] = [
        ("counter", &|number| counter.add(number)),
        ("gauge", &|number| gauge.set(number.cast_signed())),
        // Values of every size, so that the same bucket is not always in the processor's cache.
        ("histogram", &|number| {
            histogram.record(number << (number & 31));
        }),
    ];
    for (name, operation) in operations {
        let ns = |threads| format!("{:.1} ns", while_read(&meter, || time(threads, operation)));
        let work = || (0..1_000_000).for_each(|number| operation(black_box(number)));
        let ((), taken) = counted_allocations(work);
        table.add_row([name.to_owned(), ns(1), ns(2), taken.count.to_string()]);
    }
    writeln!(out, "{table}")?;
    Ok(())
}

/// Runs `work` while another thread takes snapshots continuously.
fn while_read<T>(meter: &Meter, work: impl FnOnce() -> T) -> T {
    let done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !done.load(Ordering::Relaxed) {
                black_box(meter.snapshot());
            }
        });
        let result = work();
        done.store(true, Ordering::Relaxed);
        result
    })
}

/// Nanoseconds per operation while `threads` threads run it concurrently.
fn time(threads: u64, operation: &(dyn Fn(u64) + Sync)) -> f64 {
    let start = Instant::now();
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| (0..OPERATIONS).for_each(|number| operation(black_box(number))));
        }
    });
    start.elapsed().as_secs_f64() * 1e9 / OPERATIONS as f64
}

const OPERATIONS: u64 = 50_000_000;
