//! Turns a call that concerns one group into the work for that group.

use norikv_types::GroupId;

use super::context::Context;
use crate::wire::Work;
use crate::{Call, Command, Operation};

/// The group and the work of a write, a get or a scan of shards. The call has passed the limits.
/// `version` is the cluster's.
pub(crate) fn work_of(cx: &Context, version: u16, call: Call) -> (GroupId, Work) {
    match call {
        Call::Get { key, consistency } => (cx.group_of(&key), Work::Get { key, consistency }),
        Call::ScanShards {
            shard,
            prefix,
            after,
            limit,
            consistency,
        } => {
            let work = Work::ScanShards {
                shard,
                prefix,
                after,
                limit,
                consistency,
            };
            (cx.router.group_of(shard), work)
        }
        // Older members cannot read commands that carry an age.
        Call::Aged { write, age_ms } => write_of(
            cx,
            *write,
            (version >= KEY_AGE_VERSION_MIN).then_some(age_ms),
        ),
        write => write_of(cx, write, None),
    }
}

fn write_of(cx: &Context, write: Call, age_ms: Option<u64>) -> (GroupId, Work) {
    let command = command_of(cx, write);
    let Some(group) = command.operation.keys().next().map(|key| cx.group_of(key)) else {
        unreachable!("a checked write names a key");
    };
    let work = Work::Write {
        command: command.encode_since(age_ms),
        repeatable: command.idempotency.is_some(),
    };
    (group, work)
}

fn command_of(cx: &Context, write: Call) -> Command {
    match write {
        Call::Put {
            key,
            value,
            expect,
            idempotency,
            ttl_ms,
        } => Command::new(
            Operation::Put {
                key,
                value,
                expect,
                ttl_ms,
            },
            idempotency,
        ),
        Call::PutUntil {
            key,
            value,
            expect,
            idempotency,
            expires_at,
        } => {
            let ttl_ms = Some(expires_at.0.saturating_sub(cx.wall().0));
            Command::new(
                Operation::Put {
                    key,
                    value,
                    expect,
                    ttl_ms,
                },
                idempotency,
            )
            .until(expires_at)
        }
        Call::Delete {
            key,
            expect,
            idempotency,
        } => Command::new(Operation::Delete { key, expect }, idempotency),
        Call::Increment {
            key,
            by,
            idempotency,
        } => Command::new(Operation::Increment { key, by }, idempotency),
        Call::Transaction {
            transaction,
            idempotency,
        } => Command::new(Operation::Transaction(transaction), idempotency),
        call => unreachable!("{call:?} is no write"),
    }
}

/// The first cluster version in which every member can read commands of format 3.
const KEY_AGE_VERSION_MIN: u16 = 2;
