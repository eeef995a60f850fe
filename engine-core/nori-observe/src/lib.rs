//! Vendor-neutral metrics (counters, gauges and histograms) and sinks for typed events.
//!
//! The most important type is [`Meter`], a registry that creates [`Counter`], [`Gauge`] and
//! [`Histogram`] handles. [`Meter::snapshot`] reads all of them as a list of [`Sample`]s. For typed
//! events, implement [`EventSink`] or use [`Ring`], which keeps the most recent ones.
//!
//! The crate is `no_std` and independent of any monitoring system: encoders such as
//! `nori-observe-prom` read a snapshot, whose order is the same on every platform.
//!
//! Handles are cheap to clone, and an update takes a few nanoseconds. **Recording a metric never
//! allocates, locks or fails.** An [`Error`] can occur only when a metric is set up.
//!
//! To observe a crate such as `nori-wal`, pass a meter to its `set_meter` method.
//! [`Meter::with_labels`] tells two instances apart, and [`Meter::set_bounds`] chooses the bucket
//! bounds of a histogram.
//!
//! # Example
//!
//! ```
//! use std::time::Instant;
//!
//! use nori_observe::{Meter, Value};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     // Create the handles once, and clone them wherever they are needed.
//!     let meter = Meter::new();
//!     let labels = [("source", "upload")];
//!     let rejected = meter.counter("rejected_lines", "Lines that are not numbers.", &labels)?;
//!     let parsing = meter.timer("parse_seconds", "Time to parse one line.", &[])?;
//!
//!     for line in ["17", "4", "x", "2026"] {
//!         let start = Instant::now();
//!         if line.parse::<u32>().is_err() {
//!             rejected.add(1); // one atomic addition
//!         }
//!         parsing.record(start.elapsed().as_nanos().try_into()?); // two atomic additions
//!     }
//!
//!     // Any thread may take a snapshot. It is ordered by name, then labels.
//!     for sample in meter.snapshot() {
//!         let name = sample.name();
//!         match sample.value() {
//!             Value::Counter(count) => println!("{name} {count}"),
//!             Value::Gauge(level) => println!("{name} {level}"),
//!             Value::Histogram(times) => println!("{name} p99 {} ns", times.quantile(990)),
//!         }
//!     }
//!     Ok(())
//! }
//! ```
//!
//! [The manual][manual] covers concepts, performance and recipes.
//!
//! [manual]: https://github.com/norikv/norikv/blob/HEAD/docs/embed/nori-observe.md
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod bounds;
mod error;
mod event;
mod handle;
mod histogram;
mod meter;
mod name;
mod sample;
mod shown;

pub use error::Error;
pub use event::{Drained, EventSink, Ring};
pub use handle::{Counter, Gauge, GaugeShare};
pub use histogram::{Distribution, Histogram};
pub use meter::Meter;
pub use sample::{Kind, Sample, Unit, Value};
pub use shown::Shown;

// Re-exported because it appears in the signature of `EventSink`.
pub use norikv_types::Mono;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
