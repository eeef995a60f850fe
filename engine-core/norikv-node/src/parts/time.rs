//! The replicated time of a group, and reads that find a value which should have expired.
//!
//! **Invariant: the replicated time alone decides which values have expired.** It is the highest
//! stamp of all applied entries. **It never goes back, and advances with every write**: a leader
//! stamps with its wall clock, but with no less than the highest stamp in its log plus the time
//! since that stamp came in. So no value lives longer because a wall clock is set back or the next
//! leader's clock is behind.
//!
//! A read may find a value that has expired by this node's estimate of the group's time, but not
//! yet by the replicated time. The read then proposes one *tick*, a command that only advances the
//! replicated time, and reads again.

pub(crate) mod history;

use alloc::vec::Vec;

use nori_raft::{Entry, Payload};
use norikv_types::{GroupId, Mono, WallMs};

use super::ids::PendingId;
use super::requests::pending::{Client, Stage};
use crate::node::Node;
use crate::wire::Work;
use crate::{Answer, Command, Consistency, Failure, Operation};

/// An estimate of a group's time: the highest stamp in its log, advanced by this node's monotonic
/// clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GroupTime {
    /// The estimate when the monotonic clock was 0, in milliseconds; [`UNKNOWN`]: nothing is
    /// stamped.
    at_zero: i64,
}

impl GroupTime {
    /// The time of a log without stamps.
    pub(crate) const fn unknown() -> Self {
        Self { at_zero: UNKNOWN }
    }

    /// Notes a stamp that was appended to the log. Ignores 0.
    pub(crate) fn note(&mut self, stamp: WallMs, now: Mono) {
        if stamp > WallMs(0) {
            let at_zero = signed(stamp.0).saturating_sub(signed(millis(now)));
            self.at_zero = self.at_zero.max(at_zero);
        }
    }

    /// Advances by a millisecond, so that a new leader stamps above all stamps in its log.
    pub(crate) const fn step(&mut self) {
        if self.at_zero != UNKNOWN {
            self.at_zero = self.at_zero.saturating_add(1);
        }
    }

    /// The estimate at `now`; 0 if nothing is stamped.
    pub(crate) fn at(self, now: Mono) -> WallMs {
        match self.at_zero {
            UNKNOWN => WallMs(0),
            at_zero => {
                let time = at_zero.saturating_add(signed(millis(now)));
                WallMs(u64::try_from(time).unwrap_or(0))
            }
        }
    }
}

/// The highest stamp of the commands in `entries`; 0: there is none.
pub(crate) fn newest_stamp(entries: &[Entry]) -> WallMs {
    let stamps = entries.iter().map(|entry| match &entry.payload {
        Payload::Command(command) => Command::stamp_of(command),
        _ => WallMs(0),
    });
    stamps.max().unwrap_or_default()
}

fn millis(now: Mono) -> u64 {
    now.as_nanos() / 1_000_000
}

fn signed(millis: u64) -> i64 {
    i64::try_from(millis).unwrap_or(i64::MAX)
}

/// A sentinel that is lower than any real stamp.
const UNKNOWN: i64 = i64::MIN;

impl Node {
    /// Makes a read wait for a tick if `answer` has a value that should have expired. Returns
    /// whether it waits.
    pub(crate) fn awaits_tick(&mut self, id: PendingId, answer: &Answer) -> bool {
        let ends = match answer {
            Answer::Value { expires_at, .. } => *expires_at,
            Answer::Page(page) => page.items.iter().filter_map(|item| item.expires_at).min(),
            _ => None,
        };
        let Some(ends) = ends else {
            return false;
        };
        let group = self.requests.get(id).map(|pending| pending.group);
        if group.is_none_or(|group| ends > self.replicas.time_of(&self.cx, group)) {
            return false;
        }
        let Some(pending) = self.requests.get_mut(id) else {
            return false;
        };
        if pending.ticked || pending.work.consistency() == Some(Consistency::StaleOk) {
            return false;
        }
        pending.ticked = true;
        let (group, deadline) = (pending.group, pending.deadline);
        self.requests.set_stage(id, Stage::AwaitsTick);
        let waiting = self.ticks.entry(group).or_default();
        waiting.push(id);
        if waiting.len() == 1 {
            let work = Work::Write {
                command: Command::new(Operation::Tick, None).encode(),
                repeatable: true,
            };
            self.start_request(group, work, Client::Tick, deadline);
        }
        true
    }

    /// Retries the reads that waited for a tick, or fails them if the tick failed.
    pub(crate) fn finish_tick(&mut self, group: GroupId, result: Result<Answer, Failure>) {
        let waiting: Vec<PendingId> = self.ticks.remove(&group).unwrap_or_default();
        for id in waiting {
            let waits = self.requests.get(id).map(|pending| pending.stage);
            if waits != Some(Stage::AwaitsTick) {
                continue;
            }
            match &result {
                Ok(_) => self.retry(id),
                Err(failure) => self.finish(id, Err(failure.clone())),
            }
        }
    }
}

#[cfg(test)]
mod tests;
