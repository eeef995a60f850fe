//! A cluster in memory that serves the calls of walks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use norikv_frontend::fake::FakeNode;
use norikv_placement::{SHARD_COUNT, shard_of};
use norikv_protocol::{
    Call, Consistency, Continuity, DeleteRange, Failure, Item, Page, Position, Response, Resume,
    Scan, SnapshotId, SnapshotLease, SnapshotPage, SnapshotScan, Walk, Walked,
};
use norikv_types::{ErrorKind, GroupId, LogIndex, ShardId, WallMs};

use crate::VERSION;

/// It has a group for each shard, and ignores prefixes and bounds.
#[derive(Default)]
pub(crate) struct Model(Mutex<State>);

#[derive(Default)]
pub(crate) struct State {
    pub(crate) keys: BTreeMap<(ShardId, Bytes), LogIndex>,
    pub(crate) steps: usize,
    /// The number of the step that fails.
    pub(crate) failing_step: Option<usize>,
    /// Whether steps with an age are rejected as forgotten.
    pub(crate) has_forgotten: bool,
    /// The calls that counted a step of shards.
    pub(crate) counted_steps: usize,
    pub(crate) scans: usize,
    /// The number of the scan that times out.
    pub(crate) late_scan: Option<usize>,
    /// The number of groups that a scan reports, if not one for each shard.
    pub(crate) scanned_groups: Option<u16>,
    /// The expiry of every key.
    pub(crate) expires_at: Option<WallMs>,
    /// Whether it has cluster version 7.
    pub(crate) has_snapshots: bool,
    /// How many of the next pages find that their snapshot is lost.
    pub(crate) snapshot_losses: usize,
    pub(crate) pins: BTreeMap<SnapshotId, BTreeSet<Bytes>>,
    index: u64,
    sessions: BTreeMap<Bytes, Walked>,
}

impl Model {
    pub(crate) fn with_keys(prefix: &str, count: usize) -> Arc<Self> {
        let model = Arc::new(Self::default());
        model.put(prefix, count);
        model
    }

    pub(crate) fn put(&self, prefix: &str, count: usize) {
        let mut state = self.state();
        state.index += 1;
        let index = LogIndex(state.index);
        let keys = (0..count).map(|nth| Bytes::from(format!("{prefix}{nth}")));
        state
            .keys
            .extend(keys.map(|key| ((shard_of(&key), key), index)));
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

impl State {
    fn live_keys(&self) -> BTreeSet<Bytes> {
        self.keys.keys().map(|(_, key)| key.clone()).collect()
    }

    fn snapshot_scan(&mut self, read: &SnapshotScan) -> Result<SnapshotPage, Failure> {
        if !self.has_snapshots || read.scan.consistency != Consistency::Linearizable {
            return Ok(SnapshotPage {
                page: self.scan(&self.live_keys(), &read.scan),
                resume: None,
                continuity: Continuity::PerGroup,
            });
        }
        if read.resume.is_some() && self.snapshot_losses > 0 {
            self.snapshot_losses -= 1;
            self.pins.clear();
        }
        let (id, continuity) = match read.resume {
            Some(Resume::Pinned(id)) if self.pins.contains_key(&id) => (id, Continuity::Same),
            Some(_) if read.is_strict => {
                return Err(Failure::rejected(ErrorKind::SnapshotLost, "expired"));
            }
            _ => {
                let id = SnapshotId(self.scans as u128);
                self.pins.insert(id, self.live_keys());
                (id, Continuity::New)
            }
        };
        let page = self.scan(&self.pins[&id], &read.scan);
        Ok(SnapshotPage {
            resume: page.more.then_some(Resume::Pinned(id)),
            page,
            continuity,
        })
    }

    fn scan(&self, all: &BTreeSet<Bytes>, scan: &Scan) -> Page {
        let keys = Vec::from_iter(all.iter().filter(|key| Some(*key) > scan.after.as_ref()));
        let items = keys.iter().take(scan.limit as usize).map(|&key| Item {
            key: key.clone(),
            value: Bytes::new(),
            version: VERSION,
            expires_at: self.expires_at,
        });
        let groups = 0..self.scanned_groups.unwrap_or(SHARD_COUNT);
        let cursor = groups.map(|group| (GroupId(group.into()), LogIndex(self.index)));
        Page {
            items: items.collect(),
            more: keys.len() > scan.limit as usize,
            cursor: cursor.collect(),
        }
    }

    fn visit(&self, walk: &Walk) -> (Vec<(ShardId, Bytes)>, Option<Position>) {
        let (shard, next) = (walk.start.shard, ShardId(walk.start.shard.0 + 1));
        let own = self.keys.range((shard, Bytes::new())..(next, Bytes::new()));
        let left = own
            .map(|(key, _)| key)
            .filter(|(_, key)| Some(key) > walk.start.after.as_ref());
        let keys: Vec<_> = left.take(256).cloned().collect();
        let next = match keys.get(255) {
            Some((_, last)) => Some(Position::new(shard, Some(last.clone()))),
            None => (next.0 < SHARD_COUNT).then(|| Position::new(next, None)),
        };
        (keys, next)
    }

    fn delete(&mut self, step: DeleteRange) -> Result<Walked, Failure> {
        self.steps += 1;
        if self.failing_step == Some(self.steps) {
            return Err(Failure::rejected(ErrorKind::NoLeader, "no leader"));
        }
        if self.has_forgotten && step.idempotency.age_ms > Some(0) {
            return Err(Failure::rejected(
                ErrorKind::IdempotencyExpired,
                "forgotten",
            ));
        }
        let name = step.idempotency.key;
        if let Some(first) = name.as_ref().and_then(|name| self.sessions.get(name)) {
            return Ok(first.clone());
        }
        let (mut keys, next) = self.visit(&step.walk);
        keys.retain(|key| self.keys[key] <= step.up_to);
        for key in &keys {
            self.keys.remove(key);
        }
        let walked = Walked::new(keys.len() as u64, next);
        self.sessions
            .extend(name.map(|name| (name, walked.clone())));
        Ok(walked)
    }
}

impl FakeNode for Model {
    async fn call(&self, call: Call, _timeout: Duration) -> Result<Response, Failure> {
        let mut state = self.state();
        if matches!(call, Call::Scan(_) | Call::SnapshotScan(_)) {
            state.scans += 1;
            if state.late_scan == Some(state.scans) {
                return Err(Failure::rejected(ErrorKind::TimedOut, "no answer"));
            }
        }
        Ok(match call {
            Call::Scan(scan) => Response::Page(state.scan(&state.live_keys(), &scan)),
            Call::SnapshotScan(read) => Response::SnapshotPage(state.snapshot_scan(&read)?.into()),
            Call::SnapshotLease(SnapshotLease::Release(id)) => {
                state.pins.remove(&id);
                Response::Absent
            }
            Call::Count(count) => {
                state.counted_steps += 1;
                let (keys, next) = state.visit(&count.walk);
                Response::RangeCounted {
                    walked: Walked::new(keys.len() as u64, next),
                    expires_at: None,
                }
            }
            Call::DeleteRange(step) => Response::RangeDeleted {
                version: VERSION,
                walked: state.delete(step)?,
            },
            other => panic!("{other:?} is not part of a walk"),
        })
    }
}
