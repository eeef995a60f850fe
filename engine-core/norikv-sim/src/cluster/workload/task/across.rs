//! The calls of the tasks that run transactions across groups, and that disturb them.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{
    Action, Call, Cut, Delete, Execute, Executed, Expiry, Get, Put, Relation, Response, Test, Txn,
    TxnStep,
};
use norikv_types::{GroupId, Version};

use super::draw::Draw;
use crate::cluster::Task;
use crate::cluster::workload::decimal;

impl Draw {
    /// All calls of one of these tasks.
    pub(super) fn across(&mut self, task: Task) -> Vec<Call> {
        match task {
            Task::Transact => (0..4).map(|_| self.transaction_or_plain()).collect(),
            Task::Lease => self.lease(),
            Task::Transfer => (0..3).map(|_| self.transfer()).collect(),
            Task::Audit => vec![execute(Txn::new(
                (0..ACCOUNTS).map(account).map(TxnStep::get).collect(),
            ))],
            _ => {
                let cut = match self.below(4) {
                    0 => Cut::Probe("e/".into()),
                    1 => Cut::WholeTransactions,
                    _ => Cut::Moment,
                };
                let (start, read) = (Call::StartBranch(GroupId(0)), Call::Branches(GroupId(0)));
                vec![Call::Cut(cut), start, read]
            }
        }
    }

    fn transaction_or_plain(&mut self) -> Call {
        let key = self.hot_key();
        match self.below(10) {
            0..=2 => Call::Get(Get::new(key, self.consistency())),
            3 => Call::Put(Put::new(key, self.value()).with_expiry(self.expiry())),
            4 if self.one_in(2) => Call::Delete(Delete::new(key)),
            _ => execute(self.transaction()),
        }
    }

    fn transaction(&mut self) -> Txn {
        let mut txn = Txn::default();
        txn.is_lenient = self.one_in(3);
        for _ in 0..self.below(3) {
            txn = txn.when(self.hot_key(), self.test());
        }
        let only_reads = self.one_in(6);
        for nth in 0..2 + self.below(5) {
            let action = match self.action() {
                _ if only_reads => Action::Keep,
                Action::Rename(_) => Action::Rename(self.hot_key()),
                action => action,
            };
            let mut step = TxnStep::new(self.hot_key(), action);
            (step.chained, step.reads) = (self.one_in(6), self.one_in(2));
            if self.one_in(4) {
                step = step.with_guard(self.hot_key(), self.test());
            }
            if nth % 3 == 2 {
                txn.otherwise.push(step);
            } else {
                txn.then.push(step);
            }
        }
        txn
    }

    fn test(&mut self) -> Test {
        match self.below(5) {
            0 => Test::Number(Relation::GreaterOrEqual, self.below(500_000).into()),
            1 => Test::Value(self.value()),
            _ => self.condition(Version::default()).into(),
        }
    }

    /// A short lease, and writes under it. It may expire while they hold their locks.
    fn lease(&mut self) -> Vec<Call> {
        let lease = self.hot_key();
        let ttl = Expiry::AfterMs(u64::from(10 + self.below(60)));
        let mut calls = vec![Call::Put(
            Put::new(lease.clone(), self.value()).with_expiry(ttl),
        )];
        for _ in 0..3 {
            let steps =
                [(); 2].map(|()| TxnStep::put(self.key_anywhere(), self.value(), self.expiry()));
            calls.push(execute(
                Txn::new(steps.into()).when(lease.clone(), Test::Exists),
            ));
        }
        calls
    }

    /// All accounts begin absent, so their total is 0.
    fn transfer(&mut self) -> Call {
        let (from, to) = (self.below(ACCOUNTS), self.below(ACCOUNTS));
        let amount = i64::from(self.below(100));
        let steps =
            [(from, -amount), (to, amount)].map(|(nth, by)| TxnStep::increment(account(nth), by));
        let is_covered = Test::Number(Relation::GreaterOrEqual, amount - OVERDRAFT_MAX);
        execute(Txn::new(steps.into()).when(account(from), is_covered))
    }
}

/// The sum of the accounts in the response to an audit.
pub(super) fn total(response: &Response) -> Option<i64> {
    let executed = Executed::from_answer(response.clone())?;
    let values = executed.results.iter().flat_map(|result| &result.value);
    values.map(|value| decimal(value)).sum()
}

fn execute(txn: Txn) -> Call {
    Call::Execute(Execute::new(txn))
}

pub(super) fn account(nth: u32) -> Bytes {
    format!("b/{nth}").into()
}

pub(super) const ACCOUNTS: u32 = 20;
const OVERDRAFT_MAX: i64 = 150;
