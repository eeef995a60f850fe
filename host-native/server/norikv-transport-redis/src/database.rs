//! `DBSIZE`, `FLUSHDB` and `FLUSHALL`: walks over every key, in bounded steps.

use norikv_api::KeyRange;
use norikv_frontend::{Deletion, Guarded, RangeWalk};
use norikv_protocol::Consistency;

use crate::calls::COMMAND_TIMEOUT;
use crate::reply::Reply;

/// Counts all keys of one snapshot.
pub(crate) async fn count(node: &Guarded) -> Result<Reply, Reply> {
    let walk = RangeWalk::new(KeyRange::default(), COMMAND_TIMEOUT);
    // Boxed, so that the future of every connection does not have this size.
    let progress = Box::pin(walk.count(node, Consistency::Linearizable)).await?;
    Ok(Reply::count(progress.keys))
}

/// Removes all keys. A key that is written meanwhile may stay.
pub(crate) async fn flush(node: &Guarded) -> Result<Reply, Reply> {
    let deletion = Deletion {
        all: true,
        ..Deletion::default()
    };
    let (mut has_deleted, mut next) = (false, None);
    loop {
        let progress = match walk(next).delete(node, deletion.clone()).await {
            Err(failure) if has_deleted => return Err(Reply::partly_done(failure)),
            progress => progress?,
        };
        has_deleted |= progress.keys > 0 || !progress.exact;
        next = progress.continuation;
        if next.is_none() {
            return Ok(Reply::OK);
        }
    }
}

fn walk(continuation: Option<String>) -> RangeWalk {
    RangeWalk::new(KeyRange::default(), COMMAND_TIMEOUT).in_steps(continuation)
}
