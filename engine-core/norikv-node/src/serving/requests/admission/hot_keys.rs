//! Remembers for a moment which transactions their leader has rejected for overload.
//!
//! The next ones on the same keys would be rejected too. Doing that here spares the leader, whose
//! latency is all that limits the throughput of a hot key.

use alloc::collections::VecDeque;
use core::time::Duration;

use norikv_protocol::Failure;
use norikv_types::{ErrorKind, Mono};
use xxhash_rust::xxh3::xxh3_64;

use crate::base::context::Context;
use crate::command::Command;
use crate::response::Response;
use crate::serving::requests::{Action, PendingRequest};
use crate::wire::Work;

/// The latest rejections, the oldest first.
#[derive(Debug, Default)]
pub(super) struct HotKeys(VecDeque<Rejection>);

#[derive(Debug)]
struct Rejection {
    keys: u64,
    at: Mono,
    /// A transaction with more time than this may still get its turn.
    deadline: Mono,
}

impl HotKeys {
    pub(super) fn note_result(
        &mut self,
        now: Mono,
        request: &PendingRequest,
        result: &Result<Response, Failure>,
    ) {
        if result
            .as_ref()
            .is_err_and(|failure| failure.kind == ErrorKind::Overloaded)
            && let Some(keys) = hash_of_keys(&request.work)
        {
            if self.0.len() == REJECTIONS_MAX {
                self.0.pop_front();
            }
            self.0.push_back(Rejection {
                keys,
                at: now,
                deadline: request.deadline,
            });
        }
    }

    /// Returns the rejection of `request`, if one like it was just rejected.
    pub(super) fn check(&mut self, cx: &Context, request: &PendingRequest) -> Option<Action> {
        while cx.now.since(self.0.front()?.at) > REMEMBERED_FOR {
            self.0.pop_front();
        }
        let keys = hash_of_keys(&request.work)?;
        self.0.iter().find(|known| {
            known.keys == keys && request.deadline <= known.deadline + REMEMBERED_FOR
        })?;
        cx.metrics.lock_queue_rejected.add(1);
        Some(Action::reject(
            ErrorKind::Overloaded,
            "too many transactions wait for the same keys; retry later",
        ))
    }
}

/// `None` unless `work` is a transaction across groups.
fn hash_of_keys(work: &Work) -> Option<u64> {
    let Work::Coordinate { command, .. } = work else {
        return None;
    };
    let mut hash = 0_u64;
    Command::for_each_key(command, |key| hash = hash.wrapping_add(xxh3_64(key)));
    Some(hash)
}

/// Far shorter than the queue of a hot key lasts.
const REMEMBERED_FOR: Duration = Duration::from_millis(100);
const REJECTIONS_MAX: usize = 64;
