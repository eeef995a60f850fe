//! The audit log records changes of the cluster, range deletions and rejected requests.
//!
//! **Invariant: the rate of lines is bounded, and no other line displaces a change.** No line holds
//! a secret or its hash.
#![deny(clippy::wildcard_enum_match_arm)]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use norikv_api::{KeyRange, prefix_text};
use norikv_placement::{ClientCaId, MapChange, Token};
use norikv_protocol::namespace::{self, Action, Write};
use norikv_protocol::{Admin, Call, CorruptionState, Failure, KnownAccess, Response};
use norikv_types::{ErrorKind, NodeId};
use tracing::field::display;

use crate::{Caller, ClientConnection};

// A process has one log, so it has one limit for each kind of line.
static REJECTIONS: Limit = Limit::new("refusals", 20);
/// `cluster recover` changes every group at once.
static CHANGES: Limit = Limit::new("changes", 2_048);
/// Any writer can cause these. A million keys take about 250.
static DELETIONS: Limit = Limit::new("range deletions", 512);

/// Logs `rejection` if it concerns the client's rights.
pub(crate) fn rejected(
    caller: &Caller,
    connection: Option<&ClientConnection>,
    rejection: &Failure,
) {
    let is_denied = matches!(
        rejection.kind,
        ErrorKind::Unauthenticated | ErrorKind::Forbidden
    );
    if is_denied && REJECTIONS.allows() {
        let from = connection.map(|connection| display(connection.address()));
        let reason: String = rejection.message.chars().take(REASON_CHARS_MAX).collect();
        tracing::info!(target: "audit", token = %token_id(caller), from, reason, "rejected a request");
    }
}

/// A change of the cluster in progress. It is logged when it is dropped, so a client cannot hide
/// it by disconnecting.
pub(crate) struct Change {
    limit: &'static Limit,
    what: String,
    token: String,
    name: Option<String>,
    from: Option<std::net::IpAddr>,
    outcome: String,
}

impl Change {
    /// Returns `None` if `call` does not change the cluster.
    pub(crate) fn begin(
        call: &Call,
        caller: &Caller,
        access: &KnownAccess,
        connection: Option<&ClientConnection>,
    ) -> Option<Box<Self>> {
        let what = match call {
            Call::ChangeMap(change) => describe_change(change),
            Call::SetLeaders(leaders) => format!("set leaders {leaders}"),
            Call::Admin(admin) => describe_admin(admin)?,
            Call::Namespace(request) => describe_namespace(request)?,
            // `RangeWalk` logs a deletion once for all its steps.
            Call::Put(_)
            | Call::Delete(_)
            | Call::Increment(_)
            | Call::DeleteRange(_)
            | Call::Count(_)
            | Call::Get(_)
            | Call::Scan(_)
            | Call::SnapshotScan(_)
            | Call::SnapshotLease(_)
            | Call::ScanShards(_)
            | Call::Watch(_)
            | Call::Map
            | Call::Execute(_)
            | Call::Cut(_)
            | Call::Leaders
            | Call::Turn(_)
            | Call::GetGroup(_)
            | Call::ListNamespaces(_)
            | Call::Branches(_)
            | Call::StartBranch(_) => return None,
        };
        Some(Box::new(Self::new(what, caller, access, connection)))
    }

    /// One request of a range deletion.
    pub(crate) fn deletion(
        range: &KeyRange,
        caller: &Caller,
        access: &KnownAccess,
        connection: Option<&ClientConnection>,
    ) -> Self {
        let mut what = format!("delete prefix {:?}", prefix_text(&range.prefix));
        for (word, end) in [("from", &range.bounds.from), ("to", &range.bounds.to)] {
            what.extend(
                end.iter()
                    .map(|key| format!(" {word} {:?}", prefix_text(key))),
            );
        }
        let mut change = Self::new(what, caller, access, connection);
        change.limit = &DELETIONS;
        change
    }

    pub(crate) fn new(
        what: String,
        caller: &Caller,
        access: &KnownAccess,
        connection: Option<&ClientConnection>,
    ) -> Self {
        let is_proven =
            |token: &&Token| matches!(caller, Caller::Bearer(bearer) if bearer.is(token));
        Self {
            limit: &CHANGES,
            what,
            token: token_id(caller),
            name: caller
                .claimed(access)
                .filter(is_proven)
                .map(|token| token.name.clone()),
            from: connection.map(ClientConnection::address),
            outcome: "unknown: the client did not wait".to_owned(),
        }
    }

    /// Like [`end`](Self::end), for a call. Some answers report that nothing was changed.
    pub(crate) fn end_call(mut self, result: &Result<Response, Failure>) {
        match result.as_ref().ok().and_then(rejection_in) {
            Some(rejection) => self.outcome = rejection,
            None => self.end(result),
        }
    }

    pub(crate) fn end<T>(mut self, result: &Result<T, Failure>) {
        self.outcome = result
            .as_ref()
            .map_or_else(ToString::to_string, |_| "done".to_owned());
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        if self.limit.allows() {
            let Self {
                what,
                token,
                name,
                from,
                outcome,
                ..
            } = &*self;
            tracing::info!(target: "audit", %token, name, from = from.map(display), outcome, "{what:.CHANGE_CHARS_MAX$}");
        }
    }
}

fn rejection_in(reply: &Response) -> Option<String> {
    match reply {
        Response::Namespace(response) => {
            let rejection = response.result.as_ref().err()?;
            Some(format!("rejected: {rejection}"))
        }
        Response::Corruption(corruption) => (corruption.state != CorruptionState::Discarded)
            .then(|| "rejected: the group has no lost keys that can be discarded".to_owned()),
        Response::Written { .. }
        | Response::Value { .. }
        | Response::Absent
        | Response::Page(_)
        | Response::Counted { .. }
        | Response::Transacted { .. }
        | Response::Edited { .. }
        | Response::RangeCounted { .. }
        | Response::RangeDeleted { .. }
        | Response::Watched(_)
        | Response::Compacted { .. }
        | Response::Replicas(_)
        | Response::Map(_)
        | Response::Growth { .. }
        | Response::Timers { .. }
        | Response::Executed(_)
        | Response::Cut(_)
        | Response::Internal(_)
        | Response::Leaders(_)
        | Response::Salvaged(_)
        | Response::Turn { .. }
        | Response::Compared(_)
        | Response::SnapshotPage(_)
        | Response::Rebuilding { .. }
        | Response::Branches(_) => None,
    }
}

fn token_id(caller: &Caller) -> String {
    match caller {
        Caller::Anybody => "none".to_owned(),
        Caller::Bearer(bearer) => bearer.id().to_string(),
        Caller::Unreadable => "unreadable".to_owned(),
    }
}

fn describe_change(change: &MapChange) -> String {
    match change {
        MapChange::Invite { .. } => "invite a node".to_owned(),
        MapChange::Introduce(entry) => format!("introduce {}", entry.node),
        MapChange::Drain(node) => format!("drain {node}"),
        MapChange::Restore(node) => format!("restore {node}"),
        MapChange::Remove(node) => format!("remove {node}"),
        MapChange::GiveUp(node) => format!("give up {node}"),
        MapChange::SetReplication(replicas) => format!("set replication {replicas}"),
        MapChange::Pause(true) => "pause moves".to_owned(),
        MapChange::Pause(false) => "resume moves".to_owned(),
        MapChange::Rebalance => "rebalance".to_owned(),
        MapChange::Place { group, add, remove } => format!("move {group}: {}", moves(add, remove)),
        MapChange::Lead { group, node } => format!("transfer {group} to {node}"),
        MapChange::CreateToken(token) => format!(
            "create token {} {:?}: {}",
            token.id,
            token.name,
            rights(token)
        ),
        MapChange::RevokeToken(id) => format!("revoke token {id}"),
        MapChange::RetireNames(names) => format!("retire {} token names", names.len()),
        MapChange::AddClientCas(cas) => format!("add client CA {}", listed(cas.keys())),
        MapChange::RemoveClientCas(ids) => format!("remove client CA {}", listed(ids.iter())),
        MapChange::LimitRate(change) => {
            let rate = change.per_second.map_or(0, u32::from);
            format!(
                "set the rate limit of namespace {} to {rate}",
                change.namespace
            )
        }
        MapChange::SetAccess(mode) => format!("set access {mode:?}").to_lowercase(),
    }
}

fn listed<'a>(ids: impl Iterator<Item = &'a ClientCaId>) -> String {
    Vec::from_iter(ids.map(ToString::to_string)).join(", ")
}

/// `None` if it only reads.
fn describe_admin(admin: &Admin) -> Option<String> {
    Some(match admin {
        Admin::ChangeReplicas { group, add, remove } => {
            format!("move {group}: {}", moves(add, remove))
        }
        Admin::Transfer { group, to } => format!("transfer {group} to {to}"),
        Admin::Flush { group } => format!("flush {group}"),
        Admin::Recover { group, .. } => format!("recover {group}"),
        Admin::DiscardCorruption { group, .. } => format!("discard the corrupt keys of {group}"),
        Admin::Rebuild { group, source } => format!("rebuild {group} from {source}"),
        Admin::ListCorruption { .. } | Admin::Salvage { .. } | Admin::Compare { .. } => {
            return None;
        }
    })
}

fn describe_namespace(request: &namespace::Request) -> Option<String> {
    let write = match &request.action {
        Action::Write(write) => write,
        Action::Read(_) | Action::SerializableRead(_) | Action::Poll(_) | Action::Renew(_) => {
            return None;
        }
    };
    let verb = match write {
        Write::Create { .. } => "create",
        Write::Replace { .. } => "replace",
        Write::Configure(_) => "configure",
        Write::Drop { .. } => "drop",
        Write::Txn(_)
        | Write::Grant { .. }
        | Write::Revoke(_)
        | Write::Compact(_)
        | Write::Load(_)
        | Write::Open { .. }
        | Write::DelaySweep
        | Write::Restore { .. } => return None,
    };
    Some(format!("{verb} namespace {}", request.name))
}

fn moves(add: &[NodeId], remove: &[NodeId]) -> String {
    let [add, remove] = [add, remove].map(|nodes| Vec::from_iter(nodes.iter().map(|node| node.0)));
    format!("add {add:?}, remove {remove:?}")
}

fn rights(token: &Token) -> String {
    if let Some(name) = token.namespace() {
        return format!("{} namespace {name:?}", token.scope.word());
    }
    let prefixes = Vec::from_iter(token.prefixes.iter().map(|it| prefix_text(it)));
    match token.narrow_scope() {
        Some(scope) => scope.word().to_owned(),
        None if prefixes.is_empty() => token.scope.word().to_owned(),
        None => format!("{} {prefixes:?}", token.scope.word()),
    }
}

/// Allows a number of lines in each window, and then logs how many it left out.
struct Limit {
    kind: &'static str,
    lines_max: u64,
    seen: AtomicU64,
}

impl Limit {
    const fn new(kind: &'static str, lines_max: u64) -> Self {
        Self {
            kind,
            lines_max,
            seen: AtomicU64::new(0),
        }
    }

    fn allows(&'static self) -> bool {
        let seen = self.seen.fetch_add(1, Ordering::Relaxed);
        if seen == 0 {
            let window = Window(self);
            if let Ok(runtime) = tokio::runtime::Handle::try_current() {
                runtime.spawn(async move {
                    tokio::time::sleep(WINDOW).await;
                    drop(window);
                });
            }
        }
        seen < self.lines_max
    }
}

/// Ends a window when it is dropped, also if its runtime shuts down.
struct Window(&'static Limit);

impl Drop for Window {
    fn drop(&mut self) {
        let Limit {
            kind,
            lines_max,
            seen,
        } = self.0;
        if let omitted @ 1.. = seen.swap(0, Ordering::Relaxed).saturating_sub(*lines_max) {
            tracing::info!(target: "audit", "omitted {omitted} {kind}");
        }
    }
}

const WINDOW: Duration = Duration::from_secs(10);
const REASON_CHARS_MAX: usize = 300;
/// Enough for every valid token.
const CHANGE_CHARS_MAX: usize = 1_024;
