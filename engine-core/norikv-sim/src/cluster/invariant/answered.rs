//! A task's responses agree with the model. A write gets the outcome of an entry that holds its
//! request, and a rejected write has had no effect. A read shows a state of the log that includes
//! every write that was acknowledged before, unless it allows stale data.

use alloc::collections::BTreeMap;
use alloc::format;
use core::fmt::Debug;

use norikv_node::command::Outcome;
use norikv_node::config::CLUSTER_VERSION_MAX;
use norikv_placement::{shard_of, shard_of_prefix};
use norikv_protocol::{
    Branch, Branches, Call, Consistency, Count, DeleteRange, EditResult, Failure, Response,
    StepAnswer, StepResult, Walked,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, WallMs};

use super::model::{Request, is_shown_as, walk};
use super::serial::name_of;
use super::{Invariants, once};
use crate::cluster::Violation;

/// The newest acknowledged index of each group that has one.
pub(crate) type Floor = BTreeMap<GroupId, LogIndex>;

impl Invariants {
    pub(crate) fn floor(&self) -> Floor {
        self.floor.clone()
    }

    /// The group of a step of a walk, or the lowest group of a call's keys.
    pub(crate) fn group_of(&self, call: &Call) -> Option<GroupId> {
        Some(self.group_of_shard(match call {
            Call::Count(Count { walk, .. }) | Call::DeleteRange(DeleteRange { walk, .. }) => {
                walk.start.shard
            }
            Call::Branches(group) | Call::StartBranch(group) => return Some(*group),
            _ => call.keys().map(shard_of).min()?,
        }))
    }

    /// Checks the `response` to a `call` that was sent when `floor` had been acknowledged.
    pub(crate) fn answered(
        &self,
        call: &Call,
        floor: &Floor,
        response: &Response,
    ) -> Result<(), Violation> {
        let is_right = match (call, response) {
            (Call::Watch(watch), Response::Watched(page)) => return self.watched(watch, page),
            (Call::Scan(scan), Response::Page(page)) => {
                self.scanned(scan, page)?;
                let read: Floor = page.cursor.iter().copied().collect();
                // All keys under a whole hash tag are in one group. A write to another cannot change the page.
                let only = shard_of_prefix(&scan.prefix).map(|shard| self.group_of_shard(shard));
                scan.consistency == Consistency::StaleOk
                    || floor
                        .iter()
                        .filter(|(group, _)| only.is_none_or(|only| only == **group))
                        .all(|(group, index)| read.get(group) >= Some(index))
            }
            (Call::Count(count), Response::RangeCounted { walked, expires_at }) => {
                self.is_count(count, floor, walked, *expires_at)
            }
            (Call::Get(get), _) => {
                let group = self.group_of_shard(shard_of(&get.key));
                let first = floor.get(&group).copied().unwrap_or_default();
                get.consistency == Consistency::StaleOk
                    || self.is_value((group, first), get, response)
            }
            (Call::Cut(cut), Response::Cut(positions)) => self.is_cut(cut, floor, positions),
            (Call::Branches(group) | Call::StartBranch(group), Response::Branches(branches)) => {
                self.are_branches(*group, floor, branches)
            }
            // The queue is advisory, so only a waiter that leaves has a certain response.
            (Call::Turn(turn), Response::Turn { granted }) => !(turn.is_leaving() && *granted),
            (Call::SnapshotLease(_), Response::Absent) => true,
            // The model takes these from the log.
            (Call::Put(_) | Call::Delete(_), Response::Written { .. }) => true,
            _ => self
                .outcomes(call)
                .any(|outcome| is_response(outcome, response)),
        };
        verdict(is_right, call, response)
    }

    /// The group in which a wrong `response` went wrong, if it is one group.
    pub(crate) fn group_of_response(
        &self,
        call: &Call,
        floor: &Floor,
        response: &Response,
    ) -> Option<GroupId> {
        match (call, response) {
            (Call::Scan(_), Response::Page(page)) => {
                let is_stale = |(group, read): &&(GroupId, LogIndex)| floor.get(group) > Some(read);
                page.cursor.iter().find(is_stale).map(|(group, _)| *group)
            }
            (Call::Scan(_) | Call::SnapshotScan(_) | Call::Watch(_) | Call::Cut(_), _) => None,
            _ => self.group_of(call),
        }
    }

    /// Checks the `failure` of a `call`. With `maybe_applied`, an earlier attempt may have run.
    pub(crate) fn failed(
        &self,
        call: &Call,
        maybe_applied: bool,
        failure: &Failure,
    ) -> Result<(), Violation> {
        let rejection = Outcome::PreconditionFailed {
            actual: failure.actual,
        };
        let is_founded = match failure.kind {
            ErrorKind::PreconditionFailed => self.outcomes(call).any(|outcome| *outcome == rejection),
            ErrorKind::NotANumber | ErrorKind::Overflow => self.outcomes(call).any(|outcome| {
                matches!(outcome, Outcome::Rejected(own) if Failure::from(*own).message == failure.message)
            }),
            _ => true,
        };
        let has_run = self
            .outcomes(call)
            .any(|outcome| once::version_of(outcome).is_some());
        let denies_effect = has_run && !maybe_applied && failure.applied == Applied::No;
        verdict(is_founded && !denies_effect, call, failure)
    }

    /// The outcomes of the entries that hold `call`.
    fn outcomes(&self, call: &Call) -> impl Iterator<Item = &Outcome> {
        let state = self
            .group_of(call)
            .and_then(|group| self.groups.get(&group));
        let key = name_of(call);
        let executed = state
            .map(|state| state.model.executed(key))
            .unwrap_or_default();
        executed
            .filter_map(move |(operation, outcome)| is_request(operation, call).then_some(outcome))
    }

    /// An ended branch stops exactly where its term does, and the current one has every acknowledged write.
    fn are_branches(&self, group: GroupId, floor: &Floor, branches: &Branches) -> bool {
        let term_at = |index| self.groups.get(&group)?.applied.term_at(index);
        let is_in_term = |branch: &Branch| term_at(branch.end) == Some(branch.term);
        let has_ended = |branch: &Branch| term_at(branch.end.next()) > Some(branch.term);
        let is_fresh = |branch: &Branch| floor.get(&group) <= Some(&branch.end);
        (branches.ended.iter()).all(|branch| is_in_term(branch) && has_ended(branch))
            && (branches.current.iter()).all(|branch| is_in_term(branch) && is_fresh(branch))
    }

    /// A count does not say where it read, so any index from the floor on may explain it.
    fn is_count(
        &self,
        count: &Count,
        floor: &Floor,
        walked: &Walked,
        expires_at: Option<WallMs>,
    ) -> bool {
        let group = self.group_of_shard(count.walk.start.shard);
        let Some(history) = self.groups.get(&group).map(|state| &state.model.history) else {
            return walked.keys == 0;
        };
        let first = floor
            .get(&group)
            .filter(|_| count.consistency != Consistency::StaleOk);
        (first.map_or(0, |index| index.0)..=history.last_index().0)
            .rev()
            .any(|at| {
                let (keys, next) =
                    walk::step(history, LogIndex(at), &count.walk, self.shard_count());
                let earliest = keys
                    .iter()
                    .filter_map(|(_, stored)| stored.expires_at)
                    .min();
                *walked == Walked::new(keys.len() as u64, next) && is_shown_as(earliest, expires_at)
            })
    }
}

/// Checks a rejection that asks for an upgrade, from a node that knows this cluster `version`.
pub(crate) fn check_upgrade(failure: &Failure, version: u16) -> Result<(), Violation> {
    let needs = |needed| failure.message.contains(&format!("version {needed}"));
    if (version + 1..=CLUSTER_VERSION_MAX).any(needs) {
        return Ok(());
    }
    Err(Violation::UnexpectedFailure {
        kind: failure.kind,
        message: failure.message.clone(),
    })
}

fn is_request(request: &Request, call: &Call) -> bool {
    match (request, call) {
        (Request::Txn(txn), Call::Execute(own)) => *txn == own.txn,
        // A retry may have a later `up_to`.
        (Request::Deletion(walk, up_to), Call::DeleteRange(step)) => {
            *walk == step.walk && *up_to <= step.up_to
        }
        _ => false,
    }
}

fn is_response(outcome: &Outcome, response: &Response) -> bool {
    let is_result = |(own, shown): (&EditResult, &EditResult)| {
        let mut translated = own.clone();
        translated.expires_at = shown.expires_at;
        translated == *shown && is_shown_as(own.expires_at, shown.expires_at)
    };
    match (outcome, response) {
        (Outcome::Edited { results: own, .. }, Response::Edited { version, results }) => {
            once::version_of(outcome) == Some(*version)
                && own.len() == results.len()
                && own.iter().zip(results).all(is_result)
        }
        (
            Outcome::Transacted { answers: own, .. },
            Response::Transacted {
                version, answers, ..
            },
        ) => {
            let result = |answer: &StepAnswer| EditResult::from(StepResult::from(answer.clone()));
            once::version_of(outcome) == Some(*version)
                && own.len() == answers.len()
                && (own.iter().zip(answers))
                    .all(|(own, shown)| is_result((&result(own), &result(shown))))
        }
        (Outcome::Executed(own), Response::Executed(shown)) => {
            let is_step = |(own, shown): (&StepResult, &StepResult)| {
                own.version == shown.version
                    && is_result((&own.clone().into(), &shown.clone().into()))
            };
            (own.version, own.succeeded, own.results.len())
                == (shown.version, shown.succeeded, shown.results.len())
                && own.results.iter().zip(&shown.results).all(is_step)
        }
        (Outcome::RangeDeleted { walked: own, .. }, Response::RangeDeleted { version, walked }) => {
            once::version_of(outcome) == Some(*version) && own == walked
        }
        _ => false,
    }
}

fn verdict(is_right: bool, call: &Call, response: &dyn Debug) -> Result<(), Violation> {
    if is_right {
        return Ok(());
    }
    Err(Violation::AnsweredWrong {
        call: format!("{call:?}"),
        answer: format!("{response:?}"),
    })
}
