//! Carries out operations on keys.
//!
//! **Invariant: a write that depends on a key's current state happens only if the key still has the
//! version that was read.** Otherwise the operation is retried.

use core::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use norikv_frontend::Service;
use norikv_protocol::{Answer, Call, Consistency, Delete, Expect, Failure, Get, Increment, Put};
use norikv_types::{ErrorKind, Version};
use tokio::time::Instant;

use crate::command::Data;
use crate::operation::{Change, Entry, Expiry, Operation};
use crate::reply::Reply;

/// A key as it was read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct KeyState {
    /// `None` if the key does not exist.
    pub(crate) version: Option<Version>,
    pub(crate) entry: Option<Entry>,
}

/// Executes the per-key operations of a command, some of them concurrently. The command as a whole
/// is not atomic.
pub(crate) async fn run<S: Service>(node: &S, data: &Data) -> Reply {
    let (mut replies, mut size) = (Vec::new(), 0);
    for parts in data.parts.chunks(CONCURRENCY_MAX) {
        let parts = parts
            .iter()
            .map(|(key, operation)| run_one(node, key, operation));
        for reply in join_all(parts).await {
            let reply = reply.unwrap_or_else(Reply::from);
            size += reply.size();
            replies.push(reply);
        }
        if size > REPLY_BYTES_MAX {
            return too_long();
        }
    }
    data.answer(replies)
}

/// Carries out one operation.
async fn run_one<S: Service>(
    node: &S,
    key: &Bytes,
    operation: &Operation,
) -> Result<Reply, Failure> {
    let deadline = Instant::now() + COMMAND_TIMEOUT;
    if let Operation::Add(by) = operation {
        let call = Call::Increment(Increment::new(key.clone(), *by));
        return match node.call(call, COMMAND_TIMEOUT).await? {
            Answer::Counted { value, .. } => Ok(Reply::Integer(value)),
            _ => Err(unexpected_answer()),
        };
    }
    loop {
        let (seen, expect) = if operation.reads() {
            let seen = read(node, key, left(deadline)).await?;
            let expect = seen.version.map_or(Expect::Absent, Expect::Version);
            (seen, expect)
        } else {
            (KeyState::default(), Expect::Any)
        };
        let (reply, change) = operation.apply(seen.entry.as_ref(), node.cluster_time());
        let Some(change) = change else {
            return Ok(reply);
        };
        match node
            .call(write(key.clone(), change, expect), left(deadline))
            .await
        {
            Ok(_written) => return Ok(reply),
            Err(failure) if failure.kind == ErrorKind::PreconditionFailed => {}
            Err(failure) => return Err(failure),
        }
    }
}

/// Reads a key with linearizable consistency.
pub(crate) async fn read<S: Service>(
    node: &S,
    key: &Bytes,
    timeout: Duration,
) -> Result<KeyState, Failure> {
    let call = Call::Get(Get::new(key.clone(), Consistency::Linearizable));
    match node.call(call, timeout).await? {
        Answer::Value {
            value,
            version,
            expires_at,
        } => {
            let expiry = expires_at.map_or(Expiry::Never, Expiry::At);
            Ok(KeyState {
                version: Some(version),
                entry: Some(Entry { value, expiry }),
            })
        }
        Answer::Absent => Ok(KeyState::default()),
        _ => Err(unexpected_answer()),
    }
}

fn write(key: Bytes, change: Change, expect: Expect) -> Call {
    let Change::Put(Entry { value, expiry }) = change else {
        return Call::Delete(Delete::new(key).with_expect(expect));
    };
    let expiry = match expiry {
        Expiry::At(at) => norikv_protocol::Expiry::At(at),
        Expiry::In(ms) => norikv_protocol::Expiry::AfterMs(ms),
        Expiry::Never => norikv_protocol::Expiry::Never,
    };
    Call::Put(Put::new(key, value).with_expect(expect).with_expiry(expiry))
}

/// The time left until `deadline`.
pub(crate) fn left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now())
}

pub(crate) fn unexpected_answer() -> Failure {
    Failure::refused(ErrorKind::Internal, "unexpected answer type")
}

pub(crate) fn too_long() -> Reply {
    Reply::error(format_args!(
        "the answer is over the limit of {REPLY_BYTES_MAX} bytes; ask for less at once"
    ))
}

/// How long a command may take.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of keys of one command, or commands of one client, that are processed
/// concurrently.
pub(crate) const CONCURRENCY_MAX: usize = 32;
/// The approximate maximum size of a reply, in bytes.
pub(crate) const REPLY_BYTES_MAX: usize = 32 << 20;

#[cfg(test)]
mod tests;
