//! Cuts of the cluster, and the keys of a prefix at one moment.
//!
//! From cluster version 7 on, a linearizable scan is a snapshot. The rest of this is for older
//! clusters. There a scan reads its pages at different positions. A watch runs beside it, and then
//! brings every key to the positions of one cut.
//!
//! If no key changes between two probes, the second shows one moment, and nothing is
//! paused. A prefix that keeps changing needs [`Cut::Moment`].
//!
//! **Invariant: a replica applies no event above the cut that it advances to.** A watch's page may
//! run past the cut, and hold one half of a later transaction.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use norikv_api::batch::group_of;
use norikv_api::branches::BranchesBody;
use norikv_api::cut::{self, CutBody};
use norikv_api::{ErrorBody, cursor};
use norikv_placement::{shard_of, shard_of_prefix};
use norikv_protocol::{Change, Consistency, Cut, GroupPosition, Item, WatchEvent};
use norikv_types::{ErrorKind, GroupId, LogIndex};
use tokio::time::{Instant, timeout, timeout_at};

use super::attempts::Rpc;
use super::range_read::Restarts;
use super::{Call, Client, Scan, Watch, Watched, foreign, timeout_ms_within};
use crate::Error;
use crate::exchange::Answer;
use crate::routes::Target;

/// A copy of the keys of a prefix.
struct Replica<'a> {
    client: &'a Client,
    prefix: &'a [u8],
    /// It keeps expired values, since only a cut tells the time of their group.
    items: BTreeMap<Bytes, Item>,
    /// Without expiries, which `items` implies.
    watch: Watch,
    /// The watch's position, sorted by group.
    position: Vec<(GroupId, LogIndex)>,
    /// The events up to `position` that are not applied, since they may be above the next cut.
    held: Vec<WatchEvent>,
}

/// A request for a cut, and the timeout of its attempts.
struct CutRequest {
    call: Call,
    timeout: Duration,
}

impl Client {
    /// Finds a position in each group, sorted by group. A watch can start or stop there.
    ///
    /// # Errors
    /// See [`Error`]; `forbidden` unless the token may read every key
    /// of [`Cut::prefix`]; `timed_out` if no pause was due within the client's timeout.
    pub async fn cut(&self, cut: &Cut) -> Result<Vec<GroupPosition>, Error> {
        let unknown = || ErrorBody::rejected(ErrorKind::Invalid, "this kind of cut is unknown");
        let query = cut::query(cut).ok_or_else(unknown)?;
        // Over slow links a pause outlasts an attempt, and the next one is minutes away.
        let timeout = match cut {
            Cut::Probe(_) => self.config().attempt_timeout,
            _ => PAUSE_TIMEOUT,
        };
        let timeout = timeout.min(self.config().timeout);
        let timeout_ms = timeout_ms_within(timeout);
        let call = Call::get(format!("/cut?{query}&timeout_ms={timeout_ms}"));
        self.call(&CutRequest { call, timeout }).await
    }

    /// The branches of each group. A watch may continue from a position only while the branch that was
    /// current there still reaches it; otherwise the cluster's disks have been rolled back.
    ///
    /// # Errors
    /// See [`Error`]; `forbidden` unless the token may read every key; `invalid` below cluster version 7.
    pub async fn branches(&self) -> Result<BranchesBody, Error> {
        self.admin(Method::GET, "/branches", None::<&()>).await
    }

    /// The keys that begin with `prefix` at one moment during the call, in byte order. They show no
    /// half of a transaction, and must fit into memory. If they keep changing, the cluster pauses
    /// writes briefly. The client's timeout applies to each request, not to the whole.
    ///
    /// # Errors
    /// See [`Error`]; `snapshot_lost` only if several scans in a row lose their snapshot. Below
    /// cluster version 7: `timed_out` if the keys keep changing and the token has prefixes;
    /// `compacted` if the nodes forget changes faster than the client reads.
    pub async fn snapshot(&self, prefix: &[u8]) -> Result<Vec<Item>, Error> {
        let (mut restarts, mut scans) = (Restarts::default(), 1);
        loop {
            match self.try_snapshot(prefix).await {
                Err(Error::Refused(body))
                    if body.code == ErrorKind::Compacted && scans < SCANS_MAX =>
                {
                    scans += 1;
                }
                Err(error) if restarts.allow(&error) => {}
                result => return result,
            }
        }
    }

    async fn try_snapshot(&self, prefix: &[u8]) -> Result<Vec<Item>, Error> {
        let mut scan = self.scan_all(prefix, Consistency::Linearizable);
        let mut items = scan.next(PAGE_ITEMS).await?.unwrap_or_default();
        if !scan.is_snapshot() {
            return Replica::scan(self, prefix, scan, items)
                .await?
                .into_snapshot()
                .await;
        }
        while let Some(page) = scan.next(PAGE_ITEMS).await? {
            items.extend(page);
        }
        Ok(items)
    }
}

impl<'a> Replica<'a> {
    /// Brings the replica to one moment, and returns its items.
    async fn into_snapshot(mut self) -> Result<Vec<Item>, Error> {
        let probe = Cut::Probe(Bytes::copy_from_slice(self.prefix));
        for _ in 0..ROUNDS_MAX {
            // The watch comes after both probes, so that its delay does not count as busy time.
            let first = self.take_cut(&probe).await?;
            let second = self.take_cut(&probe).await?;
            let newest = self.advance(&second).await?;
            let has_event = first
                .iter()
                .any(|at| newest.get(&at.group) > Some(&at.index));
            // An expiry has no event, but another client may have seen it and acted on it.
            let expires = |item: &Item| is_alive(item, &first) && !is_alive(item, &second);
            if !has_event && !self.items.values().any(expires) {
                return Ok(self.into_items(&second));
            }
        }
        let moment = self
            .take_cut(&Cut::Moment)
            .await
            .map_err(explain_forbidden)?;
        self.advance(&moment).await?;
        Ok(self.into_items(&moment))
    }

    /// Reads the rest of `scan`, whose first page is `scanned`.
    async fn scan(
        client: &'a Client,
        prefix: &'a [u8],
        mut scan: Scan,
        mut scanned: Vec<Item>,
    ) -> Result<Self, Error> {
        let position = cursor::parse(&scan.cursor()).unwrap_or_default();
        if position.is_empty() {
            return Err(foreign("a node", "a scan page without positions"));
        }
        let mut replica = Self {
            client,
            prefix,
            items: BTreeMap::new(),
            watch: client.watch(prefix, &scan.cursor()).without_expiries(),
            position,
            held: Vec::new(),
        };
        // No cut is taken yet, so only the last event of each key matters.
        let mut changes = BTreeMap::new();
        // One future for all pages: the end of each would cancel a watch that is still connecting.
        let mut rest = pin!(async move {
            while let Some(items) = scan.next(PAGE_ITEMS).await? {
                scanned.extend(items);
            }
            Ok::<_, Error>(scanned)
        });
        let scanned = loop {
            match replica.watch.next_during(rest.as_mut()).await? {
                Break(scanned) => break scanned?,
                Continue(watched) => replica.hold(watched)?,
            }
            changes.extend(
                replica
                    .held
                    .drain(..)
                    .map(|event| (event.key.clone(), event)),
            );
        };
        replica.items = scanned
            .into_iter()
            .map(|item| (item.key.clone(), item))
            .collect();
        // An event may replace a newer item. That item's own event then follows, below any cut.
        changes.into_values().for_each(|event| replica.apply(event));
        Ok(replica)
    }

    /// Takes a cut. If that is slow, as when it waits for a pause, the watch is read meanwhile.
    async fn take_cut(&mut self, kind: &Cut) -> Result<Vec<GroupPosition>, Error> {
        let client = self.client;
        let mut cut = pin!(client.cut(kind));
        if let Ok(positions) = timeout(QUICK_CUT, cut.as_mut()).await {
            return positions;
        }
        loop {
            match self.watch.next_during(cut.as_mut()).await? {
                Break(positions) => return positions,
                Continue(watched) => self.hold(watched)?,
            }
        }
    }

    fn hold(&mut self, watched: Watched) -> Result<(), Error> {
        self.position = cursor::parse(&watched.cursor).map_err(|error| foreign("a node", error))?;
        self.held.extend(watched.events);
        Ok(())
    }

    /// Applies the events up to `cut`, which was taken after the scan. Returns the index of the
    /// newest one in each group.
    async fn advance(
        &mut self,
        cut: &[GroupPosition],
    ) -> Result<BTreeMap<GroupId, LogIndex>, Error> {
        // Only one group has the keys of a tag, and the scan may know no other position.
        let only = shard_of_prefix(self.prefix).map(|shard| group_of(shard, cut.len()));
        let groups = only.map_or(cut, |group| &cut[group..=group]);
        let target: Vec<_> = groups.iter().map(|at| (at.group, at.index)).collect();
        let timeout = self.client.config().timeout;
        let mut deadline = Instant::now() + timeout;
        while let lag @ 1.. = self.lag(&target) {
            let watched = timeout_at(deadline, self.watch.next_until(&target)).await;
            self.hold(watched.map_err(|_elapsed| stalled())??)?;
            if self.lag(&target) < lag {
                deadline = Instant::now() + timeout;
            } else if Instant::now() >= deadline {
                return Err(stalled());
            }
        }
        let mut newest = BTreeMap::new();
        for event in std::mem::take(&mut self.held) {
            if Some(event.version.index) <= cursor::index_of(&target, event.group) {
                newest.insert(event.group, event.version.index);
                self.apply(event);
            } else {
                self.held.push(event);
            }
        }
        // An open response may report a position without events only after seconds.
        self.watch = self
            .client
            .watch(self.prefix, &cursor::format(&self.position))
            .without_expiries();
        Ok(newest)
    }

    fn apply(&mut self, event: WatchEvent) {
        let Change::Put { value, expires_at } = event.change else {
            self.items.remove(&event.key);
            return;
        };
        let item = Item {
            key: event.key.clone(),
            value,
            version: event.version,
            expires_at,
        };
        self.items.insert(event.key, item);
    }

    /// The number of log entries between the replica and `target`.
    fn lag(&self, target: &[(GroupId, LogIndex)]) -> u64 {
        let of_group = |(group, index): &(GroupId, LogIndex)| {
            let reached = cursor::index_of(&self.position, *group).unwrap_or_default();
            index.0.saturating_sub(reached.0)
        };
        target.iter().map(of_group).fold(0, u64::saturating_add)
    }

    fn into_items(self, cut: &[GroupPosition]) -> Vec<Item> {
        let items = self.items.into_values();
        items.filter(|item| is_alive(item, cut)).collect()
    }
}

impl Rpc for CutRequest {
    type Output = Vec<GroupPosition>;

    fn target(&self) -> Target {
        self.call.target
    }

    fn is_write(&self) -> bool {
        false
    }

    fn attempt_timeout(&self) -> Option<Duration> {
        Some(self.timeout)
    }

    fn http(&self) -> Call {
        self.call.clone()
    }

    fn of_http(_endpoint: &str, answer: Answer) -> Result<Self::Output, String> {
        let body: Result<CutBody, _> = serde_json::from_slice(&answer.body);
        body.map_err(|why| why.to_string())?.into_positions()
    }
}

/// Whether `item` has not expired by the time of its own group.
fn is_alive(item: &Item, cut: &[GroupPosition]) -> bool {
    let now = || cut[group_of(shard_of(&item.key), cut.len())].time;
    item.expires_at.is_none_or(|at| at > now())
}

/// The token may read the prefix, so the caller made no mistake, and a later call may succeed.
fn explain_forbidden(error: Error) -> Error {
    match error {
        Error::Refused(body) if body.code == ErrorKind::Forbidden => {
            let why = "the keys kept changing, and a token with prefixes may not pause writes for a \
                       snapshot; wait for fewer writes, or use a token that may read every key";
            ErrorBody::rejected(ErrorKind::TimedOut, why).into()
        }
        other => other,
    }
}

fn stalled() -> Error {
    let why = "the snapshot's watch did not reach the cut in every group";
    ErrorBody::rejected(ErrorKind::TimedOut, why).into()
}

/// The longest attempt at a cut that may pause the cluster.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(30);
/// A cut usually takes less than this, and a quiet prefix then needs no watch at all.
const QUICK_CUT: Duration = Duration::from_secs(1);
/// The rounds of probes before a snapshot asks for a pause.
const ROUNDS_MAX: u32 = 3;
/// How often a snapshot scans, if the changes since its scan are no longer kept.
const SCANS_MAX: u32 = 3;
const PAGE_ITEMS: u32 = 1_000;

#[cfg(test)]
mod tests;
