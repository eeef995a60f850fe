//! A transaction across groups takes effect at one point: when its `Commit` is first applied.
//!
//! - It holds a lock on each of its keys then, and nobody has written a locked key, read one that it
//!   writes, or seen one expire.
//! - Its outcome and its writes are those that the model computes from the client's request.
//! - Each group stores exactly its part, once, and the home keeps the decision until then.
//! - An `Abort` returns the commit record if there is one. Otherwise the attempt can never commit.
//! - A read that begins later shows the parts that it covers, and a cut has all of them or none.
//! - All pages of a snapshot show the state at one such point.
//!
//! This needs no search, so it covers runs of any length.

mod reads;
mod snapshots;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_node::command::{self, AttemptId, Command, Commit, Operation, Outcome};
use norikv_protocol::{Call, Change, Txn};
use norikv_types::{GroupId, LogIndex, Version, WallMs};

pub(crate) use self::snapshots::Snapshot;
use super::model::{Event, Model, Scene, Site, check_txn};
use super::once;
use crate::cluster::TransactionState;

/// The locks and the transactions of all groups.
#[derive(Debug, Default)]
pub(crate) struct Serial {
    /// Counts the entries of all groups, in the order in which they were first applied.
    pub(crate) step: u64,
    locks: Vec<Lock>,
    decisions: Vec<AttemptId>,
    committed: Vec<Committed>,
    requests: Vec<Request>,
    /// The names of the requests that have committed.
    names: BTreeSet<Bytes>,
}

#[derive(Debug)]
struct Lock {
    group: GroupId,
    index: LogIndex,
    attempt: AttemptId,
    /// Each key as the model had it, and whether the transaction may write it.
    keys: Vec<(Bytes, Site, bool)>,
}

#[derive(Debug)]
struct Committed {
    attempt: AttemptId,
    step: u64,
    parts: Vec<Part>,
}

#[derive(Debug)]
struct Part {
    group: GroupId,
    lock: LogIndex,
    writes: command::Writes,
    /// The entry that stored it.
    stored_at: Option<LogIndex>,
}

/// A task's transaction.
#[derive(Debug)]
struct Request {
    name: Bytes,
    txn: Txn,
    /// Its client has heard that it was not applied.
    is_denied: bool,
}

/// The idempotency key of a call. A transaction without one compares a key that only it names.
pub(crate) fn name_of(call: &Call) -> Option<&Bytes> {
    let key = call.idempotency()?.key.as_ref();
    match call {
        Call::Execute(own) => key.or_else(|| own.txn.keys().find(|key| key.starts_with(MARKER))),
        _ => key,
    }
}

impl Serial {
    /// Notes that a task sends `call`, or has heard that none of its attempts was applied.
    pub(crate) fn note_request(&mut self, call: &Call, is_denied: bool) {
        if let (Call::Execute(own), Some(name)) = (call, name_of(call))
            && own.across_groups
        {
            self.requests.retain(|request| request.name != *name);
            self.requests.push(Request {
                name: name.clone(),
                txn: own.txn.clone(),
                is_denied,
            });
        }
    }

    /// A lock or a decision that is left.
    pub(crate) fn unresolved(&self) -> Option<String> {
        let attempt =
            (self.locks.first().map(|lock| &lock.attempt)).or_else(|| self.decisions.first())?;
        Some(format!(
            "a lock or the commit record of {attempt:?} was left behind"
        ))
    }

    /// The states in which some transaction is now.
    pub(crate) fn states(&self) -> impl Iterator<Item = TransactionState> {
        let is_decided = |attempt| {
            self.committed
                .iter()
                .rev()
                .any(|own| own.attempt == attempt)
        };
        let is_locked = self.locks.iter().any(|lock| !is_decided(lock.attempt));
        let is_committed = self.unstored().next().is_some();
        let is_half_finished = self.committed.iter().any(|own| {
            let mut others = own
                .parts
                .iter()
                .filter(|part| part.group != own.attempt.coordinator_group);
            others.clone().any(|part| part.stored_at.is_some())
                && others.any(|part| part.stored_at.is_none())
        });
        [
            (TransactionState::Locked, is_locked),
            (TransactionState::Committed, is_committed),
            (TransactionState::HalfFinished, is_half_finished),
        ]
        .into_iter()
        .filter_map(|(state, holds)| holds.then_some(state))
    }

    /// Checks an entry of `group` that `model` has just applied. The error says what is wrong.
    pub(super) fn check(
        &mut self,
        (group, at): (GroupId, Version),
        command: &Command,
        outcome: &Outcome,
        model: &mut Model,
    ) -> Result<(), String> {
        match (&command.operation, outcome) {
            (Operation::Lock(lock), Outcome::Locked(reading)) => {
                let mut keys = Vec::new();
                for access in &lock.keys {
                    self.check_access(&access.key, access.writes, model.now)?;
                    let site = model.site(&access.key, lock.lead_ms);
                    keys.push((access.key.clone(), site, access.writes));
                }
                self.locks.push(Lock {
                    group,
                    index: at.index,
                    attempt: reading.attempt,
                    keys,
                });
            }
            (Operation::Commit(commit), Outcome::Committed { .. }) => {
                self.commit(at, command, commit, model)?;
            }
            (operation, Outcome::Unlocked { lock, decision }) => {
                if let Operation::Abort(attempt) = operation {
                    self.check_abort(*attempt, *lock, decision)?;
                }
                self.unlock((group, at), operation, *lock)?;
            }
            (Operation::Forget(indexes), _) => {
                let is_named = |own: &AttemptId| {
                    own.coordinator_group == group && indexes.contains(&own.at.index)
                };
                if self.unstored().any(|own| is_named(&own.attempt)) {
                    return Err(
                        "it deletes a commit record before every participant has stored its writes"
                            .into(),
                    );
                }
                self.decisions.retain(|own| !is_named(own));
            }
            (Operation::Expire { .. }, _) => {}
            (operation, _) if once::version_of(outcome) == Some(at) => {
                for key in operation.keys() {
                    self.check_access(key, false, model.now)?;
                }
            }
            _ => {}
        }
        for (_, key, event) in model.history.events_after(at.index.prev()) {
            self.check_access(key, *event != Event::Expiry, model.now)?;
        }
        Ok(())
    }

    /// Whether a lock keeps `key` from being read at the time `now` of its group.
    pub(super) fn is_locked(&self, key: &Bytes, now: WallMs) -> bool {
        self.check_access(key, false, now).is_err()
    }

    fn check_access(&self, key: &Bytes, writes: bool, now: WallMs) -> Result<(), String> {
        let blocks = |(own, site, is_written): &(Bytes, Site, bool)| {
            let expires_at = site.value.as_ref().and_then(|value| value.expires_at);
            own == key && (writes || *is_written || expires_at.is_some_and(|at| at <= now))
        };
        match self.locks.iter().find(|lock| lock.keys.iter().any(blocks)) {
            Some(lock) => Err(format!(
                "it uses {key:?}, which entry {} has locked",
                lock.index
            )),
            None => Ok(()),
        }
    }

    fn commit(
        &mut self,
        at: Version,
        command: &Command,
        commit: &Commit,
        model: &mut Model,
    ) -> Result<(), String> {
        let attempt = commit.attempt;
        let own = Part {
            group: attempt.coordinator_group,
            lock: attempt.at.index,
            writes: commit.writes.clone(),
            stored_at: Some(at.index),
        };
        let mut parts = alloc::vec![own];
        parts.extend(commit.decision.iter().map(|part| Part {
            group: part.group,
            lock: part.lock,
            writes: part.writes.clone(),
            stored_at: None,
        }));
        if let Some(part) = parts
            .iter()
            .find(|part| self.place_of(part.group, part.lock).is_none())
        {
            return Err(format!("it commits without its lock in {}", part.group));
        }
        let locks = self.locks.iter().filter(|lock| lock.attempt == attempt);
        let locked = Vec::from_iter(locks.flat_map(|lock| &lock.keys));
        let marker = locked
            .iter()
            .map(|(key, ..)| key)
            .find(|key| key.starts_with(MARKER));
        let name = command.idempotency.as_ref().or(marker);
        if name.is_some_and(|name| !self.names.insert(name.clone())) {
            return Err("it commits a request for the second time".into());
        }
        if let Some(request) = self.requests.iter().find(|own| Some(&own.name) == name) {
            let coordinator_group = self.place_of(attempt.coordinator_group, attempt.at.index);
            let coordinator_group_key =
                coordinator_group.and_then(|place| self.locks[place].keys.first());
            let coordinator_lead_ms = coordinator_group_key.map_or(0, |(_, site, _)| site.lead_ms);
            request.check((&locked, coordinator_lead_ms), commit, &parts, model)?;
        }
        if parts.len() > 1 {
            self.decisions.push(attempt);
        }
        (self.locks).retain(|lock| {
            (lock.group, lock.index) != (attempt.coordinator_group, attempt.at.index)
        });
        self.committed.push(Committed {
            attempt,
            step: self.step,
            parts,
        });
        Ok(())
    }

    /// Participants act on the outcome of an `Abort`, so it must be true and final.
    fn check_abort(
        &self,
        attempt: AttemptId,
        released: Option<LogIndex>,
        commit_record: &[command::Part],
    ) -> Result<(), String> {
        if commit_record.is_empty() == self.decisions.contains(&attempt) {
            return Err("it misreports whether the attempt has a commit record".into());
        }
        let can_commit = self
            .locks
            .iter()
            .any(|lock| lock.attempt == attempt && lock.group == attempt.coordinator_group);
        if can_commit && released.is_none() {
            return Err("it reports an abort, but the attempt can still commit".into());
        }
        Ok(())
    }

    /// Checks an entry that has released `lock`, or none.
    fn unlock(
        &mut self,
        (group, at): (GroupId, Version),
        operation: &Operation,
        lock: Option<LogIndex>,
    ) -> Result<(), String> {
        let Some(lock) = lock else {
            return Ok(());
        };
        let place = self
            .place_of(group, lock)
            .ok_or("it releases a lock that is not held")?;
        self.locks.remove(place);
        let writes: &[_] = match operation {
            Operation::Finish { writes, .. } => writes,
            _ => &[],
        };
        let mut parts = self
            .committed
            .iter_mut()
            .rev()
            .flat_map(|own| &mut own.parts);
        let part = parts.find(|part| (part.group, part.lock) == (group, lock));
        if writes != part.as_ref().map_or(&[][..], |part| &part.writes) {
            return Err(
                "it stores writes that differ from the coordinator group's commit record".into(),
            );
        }
        if let Some(part) = part {
            part.stored_at = Some(at.index);
        }
        Ok(())
    }

    fn place_of(&self, group: GroupId, index: LogIndex) -> Option<usize> {
        (self.locks.iter()).position(|lock| (lock.group, lock.index) == (group, index))
    }

    /// The transactions of which a group has yet to store its part.
    fn unstored(&self) -> impl Iterator<Item = &Committed> {
        let is_unstored = |own: &&Committed| own.parts.iter().any(|part| part.stored_at.is_none());
        self.committed.iter().filter(is_unstored)
    }
}

impl Request {
    /// Checks its `commit` against the `locked` keys, and tells the home's `model` its outcome.
    fn check(
        &self,
        (locked, coordinator_lead_ms): (&[&(Bytes, Site, bool)], u64),
        commit: &Commit,
        parts: &[Part],
        model: &mut Model,
    ) -> Result<(), String> {
        if self.is_denied {
            return Err("it commits a request that was rejected".into());
        }
        let find = |key: &Bytes| locked.iter().find(|(own, ..)| own == key);
        if let Some(key) = self.txn.keys().find(|key| find(key).is_none()) {
            return Err(format!("it commits without a lock on {key:?}"));
        }
        let scene = Scene {
            site: &|key| {
                find(key)
                    .map(|(_, site, _)| site.clone())
                    .unwrap_or_default()
            },
            history: &model.history,
            lead_ms: coordinator_lead_ms,
            version: Version::default(),
            reports_replaced_values: true,
        };
        let expected = check_txn(scene, &self.txn, &commit.outcome).map_err(|expected| {
            format!(
                "its outcome is {:?}; the model has {expected}",
                commit.outcome
            )
        })?;
        let mut decided = parts.iter().flat_map(|part| &part.writes);
        let is_expected = |(key, change): &(Bytes, Change)| {
            let own = match change {
                Change::Put { value, expires_at } => Some((value, *expires_at)),
                Change::Delete => None,
            };
            expected.iter().any(|(other, value)| {
                other == key && value.as_ref().map(|value| (&value.bytes, value.expires_at)) == own
            })
        };
        if decided.clone().count() != expected.len() || !decided.all(is_expected) {
            return Err(format!(
                "its commit record has writes that differ from {expected:?}"
            ));
        }
        model.note_executed(self.name.clone(), self.txn.clone(), commit.outcome.clone());
        Ok(())
    }
}

/// The keys with this prefix are never written. Each names one transaction.
pub(crate) const MARKER: &[u8] = b"x/";
