//! The results, as rows of a Markdown table.

use std::io::{self, Write};

use norikv_bench::{Latencies, short};

use super::generator::{Offer, Period, Tally};
use super::{Case, name_of};

#[derive(Debug)]
pub(super) struct Curve {
    pub(super) case: Case,
    pub(super) points: Vec<Point>,
}

/// One run at one offered load.
#[derive(Debug)]
pub(super) struct Point {
    /// The offered load, relative to the capacity.
    pub(super) percent: u32,
    pub(super) offer: Offer,
    pub(super) period: Period,
    pub(super) load: Tally,
    pub(super) small: Latencies,
    pub(super) small_afterwards: Latencies,
    pub(super) peer_bytes: u64,
    pub(super) elections: u64,
    /// `None` if no lock was taken.
    pub(super) is_lock_held: Option<bool>,
    pub(super) memory_bytes: u64,
}

impl Curve {
    pub(super) fn write_rows(&self, out: &mut dyn Write) -> io::Result<()> {
        for point in &self.points {
            let succeeded = point.load.latencies.count();
            let payload = self
                .case
                .workload
                .value_bytes()
                .map(|bytes| bytes as u64 * succeeded);
            let traffic = payload
                .filter(|bytes| *bytes > 0)
                .map(|bytes| point.peer_bytes as f64 / bytes as f64);
            let cells = [
                self.case.title(),
                name_of(&self.case.system),
                match point.offer {
                    Offer::Clients(count) => format!("{}× = {count} clients", point.factor()),
                    Offer::PerSecond(rate) => format!("{}× = {}/s", point.factor(), short(rate)),
                },
                short(point.goodput()),
                short(point.period.rate(point.load.rejected)),
                short(point.period.rate(point.load.failed)),
                short(p99_ms(&point.load.latencies)),
                short(p99_ms(&point.small)),
                short(p99_ms(&point.small_afterwards)),
                traffic.map_or_else(String::new, short),
                point.elections.to_string(),
                point
                    .is_lock_held
                    .map_or("", |is_held| if is_held { "held" } else { "**lost**" })
                    .to_owned(),
                (point.memory_bytes >> 20).to_string(),
            ];
            writeln!(out, "| {} |", cells.join(" | "))?;
        }
        Ok(())
    }
}

impl Point {
    pub(super) fn factor(&self) -> f64 {
        f64::from(self.percent) / 100.0
    }

    pub(super) fn goodput(&self) -> f64 {
        self.period.rate(self.load.latencies.count())
    }
}

pub(super) fn p99_ms(latencies: &Latencies) -> f64 {
    latencies.percentiles().p99_us / 1_000.0
}

pub(super) const HEADER: &str = "\
| workload, limit | system | offered | goodput/s | rejected/s | failed/s | p99 ms | small p99 ms | 3 s later | traffic | elections | lock | MiB |
|---|---|---|--:|--:|--:|--:|--:|--:|--:|--:|---|--:|";
