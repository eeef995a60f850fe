//! Reads a set of keys at one point in time, for every protocol.
//!
//! The read takes the first of these ways that succeeds:
//!
//! 1. **Two rounds that agree.** The second starts when the first has ended. A key that is the same in
//!    both did not change in between, so all keys had these values at the instant between the rounds.
//!    This needs no log entry, and only the groups of the keys.
//! 2. **A transaction** that only reads, if there are few keys.
//! 3. **A snapshot**, page by page. It may pause the writers of these keys.
//! 4. Below cluster version 7, which has no snapshots, a larger transaction, or else **key by key**. Only this can mix states.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use norikv_api::batch::group_of;
use norikv_placement::shard_of;
use norikv_protocol::request::Request;
use norikv_protocol::{
    Action, Call, Consistency, Execute, Failure, Get, GetGroup, Item, SnapshotScan, Txn, TxnStep,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex};
use tokio::time::Instant;

use crate::snapshots::{Restarts, SnapshotPages, empty_page};
use crate::{Charge, Guarded};

/// A read of any number of keys. It returns those that exist.
///
/// Each method fails with the node's first [`Failure`], or with `too_large` above the limit for values.
/// One forbidden key rejects the read before any key is read.
#[derive(Debug)]
pub struct KeySetRead<'a> {
    node: &'a Guarded,
    /// Ascending and distinct.
    keys: Vec<Bytes>,
    /// `None` if the caller needs no values.
    value_bytes_max: Option<u64>,
    call_timeout: Duration,
    deadline: Option<Instant>,
}

/// The items that one attempt has read so far.
struct Collected {
    items: BTreeMap<Bytes, Item>,
    value_bytes: u64,
    value_bytes_max: Option<u64>,
    /// Values that counted as responses would make the remaining calls wait for them, for good.
    charge: Option<Charge>,
}

struct Round {
    collected: Collected,
    /// For each group, an index after which none of its absent keys was written or deleted.
    absent_since: BTreeMap<GroupId, LogIndex>,
}

enum Rounds {
    Agree(BTreeMap<Bytes, Item>),
    /// A key changed. The values of the first round had this size.
    Conflict {
        value_bytes: u64,
    },
}

impl<'a> KeySetRead<'a> {
    /// A read of `keys` that leaves their values empty. Each call to the node may take `call_timeout`.
    #[must_use]
    pub fn new(node: &'a Guarded, mut keys: Vec<Bytes>, call_timeout: Duration) -> Self {
        keys.sort_unstable();
        keys.dedup();
        Self {
            node,
            keys,
            value_bytes_max: None,
            call_timeout,
            deadline: None,
        }
    }

    /// Also reads the values, which may total `bytes_max`.
    #[must_use]
    pub const fn with_values(mut self, bytes_max: u64) -> Self {
        self.value_bytes_max = Some(bytes_max);
        self
    }

    /// Ends all calls by `deadline`.
    #[must_use]
    pub const fn with_deadline(mut self, deadline: Instant) -> Self {
        self.deadline = Some(deadline);
        self
    }

    /// Reads the keys at one point in time, in a cluster with `group_count` groups.
    ///
    /// # Errors
    /// See [`KeySetRead`].
    pub async fn atomically(&self, group_count: usize) -> Result<BTreeMap<Bytes, Item>, Failure> {
        if self.keys.len() <= 1 {
            return self.key_by_key(Consistency::Linearizable).await;
        }
        let value_bytes = match self.read_twice(group_count).await? {
            Rounds::Agree(items) => return Ok(items),
            Rounds::Conflict { value_bytes } => value_bytes,
        };
        let fits = self.keys.len() <= Txn::STEPS_MAX && value_bytes <= Txn::READ_BYTES_MAX;
        let is_small = self.keys.len() <= LOCKED_KEYS_MAX;
        if fits
            && is_small
            && let Some(items) = self.try_transaction().await?
        {
            return Ok(items);
        }
        match self.read_snapshot().await {
            Err(failure) if failure.needs_upgrade => {}
            result => return result,
        }
        if fits
            && !is_small
            && let Some(items) = self.try_transaction().await?
        {
            return Ok(items);
        }
        self.key_by_key(Consistency::Linearizable).await
    }

    /// Like [`atomically`](Self::atomically), but never delays a writer. Returns `None` if a key changed
    /// during the read.
    ///
    /// # Errors
    /// See [`KeySetRead`].
    pub async fn optimistically(
        &self,
        group_count: usize,
    ) -> Result<Option<BTreeMap<Bytes, Item>>, Failure> {
        Ok(match self.read_twice(group_count).await? {
            Rounds::Agree(items) => Some(items),
            Rounds::Conflict { .. } => None,
        })
    }

    /// Reads each key by itself, so the values may be from different moments.
    ///
    /// # Errors
    /// See [`KeySetRead`].
    pub async fn key_by_key(
        &self,
        consistency: Consistency,
    ) -> Result<BTreeMap<Bytes, Item>, Failure> {
        self.authorize()?;
        let mut collected = self.collect(self.value_bytes_max);
        let (mut waiting, mut running) = (self.keys.iter(), FuturesUnordered::new());
        loop {
            for key in waiting.by_ref().take(RUNNING_MAX - running.len()) {
                running.push(self.get(key.clone(), consistency));
            }
            match running.next().await {
                Some(item) => collected.extend(item?)?,
                None => return Ok(collected.items),
            }
        }
    }

    async fn read_twice(&self, group_count: usize) -> Result<Rounds, Failure> {
        self.authorize()?;
        let mut by_group = BTreeMap::<usize, Vec<Bytes>>::new();
        for key in &self.keys {
            let group = group_of(shard_of(key), group_count);
            by_group.entry(group).or_default().push(key.clone());
        }
        let mut chunks = VecDeque::new();
        for keys in by_group.into_values() {
            chunks.extend(keys.chunks(Txn::STEPS_MAX).map(<[_]>::to_vec));
        }
        let first = self
            .read_round(chunks.clone(), self.value_bytes_max)
            .await?;
        let second = self.read_round(chunks, None).await?;
        Ok(if first.agrees_with(&second) {
            Rounds::Agree(first.collected.items)
        } else {
            let value_bytes = first.collected.value_bytes;
            Rounds::Conflict { value_bytes }
        })
    }

    /// Reads all `waiting` chunks, each of which has ascending keys of one group.
    async fn read_round(
        &self,
        mut waiting: VecDeque<Vec<Bytes>>,
        value_bytes_max: Option<u64>,
    ) -> Result<Round, Failure> {
        let mut round = Round {
            collected: self.collect(value_bytes_max),
            absent_since: BTreeMap::new(),
        };
        let mut running = FuturesUnordered::new();
        loop {
            while running.len() < RUNNING_MAX
                && let Some(keys) = waiting.pop_front()
            {
                let get = GetGroup::new(keys.clone(), value_bytes_max.is_none());
                running.push(async move { (keys, self.request(get).await) });
            }
            let Some((mut keys, page)) = running.next().await else {
                return Ok(round);
            };
            let page = page?;
            if page.more {
                let last = &page.items.last().ok_or_else(empty_page)?.key;
                keys.retain(|key| key > last);
                waiting.push_back(keys);
            }
            // The highest index of a group's pages suffices: a write after this round has a higher one.
            for (group, index) in page.cursor {
                let since = round.absent_since.entry(group).or_default();
                *since = index.max(*since);
            }
            round.collected.extend(page.items)?;
        }
    }

    /// `None` if the values have grown too large for a transaction.
    async fn try_transaction(&self) -> Result<Option<BTreeMap<Bytes, Item>>, Failure> {
        match self.read_in_transaction().await {
            Err(failure) if failure.kind == ErrorKind::TooLarge => Ok(None),
            result => result.map(Some),
        }
    }

    async fn read_in_transaction(&self) -> Result<BTreeMap<Bytes, Item>, Failure> {
        let step = |key: &Bytes| {
            let mut step = TxnStep::new(key.clone(), Action::Keep);
            step.reads = self.value_bytes_max.is_some();
            step
        };
        let execute = Execute::new(Txn::new(self.keys.iter().map(step).collect()));
        let executed = self.request(execute).await.map_err(|mut failure| {
            // Without a write, there is no outcome that could be unknown.
            failure.applied = Applied::No;
            failure
        })?;
        if executed.results.len() != self.keys.len() {
            let reason = "a transaction lacks the results of its steps";
            return Err(Failure::rejected(ErrorKind::Internal, reason));
        }
        let mut collected = self.collect(self.value_bytes_max);
        for (key, result) in self.keys.iter().zip(executed.results) {
            collected.extend(result.existed.then(|| Item {
                key: key.clone(),
                value: result.value.unwrap_or_default(),
                version: result.version.unwrap_or(executed.version),
                expires_at: result.expires_at,
            }))?;
        }
        Ok(collected.items)
    }

    async fn read_snapshot(&self) -> Result<BTreeMap<Bytes, Item>, Failure> {
        let mut restarts = Restarts::default();
        loop {
            let first = SnapshotScan::of_keys(self.keys.clone(), self.value_bytes_max.is_none());
            let mut pages = SnapshotPages::new(first);
            let result = self.read_pages(&mut pages).await;
            pages.close(self.node).await;
            if !restarts.allow(&result) {
                return result;
            }
        }
    }

    async fn read_pages(
        &self,
        pages: &mut SnapshotPages,
    ) -> Result<BTreeMap<Bytes, Item>, Failure> {
        let mut collected = self.collect(self.value_bytes_max);
        while let Some(items) = pages.next(self.node, self.timeout()?).await? {
            collected.extend(items)?;
        }
        Ok(collected.items)
    }

    async fn get(&self, key: Bytes, consistency: Consistency) -> Result<Option<Item>, Failure> {
        let found = self.request(Get::new(key.clone(), consistency)).await?;
        Ok(found.map(|found| Item {
            key,
            value: found.value,
            version: found.version,
            expires_at: found.expires_at,
        }))
    }

    async fn request<R: Request>(&self, request: R) -> Result<R::Response, Failure> {
        self.node.request(request, self.timeout()?).await
    }

    fn authorize(&self) -> Result<(), Failure> {
        let get = GetGroup::new(self.keys.clone(), true);
        self.node.authorize(&Call::GetGroup(get))
    }

    /// The timeout of the next call.
    fn timeout(&self) -> Result<Duration, Failure> {
        let Some(deadline) = self.deadline else {
            return Ok(self.call_timeout);
        };
        let reason = "the request timed out before every key was read";
        let left = deadline.checked_duration_since(Instant::now());
        left.map(|left| left.min(self.call_timeout))
            .ok_or_else(|| Failure::rejected(ErrorKind::TimedOut, reason))
    }

    fn collect(&self, value_bytes_max: Option<u64>) -> Collected {
        Collected {
            items: BTreeMap::new(),
            value_bytes: 0,
            value_bytes_max,
            charge: self.node.budget().map(|budget| budget.charge_request(0)),
        }
    }
}

impl Collected {
    fn extend(&mut self, items: impl IntoIterator<Item = Item>) -> Result<(), Failure> {
        for mut item in items {
            let mut value = &[][..];
            if let Some(bytes_max) = self.value_bytes_max {
                value = &item.value;
                self.value_bytes += value.len() as u64;
                check_value_bytes(self.value_bytes, bytes_max)?;
            }
            if let Some(charge) = &self.charge {
                charge.add(value.len());
            }
            // The copy ends the charge that came with the response.
            item.value = Bytes::copy_from_slice(value);
            self.items.insert(item.key.clone(), item);
        }
        Ok(())
    }
}

impl Round {
    fn agrees_with(&self, other: &Self) -> bool {
        let [first, second] = [self, other].map(|round| {
            let items = round.collected.items.values();
            items.map(|item| (&item.key, item.version))
        });
        first.eq(second) && self.absent_since == other.absent_since
    }
}

pub(crate) fn check_value_bytes(bytes: u64, bytes_max: u64) -> Result<(), Failure> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let mebibytes = bytes_max >> 20;
    let reason = format!("the values total more than {mebibytes} MiB; get fewer keys per request");
    Err(Failure::rejected(ErrorKind::TooLarge, reason))
}

/// The calls of one read in progress. Each reserves room for a whole value.
const RUNNING_MAX: usize = 64;

/// A transaction's locks delay writers without the budget that a snapshot's pauses have.
const LOCKED_KEYS_MAX: usize = 16;
