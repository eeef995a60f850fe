//! The samples that one node keeps.

use std::collections::{BTreeMap, VecDeque};

use norikv_runtime::RecentEvent;

use super::counters::Totals;
use super::{Event, HISTORY_MS, Report, Sample};
use crate::health::name_groups;

#[derive(Debug, Default)]
pub(crate) struct History {
    last: Totals,
    samples: VecDeque<Sample>,
    /// The end of each recent interval, and the requests for each group in it. With 1,024 groups
    /// these are most of the bytes, so they cover only a minute.
    groups: VecDeque<(u64, Vec<u64>)>,
}

/// What the node has measured, if it has.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Size {
    /// An estimate for the whole cluster.
    pub(crate) keys: Option<u64>,
    /// On the node's own disk.
    pub(crate) bytes: Option<u64>,
}

impl History {
    /// Adds the interval that ends at `at_ms`, with all that was counted since the last one.
    pub(crate) fn add(&mut self, at_ms: u64, now: Totals, size: Size) {
        // A clock that went back leaves samples in the future.
        let is_within = |span_ms: u64, end_ms: u64| end_ms < at_ms && at_ms - end_ms < span_ms;
        (self.samples).retain(|sample| is_within(HISTORY_MS, sample.at_ms));
        (self.groups).retain(|(end_ms, _)| is_within(GROUPS_MS, *end_ms));

        let last = &self.last;
        let latency = now.latency.iter();
        let latency =
            latency.map(|(bound, count)| (*bound, count - last.latency.get(bound).unwrap_or(&0)));
        self.samples.push_back(Sample {
            at_ms,
            reads: now.reads - last.reads,
            writes: now.writes - last.writes,
            errors: now.errors - last.errors,
            latency: latency.filter(|(_, count)| *count > 0).collect(),
            keys: size.keys,
            bytes: size.bytes,
        });
        let groups = now.groups.iter().enumerate();
        let groups = groups.map(|(group, count)| count - last.groups.get(group).unwrap_or(&0));
        self.groups.push_back((at_ms, groups.collect()));
        self.last = now;
    }

    pub(crate) fn report(&self, events: Vec<RecentEvent>) -> Report {
        let mut groups = BTreeMap::new();
        for (_, counts) in &self.groups {
            for (group, count) in (0..).zip(counts).filter(|(_, count)| **count > 0) {
                *groups.entry(group).or_insert(0) += count;
            }
        }
        Report {
            samples: self.samples.iter().cloned().collect(),
            groups,
            events: events.into_iter().map(phrase).collect(),
        }
    }
}

fn phrase(event: RecentEvent) -> Event {
    Event {
        at_ms: event.at.0,
        text: event.text,
        groups: (!event.groups.is_empty()).then(|| name_groups(event.groups)),
        is_fault: event.is_fault,
    }
}

const GROUPS_MS: u64 = 60_000;
