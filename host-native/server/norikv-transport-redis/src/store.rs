//! An in-memory fake node for tests. It implements only the node behaviour that commands depend on.

use core::convert::Infallible;
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use norikv_frontend::fake::FakeNode;
use norikv_frontend::reply::now;
use norikv_placement::{Access, SHARD_COUNT, shard_of};
use norikv_protocol::{
    Action, Call, Change, Continuity, Delete, EditState, Executed, Expect, Expiry, Failure, Get,
    Increment, Item, KnownAccess, Page, Response, Resume, ScanShards, SnapshotId, SnapshotLease,
    SnapshotPage, SnapshotScan, Txn, TxnStep,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, Term, Version, WallMs};

/// Keys of a cluster with [`GROUPS`] groups. A call with the key `down` fails, and one with the key
/// `slow` lets other tasks run first.
#[derive(Debug, Default)]
pub(crate) struct Store {
    state: Mutex<State>,
    pub(crate) access: Arc<KnownAccess>,
}

#[derive(Debug, Default)]
pub(crate) struct State {
    keys: BTreeMap<Bytes, Stored>,
    index: u64,
    /// The index at which each key was last stored.
    stored_at: BTreeMap<Bytes, LogIndex>,
    /// Whether it rejects as too large every transaction that does more than store and delete. The
    /// front end then evaluates those itself.
    pub(crate) only_stores: bool,
    /// Key-value pairs that a simulated concurrent client stores just before the next write.
    pub(crate) concurrent_writes: Vec<(&'static str, &'static str)>,
    /// For each of the next gets, the key that a concurrent client renames just before it, and to what.
    pub(crate) concurrent_renames: VecDeque<Option<(&'static str, &'static str)>>,
    /// The next write fails with this.
    pub(crate) failure: Option<Failure>,
    /// How far the node's clock is ahead of the time by which keys expire.
    pub(crate) clock_ahead_ms: i64,
    /// How far the node believes that time to be ahead of its clock.
    pub(crate) clock_lead_ms: i64,
    /// Whether its cluster version is below 7.
    pub(crate) lacks_snapshots: bool,
    /// How many of the next pages find that their snapshot is lost.
    pub(crate) snapshot_losses: usize,
    pub(crate) pins: BTreeMap<SnapshotId, Vec<Item>>,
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

    /// A cluster that evaluates transactions, and one that leaves that to the front end.
    pub(crate) fn with_each_evaluator() -> [Arc<Self>; 2] {
        [false, true].map(|only_stores| {
            let store = Self::open();
            store.state().only_stores = only_stores;
            Arc::new(store)
        })
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn expires_at(&self, key: &str) -> Option<WallMs> {
        self.state().get(key.as_bytes())?.expires_at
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
        self.stored_at.insert(key.clone(), version.index);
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
        let failure = || Failure::rejected(ErrorKind::PreconditionFailed, "another version");
        holds.then_some(()).ok_or_else(failure)
    }

    fn execute(&mut self, name: &'static str, txn: &Txn) -> Result<Executed, Failure> {
        self.calls.push(name);
        if txn.then.len() > Txn::STEPS_MAX && name != "bulk" {
            return Err(Failure::rejected(ErrorKind::TooLarge, "too many steps"));
        }
        let Ok(effect) = txn.evaluate(self);
        let effect = effect?;
        for (key, change) in effect.changes {
            match change {
                Change::Put { value, expires_at } => {
                    self.put(key, value, expires_at);
                }
                Change::Delete => {
                    self.put(key.clone(), Bytes::new(), None);
                    self.keys.remove(&key);
                }
            }
        }
        Ok(Executed::new(
            Version::default(),
            effect.succeeded,
            effect.results,
        ))
    }

    fn check(&self, call: &Call) -> Result<(), Failure> {
        let stores = |step: &TxnStep| {
            matches!(step.action, Action::Put { .. } | Action::Delete)
                && !step.reads
                && !step.chained
                && step.guards.is_empty()
        };
        if let Call::Execute(call) = call {
            assert!(call.across_groups, "Redis clients know no groups");
            if self.only_stores && !call.txn.steps().all(stores) {
                return Err(Failure::rejected(ErrorKind::TooLarge, "it visits too much"));
            }
        }
        Ok(())
    }

    fn rename_concurrently(&mut self) {
        if let Some((from, to)) = self.concurrent_renames.pop_front().flatten() {
            let moved = self.keys.remove(from.as_bytes()).unwrap();
            self.put(to.into(), moved.value, None);
        }
    }

    fn snapshot_scan(&mut self, read: &SnapshotScan) -> Result<SnapshotPage, Failure> {
        assert!(read.is_strict, "a reply shows one snapshot");
        if self.lacks_snapshots {
            return Err(Failure::upgrade_needed("a snapshot", 7));
        }
        self.calls.push("snapshot scan");
        self.rename_concurrently();
        let (id, continuity) = match read.resume {
            Some(_) if self.snapshot_losses > 0 => {
                self.snapshot_losses -= 1;
                return Err(Failure::rejected(ErrorKind::SnapshotLost, "expired"));
            }
            Some(Resume::Pinned(id)) => (id, Continuity::Same),
            _ => {
                let id = SnapshotId(self.calls.len() as u128);
                let items = (self.keys.keys()).filter_map(|key| EditState::get(self, key).unwrap());
                self.pins.insert(id, items.collect());
                (id, Continuity::New)
            }
        };
        let is_listed = |item: &&Item| {
            item.key.starts_with(&read.scan.prefix)
                && Some(&item.key) > read.scan.after.as_ref()
                && (read.keys.is_empty() || read.keys.contains(&item.key))
        };
        let mut items = Vec::from_iter(self.pins[&id].iter().filter(is_listed).cloned());
        if read.scan.listing.keys_only {
            items.iter_mut().for_each(|item| item.value.clear());
        }
        let page = first_page(items, read.scan.limit as usize);
        Ok(SnapshotPage {
            resume: page.more.then_some(Resume::Pinned(id)),
            page,
            continuity,
        })
    }

    fn respond(&mut self, call: Call) -> Result<Response, Failure> {
        self.check(&call)?;
        if call.keys().any(|key| key == b"down") {
            return Err(Failure::rejected(ErrorKind::NoLeader, "its group is down"));
        }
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
                self.rename_concurrently();
                let Some(stored) = self.get(&key).cloned() else {
                    return Ok(Response::Absent);
                };
                Ok(Response::Value {
                    value: stored.value,
                    version: stored.version,
                    expires_at: stored.expires_at,
                })
            }
            Call::Turn(_) => Ok(Response::Turn { granted: true }),
            Call::GetGroup(get) => {
                assert!((1..=Txn::STEPS_MAX).contains(&get.keys.len()));
                self.calls.push("get group");
                self.rename_concurrently();
                let items = get
                    .keys
                    .iter()
                    .filter_map(|key| EditState::get(self, key).unwrap());
                let absent = get.keys.iter().filter(|key| self.get(key).is_none());
                let since = absent.filter_map(|key| self.stored_at.get(key)).max();
                let group = GroupId((shard_of(&get.keys[0]).0 / (SHARD_COUNT / 4)).into());
                Ok(Response::Page(Page {
                    cursor: vec![(group, since.copied().unwrap_or_default())],
                    ..first_page(items.collect(), usize::MAX)
                }))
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
                Ok(Response::Written { version })
            }
            Call::Delete(Delete { key, expect, .. }) => {
                self.calls.push("delete");
                self.expect(&key, expect)?;
                let version = self.put(key.clone(), Bytes::new(), None);
                self.keys.remove(&key);
                Ok(Response::Written { version })
            }
            Call::Increment(Increment { key, by, .. }) => {
                self.calls.push("increment");
                let before = self.get(&key).cloned();
                let text = before.as_ref().map_or(&b"0"[..], |stored| &stored.value);
                let number = core::str::from_utf8(text).unwrap().parse::<i64>();
                let rejected = |_why| Failure::rejected(ErrorKind::NotANumber, "no number");
                let value = number.map_err(rejected)? + by;
                let expiry = before.and_then(|stored| stored.expires_at);
                let version = self.put(key, value.to_string().into(), expiry);
                Ok(Response::Counted { version, value })
            }
            Call::Execute(call) => self
                .execute(if call.is_bulk { "bulk" } else { "execute" }, &call.txn)
                .map(Response::Executed),
            Call::SnapshotScan(read) => {
                Ok(Response::SnapshotPage(self.snapshot_scan(&read)?.into()))
            }
            Call::SnapshotLease(SnapshotLease::Release(id)) => {
                self.calls.push("release");
                self.pins.remove(&id);
                Ok(Response::Absent)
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
                Ok(Response::Page(Page {
                    items,
                    more,
                    cursor: vec![(GroupId(group.into()), LogIndex(self.index))],
                }))
            }
            other => unreachable!("nobody asks for it: {other:?}"),
        }
    }
}

impl EditState for State {
    type Error = Infallible;

    fn get(&self, key: &Bytes) -> Result<Option<Item>, Infallible> {
        Ok(self.get(key).map(|stored| Item {
            key: key.clone(),
            value: stored.value.clone(),
            version: stored.version,
            expires_at: stored.expires_at,
        }))
    }

    fn existed_after(&self, key: &Bytes, index: LogIndex) -> Result<bool, Infallible> {
        Ok(self.stored_at.get(key) > Some(&index))
    }

    fn now(&self) -> WallMs {
        now()
    }

    fn value_bytes_max(&self) -> u32 {
        1 << 20
    }
}

impl FakeNode for Store {
    async fn call(&self, call: Call, timeout: Duration) -> Result<Response, Failure> {
        if timeout.is_zero() {
            return Err(Failure::rejected(ErrorKind::TimedOut, "no time is left"));
        }
        if call.keys().any(|key| key == b"slow") {
            for _ in 0..10 {
                tokio::task::yield_now().await;
            }
        }
        self.state().respond(call)
    }

    fn access(&self) -> Arc<KnownAccess> {
        Arc::clone(&self.access)
    }

    fn cluster_time(&self) -> WallMs {
        WallMs(now().0.saturating_add_signed(self.state().clock_ahead_ms))
    }

    fn clock_lead_ms(&self, _key: &[u8]) -> i64 {
        self.state().clock_lead_ms
    }
}

/// As many of `items` as fit into `limit` and into 1 MiB of values.
fn first_page(mut items: Vec<Item>, limit: usize) -> Page {
    let mut bytes = 0;
    let fitting = items.iter().take(limit).take_while(|item| {
        bytes += item.value.len();
        bytes <= 1 << 20
    });
    let count = fitting.count();
    let more = count < items.len();
    items.truncate(count);
    Page {
        items,
        more,
        cursor: Vec::new(),
    }
}

/// A key that is not in the group of `a`.
pub(crate) fn apart_from_a() -> &'static str {
    let group = |key: &str| shard_of(key.as_bytes()).0 / (SHARD_COUNT / 4);
    let mut keys = "b c d e f g h".split(' ');
    keys.find(|key| group(key) != group("a")).unwrap()
}

/// A failure after which it is unknown whether the write was applied.
pub(crate) fn unknown() -> Failure {
    Failure::new(
        ErrorKind::TimedOut,
        Applied::Unknown,
        "no answer within 5 s",
    )
}
