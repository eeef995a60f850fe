//! Evaluates an edit outside the state machine: reads its keys, and stores the outcome.
//!
//! This serves reads of one key, clusters below version 3, and transactions that exceed the limits
//! of an edit.
//!
//! **Invariant: the outcome is stored only if every key still has the version that was read.**
//! Otherwise the edit starts again, so it can starve on a busy key.

use core::convert::Infallible;
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::future::try_join_all;
use norikv_frontend::Service;
use norikv_protocol::{
    Action, Answer, Call, Change, Check, Compare, Condition, Delete, Edit, EditPlan, EditResult,
    EditState, EditStep, Evaluation, Expect, Expiry, Failure, Guard, Item, Put, Step, Transact,
    Transaction,
};
use norikv_types::{ErrorKind, LogIndex, Version, WallMs};
use tokio::time::Instant;

use crate::calls::{self, COMMAND_TIMEOUT, REPLY_BYTES_MAX, STEPS_MAX, VALUE_BYTES_MAX, left};

/// The keys as they were read, and the changes of the steps so far.
struct View {
    read: BTreeMap<Bytes, Option<Item>>,
    changes: BTreeMap<Bytes, Change>,
    now: WallMs,
}

/// Whether one get decides `plan`.
pub(crate) fn is_single_read(plan: &EditPlan) -> bool {
    let mut keys = plan.keys();
    let first = keys.next();
    !plan.writes() && keys.all(|key| Some(key) == first) && !plan.guards.iter().any(needs_history)
}

/// Executes `plan` atomically, with the results and failures of [`Call::Edit`].
pub(crate) async fn run<S: Service>(node: &S, plan: &EditPlan) -> Result<Vec<EditResult>, Failure> {
    let deadline = Instant::now() + COMMAND_TIMEOUT;
    while Instant::now() < deadline {
        let mut view = View::read(node, plan, deadline).await?;
        let results = view.apply(plan)?;
        if plan.guards.iter().any(needs_history) {
            // A refusal does not name its guard, so any conflict counts as one on a watched key.
            match calls::edit(node, &view.to_edit(plan)).await {
                Err(failure) if failure.needs_upgrade => {}
                stored => return stored.map(|_puts| results),
            }
        }
        // One read is consistent by itself. Several need validation, even without a write.
        if view.changes.is_empty() && view.read.len() < 2 {
            return Ok(results);
        }
        let call = view.to_write(plan).unwrap_or_else(|| view.to_transaction());
        match node.call(call, left(deadline)).await {
            Ok(Answer::Transacted {
                succeeded: false, ..
            }) => {}
            Err(failure) if failure.kind == ErrorKind::PreconditionFailed => {}
            stored => return stored.map(|_answer| results),
        }
    }
    let why = format!("other clients kept changing the keys for {COMMAND_TIMEOUT:?}");
    Err(Failure::refused(ErrorKind::TimedOut, why))
}

impl View {
    async fn read<S: Service>(
        node: &S,
        plan: &EditPlan,
        deadline: Instant,
    ) -> Result<Self, Failure> {
        let mut keys = BTreeSet::from_iter(plan.all_guards().map(|guard| &guard.key));
        for step in &plan.steps {
            if step.reads
                || !matches!(
                    step.action,
                    Action::Put {
                        expiry: Some(_),
                        ..
                    }
                )
            {
                keys.insert(&step.key);
            }
        }
        let count = keys.len();
        if count > STEPS_MAX {
            let why =
                format!("a transaction that reads {count} keys is over the limit of {STEPS_MAX}");
            return Err(Failure::refused(ErrorKind::TooLarge, why));
        }
        let items =
            try_join_all(keys.iter().map(|key| calls::get(node, key, left(deadline)))).await?;
        Ok(Self {
            read: keys.into_iter().cloned().zip(items).collect(),
            changes: BTreeMap::new(),
            now: node.cluster_time(),
        })
    }

    /// Evaluates one chain of steps at a time, so that the limits of an edit apply to each.
    fn apply(&mut self, plan: &EditPlan) -> Result<Vec<EditResult>, Failure> {
        let mut part = EditPlan::default();
        part.guards.clone_from(&plan.guards);
        self.evaluate(&part)?;
        part.guards.clear();
        let (mut all, mut returned) = (Vec::new(), 0);
        for chain in plan.steps.chunk_by(|_, next| next.chained) {
            part.steps = chain.to_vec();
            let results = self.evaluate(&part)?;
            let values = results.iter().filter_map(|result| result.value.as_ref());
            returned += values.map(Bytes::len).sum::<usize>();
            if returned > REPLY_BYTES_MAX {
                return Err(calls::too_long());
            }
            all.extend(results);
        }
        Ok(all)
    }

    fn evaluate(&mut self, part: &EditPlan) -> Result<Vec<EditResult>, Failure> {
        let Ok(evaluation) = part.evaluate(self);
        let bytes = match evaluation {
            Evaluation::Done { results, changes } => {
                self.changes.extend(changes);
                let sizes = self.changes.values().map(|change| match change {
                    Change::Put { value, .. } => value.len(),
                    Change::Delete => 0,
                });
                // This only bounds memory. The node's lower limit applies to the final values.
                match sizes.sum() {
                    ..=REPLY_BYTES_MAX => return Ok(results),
                    bytes => bytes as u64,
                }
            }
            Evaluation::TooLarge { bytes } => bytes,
            Evaluation::Refused { .. } => {
                let why = "a watched key has changed";
                return Err(Failure::refused(ErrorKind::PreconditionFailed, why));
            }
            _ => return Err(calls::unexpected_answer()),
        };
        let why = format!("values of {bytes} bytes are over the limit of a transaction");
        Err(Failure::refused(ErrorKind::TooLarge, why))
    }

    fn versions(&self) -> impl Iterator<Item = (Bytes, Option<Version>)> {
        let read = self.read.iter();
        read.map(|(key, item)| (key.clone(), item.as_ref().map(|item| item.version)))
    }

    /// The outcome as an edit, which alone can check that a key has stayed absent.
    fn to_edit(&self, plan: &EditPlan) -> EditPlan {
        let steps = self.changes.iter().map(|(key, change)| {
            let action = match change {
                Change::Put { value, expires_at } => Action::Put {
                    value: value.clone(),
                    expiry: Some(expires_at.map_or(Expiry::Never, Expiry::At)),
                },
                Change::Delete => Action::Delete,
            };
            EditStep::new(key.clone(), action)
        });
        let mut edit = Edit::new(steps.collect());
        edit.plan.guards.clone_from(&plan.guards);
        for (key, version) in self.versions() {
            edit = edit.with_guard(key, version.map_or(Condition::Absent, Condition::Version));
        }
        edit.plan
    }

    /// The outcome as a put or a delete, if `plan` is one step on one key. Unlike a transaction, a
    /// put keeps an expiry time exact.
    fn to_write(&self, plan: &EditPlan) -> Option<Call> {
        let [step] = &plan.steps[..] else { return None };
        if plan.keys().any(|key| *key != step.key) {
            return None;
        }
        let (key, version) = self.versions().next()?;
        let expect = version.map_or(Expect::Absent, Expect::Version);
        let Change::Put { value, expires_at } = self.changes.get(&key)? else {
            return Some(Call::Delete(Delete::new(key).with_expect(expect)));
        };
        let expiry = match step.action {
            // A time to live counts by the group's time, not by this node's.
            Action::SetExpiry(expiry)
            | Action::Put {
                expiry: Some(expiry),
                ..
            } => expiry,
            _ => expires_at.map_or(Expiry::Never, Expiry::At),
        };
        let put = Put::new(key, value.clone()).with_expect(expect);
        Some(Call::Put(put.with_expiry(expiry)))
    }

    fn to_transaction(&self) -> Call {
        let compares = self.versions().map(|(key, version)| Compare {
            key,
            check: version.map_or(Check::Absent, Check::Version),
        });
        let then = self.changes.iter().map(|(key, change)| match change {
            Change::Put { value, expires_at } => Step::Put {
                key: key.clone(),
                value: value.clone(),
                ttl_ms: expires_at.map(|at| at.0.saturating_sub(self.now.0)),
            },
            Change::Delete => Step::Delete { key: key.clone() },
        });
        Call::Transact(Transact::new(Transaction {
            compares: compares.collect(),
            then: then.collect(),
            otherwise: Vec::new(),
        }))
    }
}

impl EditState for View {
    type Error = Infallible;

    fn get(&self, key: &Bytes) -> Result<Option<Item>, Infallible> {
        Ok(match self.changes.get(key).cloned() {
            Some(Change::Put { value, expires_at }) => Some(Item {
                key: key.clone(),
                value,
                // Versions are compared only before the first change.
                version: Version::default(),
                expires_at,
            }),
            Some(Change::Delete) => None,
            None => self.read.get(key).cloned().flatten(),
        })
    }

    /// The node checks this when it stores the outcome.
    fn existed_after(&self, _key: &Bytes, _index: LogIndex) -> Result<bool, Infallible> {
        Ok(false)
    }

    fn now(&self) -> WallMs {
        self.now
    }

    fn value_bytes_max(&self) -> u32 {
        VALUE_BYTES_MAX
    }
}

const fn needs_history(guard: &Guard) -> bool {
    matches!(guard.condition, Condition::AbsentSince(_))
}
