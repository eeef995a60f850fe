//! The model of an edit. The workload stays below the size limits, and adds no fractions.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_node::command::Outcome;
use norikv_protocol::{
    Action, Condition, EditPlan, EditResult, EditStatus, EditStep, Expiry, Guard,
};
use norikv_types::WallMs;

use super::{Event, Model, Value, Writes};
use crate::cluster::workload::decimal;

/// Checks the `outcome` of an edit, and returns its writes. The error is the expected outcome.
pub(super) fn check(
    model: &Model,
    plan: &EditPlan,
    lead_ms: u64,
    outcome: &Outcome,
) -> Result<Writes, String> {
    let run = |collides| Run {
        model,
        lead_ms,
        collides,
        writes: BTreeMap::new(),
    };
    (run(true).check(plan, outcome)).or_else(|_| run(false).check(plan, outcome))
}

struct Run<'a> {
    model: &'a Model,
    lead_ms: u64,
    /// Whether the removal of another key fails `AbsentSince`. The contract allows both.
    collides: bool,
    writes: BTreeMap<Bytes, Option<Value>>,
}

/// The fields of an [`EditResult`], in their order.
type Fields = (EditStatus, bool, Option<Bytes>, u64, Option<WallMs>);

impl Run<'_> {
    fn check(mut self, plan: &EditPlan, outcome: &Outcome) -> Result<Writes, String> {
        if let Some(guard) = plan.guards.iter().find(|guard| !self.holds(guard)) {
            let actual = self.get(&guard.key).map(|value| value.version);
            let refusal = Outcome::PreconditionFailed { actual };
            return (*outcome == refusal)
                .then(Writes::new)
                .ok_or_else(|| format!("{refusal:?}"));
        }
        let mut expected: Vec<Fields> = Vec::new();
        for step in &plan.steps {
            let is_cut = step.chained
                && expected
                    .last()
                    .is_some_and(|(status, ..)| *status != EditStatus::Done);
            let runs = !is_cut && step.guards.iter().all(|guard| self.holds(guard));
            expected.push(self.step(step, runs));
        }
        let fields = |it: &EditResult| {
            (
                it.status,
                it.existed,
                it.value.clone(),
                it.len,
                it.expires_at,
            )
        };
        match outcome {
            Outcome::Edited { version, results }
                if *version == self.model.version
                    && results.iter().map(fields).eq(expected.iter().cloned()) =>
            {
                Ok(self.writes.into_iter().collect())
            }
            _ => Err(format!("{expected:?}")),
        }
    }

    fn step(&mut self, step: &EditStep, runs: bool) -> Fields {
        let before = self.get(&step.key);
        let status = if runs {
            self.act(&step.key, &step.action)
        } else {
            EditStatus::Skipped
        };
        let after = self.get(&step.key);
        let returned = match (&step.action, status) {
            (Action::Increment(_), EditStatus::Done) => after.clone(),
            _ => before.clone().filter(|_| step.reads),
        };
        let (len, expires_at) =
            after.map_or((0, None), |it| (it.bytes.len() as u64, it.expires_at));
        (
            status,
            before.is_some(),
            returned.map(|it| it.bytes),
            len,
            expires_at,
        )
    }

    fn act(&mut self, key: &Bytes, action: &Action) -> EditStatus {
        let before = self.get(key);
        let exists = before.is_some();
        let (mut bytes, mut expires_at) = before
            .map(|it| (it.bytes.to_vec(), it.expires_at))
            .unwrap_or_default();
        let mut target = key;
        match action {
            Action::Delete | Action::SetExpiry(_) | Action::Rename(_) if !exists => {
                return EditStatus::Skipped;
            }
            Action::Keep => return EditStatus::Done,
            Action::Rename(to) if to == key => return EditStatus::Done,
            Action::Rename(to) => {
                self.writes.insert(key.clone(), None);
                target = to;
            }
            Action::Delete => expires_at = Some(self.model.now),
            Action::SetExpiry(expiry) => expires_at = self.time_of(*expiry),
            Action::Put { value, expiry } => {
                bytes = value.to_vec();
                expires_at = expiry.map_or(expires_at, |expiry| self.time_of(expiry));
            }
            Action::Append(tail) => bytes.extend_from_slice(tail),
            Action::Overwrite {
                offset,
                bytes: part,
            } => {
                for (at, byte) in (usize::try_from(*offset).unwrap_or(0)..).zip(part.iter()) {
                    bytes.resize(bytes.len().max(at + 1), 0);
                    bytes[at] = *byte;
                }
            }
            Action::Increment(by) => {
                let number = if exists { decimal(&bytes) } else { Some(0) };
                match number.map(|number| number.checked_add(*by)) {
                    None => return EditStatus::NotANumber,
                    Some(None) => return EditStatus::Overflow,
                    Some(Some(sum)) => bytes = sum.to_string().into(),
                }
            }
            other => unreachable!("no task sends {other:?}"),
        }
        let value = Value {
            bytes: bytes.into(),
            version: self.model.version,
            expires_at,
        };
        let has_ended = expires_at.is_some_and(|at| at <= self.model.now);
        self.writes
            .insert(target.clone(), (!has_ended).then_some(value));
        EditStatus::Done
    }

    fn holds(&self, guard: &Guard) -> bool {
        let Some(value) = self.get(&guard.key) else {
            let Condition::AbsentSince(index) = guard.condition else {
                return guard.condition == Condition::Absent;
            };
            let mut events = self.model.history.events_after(index).iter();
            return !events.any(|(_, key, event)| match event {
                Event::Put(_) => *key == guard.key,
                Event::Delete | Event::Expiry => self.collides,
            });
        };
        let is_before = |one: Option<WallMs>, other: Option<WallMs>| {
            one.is_some_and(|one| other.is_none_or(|other| one < other))
        };
        match guard.condition {
            Condition::Exists => true,
            Condition::Absent | Condition::AbsentSince(_) => false,
            Condition::Version(version) => value.version == version,
            Condition::Permanent => value.expires_at.is_none(),
            Condition::ExpiresBefore(expiry) => is_before(value.expires_at, self.time_of(expiry)),
            Condition::ExpiresAfter(expiry) => is_before(self.time_of(expiry), value.expires_at),
            other => unreachable!("no task sends {other:?}"),
        }
    }

    fn get(&self, key: &Bytes) -> Option<Value> {
        let written = self.writes.get(key).cloned();
        written.unwrap_or_else(|| self.model.live(key).cloned())
    }

    fn time_of(&self, expiry: Expiry) -> Option<WallMs> {
        match expiry {
            Expiry::AfterMs(ms) => Some(self.model.after(ms)),
            Expiry::At(at) => Some(WallMs(at.0 + self.lead_ms)),
            _ => None,
        }
    }
}
