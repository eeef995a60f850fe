//! The named keys of the lessons: a visitor sets them, and moves money between two of them.
//!
//! **Invariant: a node's values are read from its storage, as a part of the run.** A read warms
//! caches, so a scene must not make one.

use alloc::format;
use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_node::ports::Query;
use norikv_protocol::{Answer, Call, Execute, Put, Relation, Test, Txn, TxnStep};
use norikv_types::GroupId;

use crate::cluster::Simulation;
use crate::cluster::client::Caller;
use crate::cluster::workload::decimal;

/// A named key in one node's storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredValue {
    /// The key.
    pub key: &'static str,
    /// Its group.
    pub group: GroupId,
    /// Its value.
    pub value: i64,
    /// Whether a transaction across groups has locked it.
    pub is_locked: bool,
}

impl Simulation {
    /// Sends `host` a write of the key `NAMES[key]`.
    pub(super) fn set(&mut self, host: usize, key: usize, value: u32) {
        let key = NAMES[key];
        let call = Call::Put(Put::new(Bytes::from(key), Bytes::from(value.to_string())));
        let group = self.group_of(key.as_bytes());
        self.send_call(Caller::Named(value), host, call, Some(group));
    }

    /// Sends `host` a transaction that moves `amount` from Ada to Bob, if she has that much.
    pub(super) fn pay(&mut self, host: usize, amount: u32) {
        let [_, from, to] = NAMES.map(Bytes::from);
        let by = i64::from(amount);
        let steps = vec![
            TxnStep::increment(from.clone(), -by),
            TxnStep::increment(to, by),
        ];
        let is_covered = Test::Number(Relation::GreaterOrEqual, by);
        let mut execute = Execute::new(Txn::new(steps).when(from, is_covered));
        let name = format!("visitor/{}", self.clients.counters.calls);
        execute.idempotency.key = Some(name.into());
        let call = Call::Execute(execute);
        self.invariants.serial.note_request(&call, false);
        self.send_call(Caller::Named(amount), host, call, None);
    }

    /// Reads the named keys from the storage of `host`, if the run has them.
    pub(crate) fn read_named_keys(&mut self, host: usize) {
        let process = self.hosts[host].process.as_ref();
        let Some(process) = process.filter(|_| self.has_named_keys) else {
            return;
        };
        let read = |key: &'static str| {
            let group = self.group_of(key.as_bytes());
            let query = process.node.holds(group).then(|| Query::Get {
                group,
                key: key.into(),
            });
            let (answer, is_locked) = match process.storage.query(&query?).ok()? {
                Answer::Locked { answer, .. } => (*answer, true),
                answer => (answer, false),
            };
            let Answer::Value { value, .. } = answer else {
                return None;
            };
            Some(StoredValue {
                key,
                group,
                value: decimal(&value)?,
                is_locked,
            })
        };
        let values: Vec<_> = NAMES.into_iter().filter_map(read).collect();
        self.hosts[host].values = values;
    }
}

/// Of two groups, the first has Ada's account and the second Bob's.
pub(super) const NAMES: [&str; 3] = ["x", "ada", "bob"];
