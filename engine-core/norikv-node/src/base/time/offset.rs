//! Translates the times of a group whose replicated time is ahead of the time of day.
//!
//! Wrong clocks can move a group's time ahead, and it never goes back. **Invariant: clients send and
//! see times of day all the same.** The replica that timestamps a write or reads a value translates.

use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Change, Failure, Response, StepAnswer, WatchEvent};
use norikv_types::{Applied, ErrorKind, Mono, WallMs};

use super::majority::Clocks;
use super::{GroupTime, signed};
use crate::command::Command;
use crate::response::WorkResult;

/// How far a group's time is ahead, in milliseconds. It is whole seconds, so that the estimates of
/// different replicas agree.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Offset(u64);

impl Offset {
    /// A group counts as ahead only if it is ahead of a majority of clocks. Fewer may be behind.
    pub(crate) fn of(time: GroupTime, clocks: &Clocks, now: Mono) -> Self {
        let bound = clocks.upper_bound(now);
        let ahead_ms = bound.map_or(0, |bound| time.at(now).0.saturating_sub(bound.0));
        if ahead_ms < AHEAD_MS_MIN {
            return Self(0);
        }
        Self((ahead_ms + 500) / 1_000 * 1_000)
    }

    /// How far the group's time is still ahead of the majority's after its offset is removed. Rounding
    /// can make this negative.
    pub(crate) fn remainder_ms(time: GroupTime, clocks: &Clocks, now: Mono) -> i64 {
        let ahead_ms = time.at(now).0.saturating_sub(clocks.agreed(now).0);
        signed(ahead_ms) - signed(Self::of(time, clocks, now).0)
    }

    pub(crate) const fn from_ms(ms: u64) -> Self {
        Self(ms)
    }

    pub(crate) const fn ms(self) -> u64 {
        self.0
    }

    pub(crate) const fn duration(self) -> Duration {
        Duration::from_millis(self.0)
    }

    /// Moves the expiry time of an untimestamped command into the group's time.
    pub(crate) fn add_to(self, command: Bytes) -> Bytes {
        match Command::end(&command) {
            _ if self.0 == 0 => command,
            Some(end) => Command::with_end(command, WallMs(end.0.saturating_add(self.0))),
            None => Command::with_lead(&command, self.0).unwrap_or(command),
        }
    }

    /// Corrects the rejection of a write with an expiry time. An earlier attempt may have got another
    /// offset, and then looks like another request.
    pub(crate) fn qualify_mismatch(self, command: &[u8], failure: &mut Failure) {
        let is_translated = self.0 > 0 && Command::end(command).is_some();
        if is_translated && failure.kind == ErrorKind::IdempotencyMismatch {
            failure.applied = Applied::Unknown;
            failure.message += ", or with this one before the clocks were set back";
        }
    }

    /// Turns the group's times in a response into times of day.
    pub(crate) fn remove_from(self, response: &mut WorkResult) {
        match response {
            _ if self.0 == 0 => {}
            WorkResult::Client(reply) => self.remove_from_response(reply),
            WorkResult::Position(position) => {
                position.time.0 = position.time.0.saturating_sub(self.0);
            }
            // A prepare's reading stays in its group's time, and carries the offset.
            WorkResult::Prepared(_)
            | WorkResult::Conflict
            | WorkResult::Committed { .. }
            | WorkResult::Unlocked { .. }
            | WorkResult::Findings(_)
            | WorkResult::Inspected(_)
            | WorkResult::Report(_)
            | WorkResult::Taken(_)
            | WorkResult::Unfinished(_)
            | WorkResult::Confirmed
            | WorkResult::NotServedHere => {}
        }
    }

    fn remove_from_response(self, response: &mut Response) {
        match response {
            Response::Edited { results, .. } => {
                for result in results {
                    self.remove(&mut result.expires_at);
                }
            }
            Response::Executed(executed) => {
                for result in &mut executed.results {
                    self.remove(&mut result.expires_at);
                }
            }
            Response::Value { expires_at, .. } | Response::RangeCounted { expires_at, .. } => {
                self.remove(expires_at);
            }
            Response::Page(page) => {
                for item in &mut page.items {
                    self.remove(&mut item.expires_at);
                }
            }
            Response::Transacted { answers, .. } => {
                for response in answers {
                    if let StepAnswer::Value { expires_at, .. } = response {
                        self.remove(expires_at);
                    }
                }
            }
            Response::Written { .. }
            | Response::Absent
            | Response::Counted { .. }
            | Response::RangeDeleted { .. }
            | Response::Watched(_)
            | Response::Compacted { .. }
            | Response::Replicas(_)
            | Response::Map(_)
            | Response::Growth { .. }
            | Response::Timers { .. }
            | Response::Cut(_)
            | Response::Internal(_)
            | Response::Leaders(_)
            | Response::Corruption(_)
            | Response::Salvaged(_)
            | Response::Turn { .. }
            | Response::Compared(_)
            | Response::Rebuilding { .. }
            | Response::SnapshotPage(_)
            | Response::Namespace(_)
            | Response::Branches(_) => {}
        }
    }

    pub(crate) fn remove_from_event(self, event: &mut WatchEvent) {
        if let Change::Put { expires_at, .. } = &mut event.change {
            self.remove(expires_at);
        }
    }

    fn remove(self, expires_at: &mut Option<WallMs>) {
        *expires_at = expires_at.map(|at| WallMs(at.0.saturating_sub(self.0)));
    }
}

/// A smaller lead comes from the tolerance of clocks, and from their drift.
const AHEAD_MS_MIN: u64 = 2_000;
