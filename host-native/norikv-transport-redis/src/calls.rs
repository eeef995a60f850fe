//! The calls to the node that commands share, and their limits.

use core::time::Duration;

use bytes::Bytes;
use norikv_frontend::Service;
use norikv_placement::{SHARD_COUNT, shard_of};
use norikv_protocol::{Answer, Call, Consistency, Edit, EditPlan, EditResult, Failure, Get, Item};
use norikv_types::{ErrorKind, ShardId};
use tokio::time::Instant;

/// Reads a key with linearizable consistency.
pub(crate) async fn get<S: Service>(
    node: &S,
    key: &Bytes,
    timeout: Duration,
) -> Result<Option<Item>, Failure> {
    let call = Call::Get(Get::new(key.clone(), Consistency::Linearizable));
    match node.call(call, timeout).await? {
        Answer::Value {
            value,
            version,
            expires_at,
        } => Ok(Some(Item {
            key: key.clone(),
            value,
            version,
            expires_at,
        })),
        Answer::Absent => Ok(None),
        _ => Err(unexpected_answer()),
    }
}

/// Has the state machine decide `plan`.
pub(crate) async fn edit<S: Service>(
    node: &S,
    plan: &EditPlan,
) -> Result<Vec<EditResult>, Failure> {
    match node.call(edit_call(plan), COMMAND_TIMEOUT).await? {
        Answer::Edited { results, .. } if results.len() == plan.steps.len() => Ok(results),
        _ => Err(unexpected_answer()),
    }
}

pub(crate) fn edit_call(plan: &EditPlan) -> Call {
    let mut edit = Edit::new(Vec::new());
    edit.plan.clone_from(plan);
    Call::Edit(edit)
}

pub(crate) fn shards_per_group(groups: u32) -> u16 {
    let groups = u16::try_from(groups).unwrap_or(SHARD_COUNT);
    SHARD_COUNT / groups.clamp(1, SHARD_COUNT)
}

/// The last shard of the group of `key`.
pub(crate) fn last_shard(key: &[u8], groups: u32) -> ShardId {
    let shards = shards_per_group(groups);
    ShardId((shard_of(key).0 / shards + 1) * shards - 1)
}

/// The time left until `deadline`.
pub(crate) fn left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now())
}

pub(crate) fn unexpected_answer() -> Failure {
    Failure::refused(ErrorKind::Internal, "unexpected answer type")
}

pub(crate) fn too_long() -> Failure {
    let why =
        format!("the answer is over the limit of {REPLY_BYTES_MAX} bytes; ask for less at once");
    Failure::refused(ErrorKind::TooLarge, why)
}

/// How long a call may take.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_secs(5);
/// The approximate maximum size of a reply, in bytes.
pub(crate) const REPLY_BYTES_MAX: usize = 32 << 20;
/// The node's limit on the parts of a transaction.
pub(crate) const STEPS_MAX: usize = 128;
pub(crate) const KEY_BYTES_MAX: u32 = 1_024;
pub(crate) const VALUE_BYTES_MAX: u32 = 1 << 20;
