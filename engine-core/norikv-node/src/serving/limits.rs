//! Checks that reject a call before any work is done for it.
//!
//! **Invariant: a call that passes here can be stored**: its command is within the bounds of the
//! state machine, and its keys are in one group unless it allows several.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use bytes::Bytes;
use norikv_placement::{SHARD_COUNT, shard_of_prefix};
use norikv_protocol::{
    Action, Bounds, Call, Count, Cut, Delete, DeleteRange, Execute, Expiry, Failure, Get,
    Increment, Scan, Turn, Txn, Watch,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, ShardId};

use crate::PortError;
use crate::base::context::Context;
use crate::command::Command;
use crate::membership::bootstrap::Bootstrap;
use crate::membership::map::MapCopy;
use crate::wire::{Request, Work};

/// Checks a call against the limits and the cluster version.
pub(crate) fn check(
    cx: &Context,
    bootstrap: &Bootstrap,
    map: &MapCopy,
    call: &Call,
) -> Result<(), Failure> {
    let version = map.serving_version(cx, bootstrap);
    if let Some((feature, needed)) = call.requirement().filter(|(_, needed)| version < *needed) {
        return Err(map.upgrade_needed(cx, bootstrap, feature, needed));
    }
    let idempotency = call.idempotency();
    if idempotency.is_some_and(|given| given.key.is_none() && given.age_ms.is_some()) {
        let message = "an idempotency key age requires an idempotency key";
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    match call {
        Call::Put(put) => {
            check_key(cx, &put.key)?;
            check_value(cx, &put.value)?;
            check_expiry(put.expiry)?;
        }
        Call::Delete(Delete { key, .. })
        | Call::Increment(Increment { key, .. })
        | Call::Turn(Turn { key, .. })
        | Call::Get(Get { key, .. }) => check_key(cx, key)?,
        Call::GetGroup(get) => {
            if !(1..=Txn::STEPS_MAX).contains(&get.keys.len()) {
                let message = format!("a get must have 1 to {} keys", Txn::STEPS_MAX);
                return Err(Failure::rejected(ErrorKind::Invalid, message));
            }
            get.keys.iter().try_for_each(|key| check_key(cx, key))?;
            check_one_group(cx, call)?;
        }
        Call::Execute(execute) => {
            check_txn(cx, execute)?;
            if !execute.across_groups { check_one_group(cx, call)?; }
        }
        Call::Count(Count { walk, .. }) | Call::DeleteRange(DeleteRange { walk, .. }) => {
            check_shard(walk.start.shard)?;
        }
        Call::ScanShards(scan) => {
            check_limit(scan.limit)?;
            check_shard(scan.shard)?;
        }
        Call::Admin(_)
        | Call::Map
        | Call::ChangeMap(_)
        | Call::Cut(_)
        | Call::Leaders
        | Call::SnapshotLease(_)
        // Its own limits give a rejection, and not a failure.
        | Call::Namespace(_)
        | Call::SetLeaders(_) => {}
        Call::Scan(scan) => check_scan(cx, scan)?,
        Call::SnapshotScan(read) => {
            check_scan(cx, &read.scan)?;
            read.keys.iter().try_for_each(|key| check_key(cx, key))?;
        }
        Call::Watch(watch) => {
            check_limit(watch.limit)?;
            check_cursor(cx, &watch.cursor)?;
        }
        Call::ListNamespaces(group) | Call::Branches(group) | Call::StartBranch(group) => {
            if group.0 >= cx.router.groups() {
                let message = format!("this cluster has no {group}");
                return Err(Failure::rejected(ErrorKind::Invalid, message));
            }
        }
    }
    check_idempotency_key(cx, idempotency.and_then(|given| given.key.as_ref()))
}

/// The failure of a call or an option that the protocol has, and this node does not.
pub(crate) fn unsupported() -> Failure {
    let message = "this node does not support the request; upgrade it";
    Failure::rejected(ErrorKind::Invalid, message)
}

/// Cuts a prefix or a bound that is longer than any key. The call matches the same keys, and no
/// longer copies megabytes for every shard. Also cuts the step of a walk to its limit.
pub(crate) fn clamp(cx: &Context, mut call: Call) -> Call {
    let keys_max = if call.is_write() {
        DeleteRange::KEYS_MAX
    } else {
        Count::KEYS_MAX
    };
    let (prefix, after, bounds) = match &mut call {
        Call::Scan(scan) => range_of(scan),
        Call::SnapshotScan(read) => range_of(&mut read.scan),
        Call::ScanShards(scan) => (&mut scan.prefix, scan.after.as_mut(), None),
        Call::Watch(Watch { prefix, .. }) | Call::Cut(Cut::Probe(prefix)) => (prefix, None, None),
        Call::Count(Count { walk, .. }) | Call::DeleteRange(DeleteRange { walk, .. }) => {
            walk.limit = walk.limit.clamp(1, keys_max);
            (
                &mut walk.prefix,
                walk.start.after.as_mut(),
                Some(&mut walk.bounds),
            )
        }
        Call::Put(_)
        | Call::Delete(_)
        | Call::Increment(_)
        | Call::Execute(_)
        | Call::Get(_)
        | Call::GetGroup(_)
        | Call::SnapshotLease(_)
        | Call::Cut(_)
        | Call::Turn(_)
        | Call::Namespace(_)
        | Call::ListNamespaces(_)
        | Call::Branches(_)
        | Call::StartBranch(_)
        | Call::Admin(_)
        | Call::Map
        | Call::ChangeMap(_)
        | Call::Leaders
        | Call::SetLeaders(_) => return call,
    };
    let bounds = bounds
        .into_iter()
        .flat_map(|range| range.from.iter_mut().chain(&mut range.to));
    // With one byte more than the longest key, each compares to every key as before.
    for bytes in bounds.chain(after).chain([prefix]) {
        cut(
            bytes,
            (cx.config.limits.key_bytes_max as usize).saturating_add(1),
        );
    }
    call
}

/// The prefix of a scan, the key after which it begins, and its bounds.
const fn range_of(scan: &mut Scan) -> (&mut Bytes, Option<&mut Bytes>, Option<&mut Bounds>) {
    let bounds = Some(&mut scan.listing.bounds);
    (&mut scan.prefix, scan.after.as_mut(), bounds)
}

/// The group of all keys that begin with `prefix`, if the prefix has a whole tag.
pub(crate) fn group_of_prefix(cx: &Context, prefix: &[u8]) -> Option<GroupId> {
    shard_of_prefix(prefix).map(|shard| cx.router.group_of(shard))
}

/// The groups that may have keys with `prefix`, ascending. A scan's bounds do not narrow them, since its cursor must
/// serve a watch of the whole prefix.
pub(crate) fn groups_of_prefix(cx: &Context, prefix: &[u8]) -> Vec<GroupId> {
    match group_of_prefix(cx, prefix) {
        Some(group) => alloc::vec![group],
        None => cx.data_groups().collect(),
    }
}

/// The groups of `keys`, ascending.
pub(crate) fn groups_of_keys(cx: &Context, keys: &[Bytes]) -> Vec<GroupId> {
    let groups = BTreeSet::from_iter(keys.iter().map(|key| cx.group_of(key)));
    groups.into_iter().collect()
}

fn check_scan(cx: &Context, scan: &Scan) -> Result<(), Failure> {
    check_limit(scan.limit)?;
    if let Some(delimiter) = &scan.listing.delimiter {
        if delimiter.is_empty() {
            let message = "the delimiter is empty";
            return Err(Failure::rejected(ErrorKind::Invalid, message));
        }
        let bytes_max = cx.config.limits.key_bytes_max;
        within("a delimiter", delimiter.len(), bytes_max)?;
    }
    check_cursor(cx, &scan.cursor)?;
    let groups = cx.router.groups();
    let named: BTreeSet<GroupId> = scan.cursor.iter().map(|(group, _)| *group).collect();
    if !named.is_empty() && named.len() as u64 != u64::from(groups) {
        let named = named.len();
        let message = format!("the previous page's cursor has {named} of {groups} groups");
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    Ok(())
}

fn check_limit(limit: u32) -> Result<(), Failure> {
    if limit == 0 {
        let message = "the limit must be at least 1";
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    Ok(())
}

fn check_shard(shard: ShardId) -> Result<(), Failure> {
    if shard.0 >= SHARD_COUNT {
        let message = format!("there is no {shard}, only {SHARD_COUNT} shards");
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    Ok(())
}

fn check_cursor(cx: &Context, cursor: &[(GroupId, LogIndex)]) -> Result<(), Failure> {
    let groups = cx.router.groups();
    if let Some((group, _)) = cursor.iter().find(|(group, _)| group.0 >= groups) {
        let message = format!("the cursor names {group}, there are {groups} groups");
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    Ok(())
}

/// Rejects every call at a node that has `halted`, was removed, or is not yet part of a cluster.
pub(crate) fn check_serving(
    cx: &Context,
    bootstrap: &Bootstrap,
    map: &MapCopy,
    halted: Option<&PortError>,
) -> Result<(), Failure> {
    if halted.is_none() && cx.is_undecided() {
        return Err(bootstrap.undecided_failure(cx, ErrorKind::NoLeader));
    }
    if halted.is_some() || map.is_dismissed() {
        return Err(final_failure(cx, halted, Applied::No));
    }
    Ok(())
}

/// The failure of every call at a node that has `halted`, or else was removed from the cluster.
pub(crate) fn final_failure(cx: &Context, halted: Option<&PortError>, applied: Applied) -> Failure {
    let own = cx.config.id;
    let (kind, message) = match halted {
        Some(error) => (error.error_kind(), format!("{own} stopped: {error}")),
        None => (
            ErrorKind::NoLeader,
            format!("{own} was removed from the cluster"),
        ),
    };
    Failure::new(kind, applied, message)
}

/// Rejects a peer's request for an unknown group, or with a command that a member may be unable to read.
/// `version` is the cluster's.
pub(crate) fn check_request(cx: &Context, version: u16, request: &Request) -> Result<(), Failure> {
    if let Some(command) = request.work.command() {
        check_format(version, command)?;
    }
    let exist = |groups: &[GroupId]| {
        groups.is_sorted_by(|one, next| one < next)
            && groups
                .last()
                .is_some_and(|last| last.0 < cx.router.groups())
    };
    let has_groups = match &request.work {
        Work::ScanGroups(scan) => exist(&scan.groups),
        Work::Visit(visit) => visit.groups.is_empty() || exist(&visit.groups),
        Work::PausedAttempt(pause) => exist(&pause.target.groups),
        // A catch-up skips the groups that have no replica here. Other work names only the request's group.
        Work::Write { .. }
        | Work::Get { .. }
        | Work::GetGroup { .. }
        | Work::Scan { .. }
        | Work::List { .. }
        | Work::ScanShards { .. }
        | Work::Count { .. }
        | Work::Watch { .. }
        | Work::WatchWithExpiries { .. }
        | Work::CatchUp(_)
        | Work::Change { .. }
        | Work::Transfer { .. }
        | Work::Coordinate { .. }
        | Work::Resolve(_)
        | Work::Cut(_)
        | Work::Position { .. }
        | Work::Turn(_)
        | Work::Namespace(_)
        | Work::Branches
        | Work::ListUnlocked(_)
        | Work::Timers { .. }
        | Work::Confirm(_)
        | Work::ConfirmGroups(_)
        | Work::ReadGroups(_)
        | Work::Reserve => true,
    };
    if !cx.has_group(request.group) || !has_groups {
        let message = "the group does not exist here";
        return Err(Failure::rejected(ErrorKind::Internal, message));
    }
    Ok(())
}

/// In the log, such a command would stop every replica that does not know its format.
fn check_format(version: u16, command: &[u8]) -> Result<(), Failure> {
    match Command::version_needed(command) {
        None => {
            let message = "the command has a format that this node does not know";
            Err(Failure::rejected(ErrorKind::Internal, message))
        }
        Some(needed) if version < needed => {
            // The sender's copy of the map is probably newer, so it should try again.
            let message = format!("this node has not yet learned of cluster version {needed}");
            Err(Failure::rejected(ErrorKind::NoLeader, message))
        }
        Some(_) => Ok(()),
    }
}

fn check_key(cx: &Context, key: &Bytes) -> Result<(), Failure> {
    if key.is_empty() {
        return Err(Failure::rejected(ErrorKind::Invalid, "the key is empty"));
    }
    within("a key", key.len(), cx.config.limits.key_bytes_max)
}

fn check_value(cx: &Context, value: &Bytes) -> Result<(), Failure> {
    within("a value", value.len(), cx.config.limits.value_bytes_max)
}

fn check_idempotency_key(cx: &Context, key: Option<&Bytes>) -> Result<(), Failure> {
    let Some(key) = key else { return Ok(()) };
    if key.is_empty() {
        let message = "the idempotency key is empty";
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    let max = cx.config.limits.idempotency_bytes_max;
    within("an idempotency key", key.len(), max)
}

fn check_txn(cx: &Context, execute: &Execute) -> Result<(), Failure> {
    let txn = &execute.txn;
    let steps_max = if execute.is_bulk {
        Txn::BULK_STEPS_MAX
    } else {
        Txn::STEPS_MAX
    };
    let (steps, comparisons) = (txn.steps().count(), txn.comparisons().count());
    if steps + comparisons == 0 {
        let message = "the transaction has neither comparisons nor steps";
        return Err(Failure::rejected(ErrorKind::Invalid, message));
    }
    for (what, count, max) in [
        ("steps", steps, steps_max),
        ("comparisons", comparisons, 3 * steps_max),
    ] {
        if count > max {
            let message = format!("a transaction of {count} {what} is over the limit of {max}");
            return Err(Failure::rejected(ErrorKind::TooLarge, message));
        }
    }
    txn.keys().try_for_each(|key| check_key(cx, key))?;
    txn.values().try_for_each(|value| check_value(cx, value))?;
    for step in txn.steps() {
        if let Action::SetExpiry(expiry)
        | Action::Put {
            expiry: Some(expiry),
            ..
        } = step.action
        {
            check_expiry(expiry)?;
        }
    }
    within("a transaction", txn.bytes(), TRANSACTION_BYTES_MAX)
}

/// Rejects a call whose keys are in several groups.
fn check_one_group(cx: &Context, call: &Call) -> Result<(), Failure> {
    let mut keys = call.keys();
    let first = keys.next().map(|key| cx.group_of(key));
    if keys.all(|key| Some(cx.group_of(key)) == first) {
        return Ok(());
    }
    let mut shards: Vec<_> = call.keys().map(|key| cx.router.shard_of(key)).collect();
    shards.sort_unstable();
    shards.dedup();
    let mut message = String::from("the keys are in several groups");
    let mut separator = ':';
    for shard in shards {
        let group = cx.router.group_of(shard);
        // Writing to a string never fails.
        let _ = write!(message, "{separator} {shard} in {group}");
        separator = ',';
    }
    message += "; the request allows only one, since `across_groups` is false";
    Err(Failure::rejected(ErrorKind::SeveralGroups, message))
}

/// The limit in bytes for the page of `count` of all `groups`.
pub(crate) fn share_bytes(bytes_max: u32, count: usize, groups: u32) -> u32 {
    let count = u32::try_from(count).unwrap_or(groups);
    let of_one = (bytes_max / groups)
        .saturating_mul(PARTS_PER_PAGE)
        .min(bytes_max);
    let share = of_one
        .saturating_mul(count)
        .min(PAGE_BYTES_MAX.max(bytes_max));
    share.max(bytes_max.min(64 << 10))
}

/// Keeps the first `len` bytes. Copies them, so that the rest is freed.
fn cut(bytes: &mut Bytes, len: usize) {
    if bytes.len() > len {
        *bytes = Bytes::copy_from_slice(&bytes[..len]);
    }
}

fn within(what: &str, len: usize, max: u32) -> Result<(), Failure> {
    if len as u64 <= u64::from(max) {
        return Ok(());
    }
    let message = format!("{what} of {len} bytes is over the limit of {max} bytes");
    Err(Failure::rejected(ErrorKind::TooLarge, message))
}

fn check_expiry(expiry: Expiry) -> Result<(), Failure> {
    let message = match expiry {
        Expiry::AfterMs(0) => "the time to live must not be 0".into(),
        Expiry::At(at) if at > Command::END_MAX => {
            format!("expiry time {} ms is out of range", at.0)
        }
        Expiry::Never | Expiry::AfterMs(_) | Expiry::At(_) => return Ok(()),
        _ => return Err(unsupported()),
    };
    Err(Failure::rejected(ErrorKind::Invalid, message))
}

/// A merged page holds at most this many times [`Limits::scan_bytes_max`](crate::config::Limits).
pub(crate) const PARTS_PER_PAGE: u32 = 8;
/// The page of several groups must fit into a frame between two nodes.
const PAGE_BYTES_MAX: u32 = 8 << 20;
/// The maximum total size of a transaction's keys and values, in bytes.
const TRANSACTION_BYTES_MAX: u32 = 2 << 20;

const _: () = assert!(TRANSACTION_BYTES_MAX <= crate::state_machine::VALUE_BYTES_MAX);
