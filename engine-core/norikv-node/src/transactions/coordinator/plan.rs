//! Splits a transaction by group, and evaluates it on what its locks have read.
//!
//! **Invariant: each key is judged by the time of its own group's lock.** Groups differ in their
//! times, and a key must not be absent for a transaction while a later get still finds it.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Action, EditState, Item, Refusal, Test, Txn};
use norikv_types::{GroupId, LogIndex, Version, WallMs};

use crate::PortError;
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::command::{
    Access, Command, Dialect, Operation, Outcome, Part, Reading, Seen, Writes, bytes_of,
};

/// A client's transaction, and the groups that it needs.
#[derive(Debug)]
pub(super) struct Plan {
    txn: Txn,
    dialect: Dialect,
    value_bytes_max: u32,
    /// The client's command without its operation: the idempotency key and its owner.
    pub(super) name: Command,
    pub(super) fingerprint: u64,
    /// Ascending by group, so the home is the first.
    pub(super) shares: Vec<Share>,
}

/// The keys of one group.
#[derive(Debug)]
pub(super) struct Share {
    pub(super) group: GroupId,
    /// Ascending.
    pub(super) keys: Vec<Access>,
    /// See [`Lock::stored_bytes`](crate::command::Lock::stored_bytes).
    pub(super) stored_bytes: u64,
    /// `None` until its lock is taken.
    pub(super) reading: Option<Reading>,
}

impl Plan {
    /// The plan of an encoded transaction or edit; `None` for other bytes.
    pub(super) fn new(cx: &Context, encoded: &[u8]) -> Option<Self> {
        let mut name = Command::decode(encoded).ok()?;
        let (txn, dialect) = match core::mem::replace(&mut name.operation, Operation::Tick) {
            Operation::Transaction(transaction) => (transaction.into(), Dialect::Transaction),
            Operation::Edit { plan, .. } => (plan.into(), Dialect::Edit),
            Operation::Execute { txn, .. } => (*txn, Dialect::Txn),
            Operation::Put { .. }
            | Operation::Delete { .. }
            | Operation::Increment { .. }
            | Operation::Tick
            | Operation::DeleteRange { .. }
            | Operation::Expire { .. }
            | Operation::Lock(_)
            | Operation::Commit(_)
            | Operation::Abort(_)
            | Operation::Finish { .. }
            | Operation::Forget(_) => return None,
        };
        let mut plan = Self {
            shares: shares_of(cx, &txn),
            txn,
            dialect,
            value_bytes_max: cx.config.limits.value_bytes_max,
            fingerprint: Command::fingerprint(encoded),
            name,
        };
        // The home stores the writes of all groups, and the answer under its idempotency key.
        let all: u64 = plan.shares.iter().map(|share| share.stored_bytes).sum();
        let keeps_answer = plan.name.idempotency.is_some() && plan.txn.steps().any(|own| own.reads);
        plan.shares.first_mut()?.stored_bytes = all + u64::from(keeps_answer);
        Some(plan)
    }

    /// Bytes of the values that the locks have read so far.
    pub(super) fn read_bytes(&self) -> u64 {
        let readings = self.shares.iter().flat_map(|share| &share.reading);
        readings.flat_map(|own| &own.keys).map(Seen::bytes).sum()
    }

    /// The client's outcome, in the home's time, and the writes of each group that has some. Every
    /// group is locked.
    pub(super) fn evaluate(&self, cx: &Context) -> Result<(Outcome, Vec<Part>), PortError> {
        let state = State { cx, plan: self };
        let mut evaluation = self.txn.evaluate(&state)?;
        let mut writes = Vec::from_iter(self.shares.iter().map(|_| Writes::new()));
        if let Ok(effect) = &mut evaluation {
            let home_lead_ms = self.shares[0].reading.as_ref().map_or(0, |own| own.lead_ms);
            for (result, step) in (effect.results.iter_mut()).zip(self.txn.branch(effect.succeeded))
            {
                if let Some(at) = &mut result.expires_at {
                    let of_day = at.0.saturating_sub(state.clock_of(&step.key).1);
                    *at = WallMs(of_day.saturating_add(home_lead_ms));
                }
            }
            let bytes = bytes_of(&effect.changes) as u64;
            if bytes > Txn::WRITTEN_BYTES_MAX {
                evaluation = Err(Refusal::TooLarge { bytes });
            } else {
                for (key, change) in core::mem::take(&mut effect.changes) {
                    writes[state.place_of(&key)].push((key, change));
                }
            }
        }
        let mut parts = Vec::new();
        for (share, writes) in self.shares.iter().zip(writes) {
            if let Some(reading) = share.reading.as_ref().filter(|_| !writes.is_empty()) {
                let (group, lock) = (share.group, reading.lock);
                parts.push(Part {
                    group,
                    lock,
                    writes,
                });
            }
        }
        // Each group gives its keys the version of its own entry, so the answer has one that matches none.
        let outcome = (self.dialect).outcome(&self.txn, evaluation, Version::default());
        Ok((outcome, parts))
    }
}

fn shares_of(cx: &Context, txn: &Txn) -> Vec<Share> {
    let mut keys = BTreeMap::new();
    let mut note = |key: &Bytes, (writes, needs_value, needs_history), stored_bytes: usize| {
        let (access, stored) = keys.entry(key.clone()).or_insert_with(|| {
            let access = Access {
                key: key.clone(),
                writes: false,
                needs_value: false,
                needs_history: false,
            };
            (access, 0)
        });
        access.writes |= writes;
        access.needs_value |= needs_value;
        access.needs_history |= needs_history;
        *stored += stored_bytes as u64;
    };
    for comparison in txn.comparisons() {
        let needs_value = matches!(comparison.test, Test::Value(_) | Test::Number(..));
        let needs_history = matches!(comparison.test, Test::AbsentSince(_));
        note(&comparison.key, (false, needs_value, needs_history), 0);
    }
    for step in txn.steps() {
        let is_blind = matches!(
            step.action,
            Action::Keep | Action::Delete | Action::Put { .. }
        );
        let stored_bytes = match &step.action {
            Action::Keep | Action::Delete | Action::Rename(_) => 0,
            action => step.key.len() + action.value().map_or(0, Bytes::len),
        };
        let writes = step.action != Action::Keep;
        note(
            &step.key,
            (writes, step.reads || !is_blind, false),
            stored_bytes,
        );
        if let Some(to) = step.target() {
            note(to, (true, false, false), to.len());
        }
    }
    let mut shares = Vec::<Share>::new();
    for (access, stored_bytes) in keys.into_values() {
        let group = cx.group_of(&access.key);
        let place = shares.binary_search_by_key(&group, |share| share.group);
        let place = place.unwrap_or_else(|place| {
            let share = Share {
                group,
                keys: Vec::new(),
                stored_bytes: 0,
                reading: None,
            };
            shares.insert(place, share);
            place
        });
        shares[place].keys.push(access);
        shares[place].stored_bytes += stored_bytes;
    }
    shares
}

/// The keys as their locks found them.
struct State<'a> {
    cx: &'a Context,
    plan: &'a Plan,
}

impl State<'_> {
    /// The place of the share that has `key`.
    fn place_of(&self, key: &[u8]) -> usize {
        let group = self.cx.group_of(key);
        let place = (self.plan.shares).binary_search_by_key(&group, |share| share.group);
        place.unwrap_or_default()
    }

    fn seen(&self, key: &Bytes) -> Option<&Seen> {
        let share = &self.plan.shares[self.place_of(key)];
        let nth = share.keys.binary_search_by(|own| own.key.cmp(key)).ok()?;
        share.reading.as_ref()?.keys.get(nth)
    }
}

impl EditState for State<'_> {
    // No lookup fails. With the state machine's error, both share the code of the evaluation.
    type Error = PortError;

    fn get(&self, key: &Bytes) -> Result<Option<Item>, PortError> {
        let Some(Seen::Value {
            value,
            version,
            expires_at,
            ..
        }) = self.seen(key)
        else {
            return Ok(None);
        };
        #[cfg(feature = "mutants")]
        if mutants::is_expired_elsewhere(*expires_at, self.now()) {
            return Ok(None);
        }
        Ok(Some(Item {
            key: key.clone(),
            value: value.clone(),
            version: *version,
            expires_at: *expires_at,
        }))
    }

    fn existed_after(&self, key: &Bytes, index: LogIndex) -> Result<bool, PortError> {
        Ok(matches!(self.seen(key), Some(Seen::Absent { since }) if *since > index))
    }

    /// The latest time of a lock. The evaluation asks for that of each key instead.
    fn now(&self) -> WallMs {
        let readings = self.plan.shares.iter().flat_map(|share| &share.reading);
        readings.map(|own| own.now).max().unwrap_or_default()
    }

    fn value_bytes_max(&self) -> u32 {
        self.plan.value_bytes_max
    }

    fn clock_of(&self, key: &Bytes) -> (WallMs, u64) {
        let reading = self.plan.shares[self.place_of(key)].reading.as_ref();
        reading.map_or((WallMs(0), 0), |own| (own.now, own.lead_ms))
    }

    fn len_of(&self, item: &Item) -> u64 {
        match self.seen(&item.key) {
            Some(Seen::Value { len, .. }) => *len,
            Some(Seen::Absent { .. }) | None => 0,
        }
    }
}
