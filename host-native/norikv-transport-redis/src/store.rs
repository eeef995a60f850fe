//! An in-memory fake node for tests. It implements only the node behaviour that commands depend on.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use norikv_frontend::Service;
use norikv_frontend::reply::now;
use norikv_placement::{Access, SHARD_COUNT, shard_of};
use norikv_protocol::{
    Answer, Call, Check, Delete, Expect, Expiry, Failure, Get, Increment, Item, KnownAccess,
    NodeStatus, Page, ScanShards, Step, StepAnswer, Transact,
};
use norikv_types::{Applied, ErrorKind, LogIndex, Term, Version, WallMs};

/// Keys of a cluster with [`GROUPS`] groups.
#[derive(Debug, Default)]
pub(crate) struct Store {
    state: Mutex<State>,
    pub(crate) access: Arc<KnownAccess>,
}

#[derive(Debug, Default)]
pub(crate) struct State {
    keys: BTreeMap<Bytes, Stored>,
    index: u64,
    /// Key-value pairs that a simulated concurrent client stores just before the next write.
    pub(crate) concurrent_writes: Vec<(&'static str, &'static str)>,
    /// The next write fails with this.
    pub(crate) failure: Option<Failure>,
    /// The names of the calls received so far.
    pub(crate) calls: Vec<&'static str>,
}

#[derive(Debug, Clone)]
struct Stored {
    value: Bytes,
    version: Version,
    expires_at: Option<WallMs>,
}

pub(crate) const GROUPS: u32 = 4;

impl Store {
    pub(crate) fn open() -> Self {
        Self {
            access: Arc::new(KnownAccess::Map(Access::default())),
            ..Self::default()
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn value(&self, key: &str) -> Option<String> {
        let state = self.state();
        let stored = state.get(key.as_bytes())?;
        Some(String::from_utf8(stored.value.to_vec()).unwrap())
    }
}

impl State {
    fn get(&self, key: &[u8]) -> Option<&Stored> {
        let stored = self.keys.get(key)?;
        stored
            .expires_at
            .is_none_or(|end| end > now())
            .then_some(stored)
    }

    pub(crate) fn put(&mut self, key: Bytes, value: Bytes, expires_at: Option<WallMs>) -> Version {
        self.index += 1;
        let version = Version {
            term: Term(1),
            index: LogIndex(self.index),
        };
        let stored = Stored {
            value,
            version,
            expires_at,
        };
        self.keys.insert(key, stored);
        version
    }

    fn expect(&self, key: &[u8], expect: Expect) -> Result<(), Failure> {
        let actual = self.get(key).map(|stored| stored.version);
        let holds = match expect {
            Expect::Any => true,
            Expect::Absent => actual.is_none(),
            Expect::Version(version) => actual == Some(version),
        };
        let failure = || Failure::refused(ErrorKind::PreconditionFailed, "another version");
        holds.then_some(()).ok_or_else(failure)
    }

    fn answer(&mut self, call: Call) -> Result<Answer, Failure> {
        if call.is_write() {
            for (key, value) in core::mem::take(&mut self.concurrent_writes) {
                self.put(key.into(), value.into(), None);
            }
            if let Some(failure) = self.failure.take() {
                return Err(failure);
            }
        }
        let expiry = |ttl_ms: Option<u64>| ttl_ms.map(|ttl| WallMs(now().0 + ttl));
        match call {
            Call::Get(Get { key, .. }) => {
                self.calls.push("get");
                let Some(stored) = self.get(&key).cloned() else {
                    return Ok(Answer::Absent);
                };
                Ok(Answer::Value {
                    value: stored.value,
                    version: stored.version,
                    expires_at: stored.expires_at,
                })
            }
            Call::Put(put) => {
                self.calls.push("put");
                self.expect(&put.key, put.expect)?;
                let expires_at = match put.expiry {
                    Expiry::AfterMs(ttl_ms) => expiry(Some(ttl_ms)),
                    Expiry::At(at) => Some(at),
                    _ => None,
                };
                let version = self.put(put.key, put.value, expires_at);
                Ok(Answer::Written { version })
            }
            Call::Delete(Delete { key, expect, .. }) => {
                self.calls.push("delete");
                self.expect(&key, expect)?;
                let version = self.put(key.clone(), Bytes::new(), None);
                self.keys.remove(&key);
                Ok(Answer::Written { version })
            }
            Call::Increment(Increment { key, by, .. }) => {
                self.calls.push("increment");
                let before = self.get(&key).cloned();
                let text = before.as_ref().map_or(&b"0"[..], |stored| &stored.value);
                let number = core::str::from_utf8(text).unwrap().parse::<i64>();
                let refused = |_why| Failure::refused(ErrorKind::NotANumber, "no number");
                let value = number.map_err(refused)? + by;
                let expiry = before.and_then(|stored| stored.expires_at);
                let version = self.put(key, value.to_string().into(), expiry);
                Ok(Answer::Counted { version, value })
            }
            Call::Transact(Transact { transaction, .. }) => {
                self.calls.push("transaction");
                let group = |key: &Bytes| shard_of(key).0 / (SHARD_COUNT / 4);
                let mut groups: Vec<_> = transaction.keys().map(group).collect();
                groups.dedup();
                if groups.len() > 1 {
                    let why = "the keys are in several groups; use a tag in braces";
                    return Err(Failure::refused(ErrorKind::SeveralGroups, why));
                }
                let succeeded = transaction.compares.iter().all(|compare| {
                    let actual = self.get(&compare.key).map(|stored| stored.version);
                    match compare.check {
                        Check::Absent => actual.is_none(),
                        Check::Version(version) => actual == Some(version),
                        Check::Exists | Check::Value(_) => unreachable!("nobody asks for it"),
                    }
                });
                let steps = if succeeded {
                    transaction.then
                } else {
                    Vec::new()
                };
                let mut answers = Vec::new();
                for step in steps {
                    match step {
                        Step::Put { key, value, ttl_ms } => {
                            self.put(key, value, expiry(ttl_ms));
                        }
                        Step::Delete { key } => drop(self.keys.remove(&key)),
                        Step::Get { .. } => unreachable!("nobody asks for it"),
                    }
                    answers.push(StepAnswer::Done);
                }
                Ok(Answer::Transacted {
                    version: Version::default(),
                    succeeded,
                    answers,
                })
            }
            Call::ScanShards(ScanShards {
                shard,
                prefix,
                after,
                limit,
                ..
            }) => {
                self.calls.push("scan");
                let group = shard.0 / (SHARD_COUNT / 4);
                let is_after_cursor = |key: &Bytes| {
                    let own = shard_of(key);
                    let passed = after
                        .as_ref()
                        .is_some_and(|after| own == shard && key <= after);
                    own >= shard && own.0 / (SHARD_COUNT / 4) == group && !passed
                };
                let keys = self.keys.iter().filter(|(key, _)| key.starts_with(&prefix));
                let mut items: Vec<_> = keys
                    .filter(|(key, _)| is_after_cursor(key))
                    .map(|(key, stored)| Item {
                        key: key.clone(),
                        value: stored.value.clone(),
                        version: stored.version,
                        expires_at: stored.expires_at,
                    })
                    .collect();
                items.sort_by_key(|item| (shard_of(&item.key), item.key.clone()));
                let more = items.len() > limit as usize;
                items.truncate(limit as usize);
                Ok(Answer::Page(Page {
                    items,
                    more,
                    cursor: Vec::new(),
                }))
            }
            other => unreachable!("nobody asks for it: {other:?}"),
        }
    }
}

impl Service for Store {
    async fn call(&self, call: Call, timeout: Duration) -> Result<Answer, Failure> {
        if timeout.is_zero() {
            return Err(Failure::refused(ErrorKind::TimedOut, "no time is left"));
        }
        self.state().answer(call)
    }

    async fn status(&self) -> Option<NodeStatus> {
        None
    }

    fn access(&self) -> Arc<KnownAccess> {
        Arc::clone(&self.access)
    }

    fn metrics(&self) -> String {
        String::new()
    }
}

/// A failure after which it is unknown whether the write was applied.
pub(crate) fn unknown() -> Failure {
    Failure::new(
        ErrorKind::TimedOut,
        Applied::Unknown,
        "no answer within 5 s",
    )
}
