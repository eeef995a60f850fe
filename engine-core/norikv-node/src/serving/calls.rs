//! Decides what serves each call, and turns those for one group into its work. The call has passed the limits.

use alloc::boxed::Box;

use norikv_protocol::{
    Admin, BranchId, Call, Consistency, Count, Cut, Delete, DeleteRange, Execute, Expiry, Get,
    GetGroup, Idempotency, Increment, Put, Scan, ScanShards, SnapshotLease, SnapshotScan, Watch,
    cluster_version, namespace,
};
use norikv_types::GroupId;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::base::context::Context;
use crate::command::{Command, Operation};
use crate::wire::{NamespaceRead, Work};

/// What serves a call.
pub(crate) enum Route {
    /// One request to one group.
    Group(GroupId, Work),
    Admin(Admin),
    /// This node's copy of the map.
    Map,
    /// A task that reads or changes the map in its group.
    MapTask(Call),
    Watch(Watch),
    Scan(Scan),
    Read(ReadCall),
    Namespace(Box<namespace::Request>),
}

/// A call for the [consistent reads](crate::reads).
pub(crate) enum ReadCall {
    Scan(Box<SnapshotScan>),
    Lease(SnapshotLease),
    /// A cut at one moment, which has whole transactions too.
    Cut,
}

/// `version` is the cluster version at which the node serves.
pub(crate) fn classify(cx: &Context, version: u16, call: Call) -> Route {
    let is_gated = cfg!(debug_assertions)
        && (call.requirement()).is_some_and(|(_, needed)| needed > cluster_version::MIN);
    let (group, work) = match call {
        Call::Put(call) => put(cx, call),
        Call::Delete(call) => delete(cx, call),
        Call::Increment(call) => increment(cx, call),
        Call::DeleteRange(call) => delete_range(cx, call),
        Call::Execute(call) => execute(cx, call),
        Call::Get(call) => get(cx, call),
        Call::GetGroup(call) => get_group(cx, call),
        Call::ScanShards(call) => scan_shards(cx, call),
        Call::Count(call) => count(cx, call),
        Call::Cut(Cut::Moment | Cut::WholeTransactions)
            if version >= cluster_version::SNAPSHOT_READS =>
        {
            return Route::Read(ReadCall::Cut);
        }
        Call::Cut(cut) => (GroupId(0), Work::Cut(cut)),
        Call::Turn(turn) => (cx.group_of(&turn.key), Work::Turn(turn)),
        Call::Branches(group) => (group, Work::Branches),
        Call::StartBranch(group) => (group, start_branch(cx)),
        Call::ListNamespaces(group) => (group, list_namespaces(version)),
        Call::Admin(admin) => return Route::Admin(admin),
        Call::Map => return Route::Map,
        Call::ChangeMap(_) | Call::Leaders | Call::SetLeaders(_) => return Route::MapTask(call),
        Call::Watch(watch) => return Route::Watch(watch),
        Call::Scan(scan) => return Route::Scan(scan),
        Call::SnapshotScan(read) => return Route::Read(ReadCall::Scan(read)),
        Call::SnapshotLease(lease) => return Route::Read(ReadCall::Lease(lease)),
        Call::Namespace(request) => return Route::Namespace(request),
    };
    debug_assert!(
        (work.command()).is_none_or(|command| Command::version_needed(command) <= Some(version)),
        "an older replica cannot read this command, so `Call::requirement` must name a cluster version"
    );
    debug_assert!(
        is_gated || work.is_known_to_every_peer(),
        "an older peer cannot decode this work, so `Call::requirement` must name a cluster version"
    );
    Route::Group(group, work)
}

/// The level at which each group is read. An older peer could not decode `PerGroup`.
pub(crate) fn of_group(consistency: Consistency) -> Consistency {
    if consistency == Consistency::PerGroup {
        Consistency::Linearizable
    } else {
        consistency
    }
}

fn get(cx: &Context, Get { key, consistency }: Get) -> (GroupId, Work) {
    (
        cx.group_of(&key),
        Work::Get {
            key,
            consistency: of_group(consistency),
        },
    )
}

fn get_group(cx: &Context, get: GetGroup) -> (GroupId, Work) {
    let group = cx.group_of(&get.keys[0]);
    let work = Work::GetGroup {
        keys: get.keys,
        keys_only: get.keys_only,
        consistency: Consistency::Linearizable,
    };
    (group, work)
}

fn scan_shards(cx: &Context, scan: ScanShards) -> (GroupId, Work) {
    let work = Work::ScanShards {
        shard: scan.shard,
        prefix: scan.prefix,
        after: scan.after,
        limit: scan.limit,
        consistency: of_group(scan.consistency),
    };
    (cx.router.group_of(scan.shard), work)
}

fn count(cx: &Context, Count { walk, consistency }: Count) -> (GroupId, Work) {
    let (group, walk) = (cx.router.group_of(walk.start.shard), Box::new(walk));
    (
        group,
        Work::Count {
            walk,
            consistency: of_group(consistency),
        },
    )
}

fn list_namespaces(cluster_version: u16) -> Work {
    Work::Namespace(Box::new(NamespaceRead::list(cluster_version)))
}

fn start_branch(cx: &Context) -> Work {
    // The boot id is random, and no rollback of a disk brings it back.
    let id = xxh3_64_with_seed(&cx.now.as_nanos().to_le_bytes(), cx.config.boot);
    Work::Write {
        command: Command::new(Operation::StartBranch(BranchId(id)), None).encode(),
        repeatable: true,
    }
}

fn put(cx: &Context, put: Put) -> (GroupId, Work) {
    let (ttl_ms, until) = match put.expiry {
        Expiry::AfterMs(ttl_ms) => (Some(ttl_ms), None),
        Expiry::At(at) => (Some(at.0.saturating_sub(cx.wall().0)), Some(at)),
        Expiry::Never => (None, None),
        _ => unreachable!("the limits reject other kinds of expiry"),
    };
    let operation = Operation::Put {
        key: put.key,
        value: put.value,
        expect: put.expect,
        ttl_ms,
    };
    let age_ms = put.idempotency.age_ms;
    let mut command = command_of(operation, put.idempotency);
    if let Some(at) = until {
        command = command.until(at);
    }
    route(cx, &command, age_ms)
}

fn delete(cx: &Context, delete: Delete) -> (GroupId, Work) {
    let Delete {
        key,
        expect,
        idempotency,
    } = delete;
    write(cx, Operation::Delete { key, expect }, idempotency)
}

fn increment(cx: &Context, increment: Increment) -> (GroupId, Work) {
    let Increment {
        key,
        by,
        idempotency,
    } = increment;
    write(cx, Operation::Increment { key, by }, idempotency)
}

fn delete_range(cx: &Context, delete: DeleteRange) -> (GroupId, Work) {
    let (up_to, walk) = (delete.up_to, Box::new(delete.walk));
    write(
        cx,
        Operation::DeleteRange { up_to, walk },
        delete.idempotency,
    )
}

fn execute(cx: &Context, execute: Execute) -> (GroupId, Work) {
    let operation = Operation::Execute {
        lead_ms: 0,
        value_bytes_max: cx.config.limits.value_bytes_max,
        txn: Box::new(execute.txn),
    };
    write(cx, operation, execute.idempotency)
}

fn write(cx: &Context, operation: Operation, idempotency: Idempotency) -> (GroupId, Work) {
    let age_ms = idempotency.age_ms;
    route(cx, &command_of(operation, idempotency), age_ms)
}

fn command_of(operation: Operation, idempotency: Idempotency) -> Command {
    let mut command = Command::new(operation, idempotency.key);
    command.tenant = command.idempotency.is_some().then_some(idempotency.tenant);
    command.tracked = command.operation.may_remove();
    command
}

/// Encodes a command whose idempotency key has this age, for the group that must run it.
fn route(cx: &Context, command: &Command, age_ms: Option<u64>) -> (GroupId, Work) {
    let mut groups = command.operation.keys().map(|key| cx.group_of(key));
    let first = match (&command.operation, groups.next()) {
        (Operation::DeleteRange { walk, .. }, _) => cx.router.group_of(walk.start.shard),
        (_, Some(first)) => first,
        (_, None) => unreachable!("a checked write names a key"),
    };
    let lowest_other = groups.filter(|group| *group != first).min();
    let repeatable = command.idempotency.is_some();
    let command = command.encode_since(age_ms);
    // With keys in several groups it needs two-phase commit, which the lowest of them coordinates.
    match lowest_other {
        None => (
            first,
            Work::Write {
                command,
                repeatable,
            },
        ),
        Some(other) => (
            first.min(other),
            Work::Coordinate {
                command,
                repeatable,
            },
        ),
    }
}
