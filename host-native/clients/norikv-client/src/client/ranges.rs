//! Counts and deletes ranges of keys, in as many requests as it takes.
//!
//! **Invariant: every request that deletes has a continuation.** The continuation fixes which writes
//! the deletion may remove, so a late duplicate of a request removes nothing newer.

use hyper::Method;
use norikv_api::{
    ErrorBody, KeyCountBody, KeyRange, ONE_SNAPSHOT, RangeDeletedBody, check_deletion_start,
};
use norikv_protocol::Consistency;
use norikv_types::{Applied, ErrorKind};

use super::attempts::Rpc;
use super::idempotency::IdempotencyKey;
use super::query::{flag, parameter, range_query};
use super::range_read::{RangeRead, Restarts, consistency_word};
use super::{Call, Client, DeleteRangeOptions, foreign, timeout_ms_within};
use crate::Error;
use crate::exchange::Answer;
use crate::routes::Target;

/// A range deletion in progress. Dropping it leaves the remaining keys.
#[derive(Debug)]
pub struct RangeDeletion {
    client: Client,
    range: KeyRange,
    options: DeleteRangeOptions,
    idempotency_key: IdempotencyKey,
    continuation: Option<String>,
    more: bool,
    deleted: Deleted,
    /// Those of a dry run.
    restarts: Restarts,
}

/// How many keys a range deletion removed, or would remove in a dry run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Deleted {
    /// The number of keys.
    pub keys: u64,
    /// False if `keys` is only a lower bound, because the count of a lost answer is unknown.
    pub exact: bool,
}

/// One request of a deletion. It has an idempotency key exactly if it removes keys.
struct Request {
    call: Call,
    takes_snapshot: bool,
}

impl Client {
    /// Counts the keys of `range`. A linearizable count is that of one point in time. At other levels,
    /// and below cluster version 7, a key that is written or removed meanwhile may or may not count.
    /// The client's timeout applies to each request, not to the whole.
    ///
    /// # Errors
    /// See [`Error`]; `snapshot_lost` only if several counts in a row lose their snapshot.
    pub async fn count(&self, range: &KeyRange, consistency: Consistency) -> Result<u64, Error> {
        let mut restarts = Restarts::default();
        loop {
            match self.count_once(range, consistency).await {
                Err(error) if restarts.allow(&error) => {}
                count => return count,
            }
        }
    }

    /// Deletes the keys that `range` has now. Keys that are written meanwhile stay. It is not
    /// atomic: others see the keys go in steps. The client's timeout applies to each request.
    ///
    /// # Errors
    /// See [`RangeDeletion::advance`].
    pub async fn delete_range(
        &self,
        range: &KeyRange,
        options: DeleteRangeOptions,
    ) -> Result<Deleted, Error> {
        let mut deletion = self.range_deletion(range, options);
        while deletion.advance().await? {}
        Ok(deletion.deleted())
    }

    /// Like [`delete_range`](Self::delete_range), one request at a time. Sends no request before
    /// the first [`advance`](RangeDeletion::advance).
    #[must_use]
    pub fn range_deletion(&self, range: &KeyRange, options: DeleteRangeOptions) -> RangeDeletion {
        RangeDeletion {
            client: self.clone(),
            range: range.clone(),
            options,
            idempotency_key: IdempotencyKey::generate(),
            continuation: None,
            more: true,
            deleted: Deleted {
                keys: 0,
                exact: true,
            },
            restarts: Restarts::default(),
        }
    }

    async fn count_once(&self, range: &KeyRange, consistency: Consistency) -> Result<u64, Error> {
        let is_strict = consistency == Consistency::Linearizable;
        let (mut count, mut continuation) = (0, None);
        loop {
            let takes_snapshot = is_strict && continuation.is_none();
            let query = self.walk_query(range, continuation.as_deref(), takes_snapshot);
            let level = consistency_word(consistency);
            let mut call = Call::get(format!("/count?{query}&consistency={level}"));
            if is_strict {
                call.headers.push(("prefer", ONE_SNAPSHOT.to_owned()));
            }
            let (endpoint, answer) = self
                .call(&RangeRead {
                    call,
                    takes_snapshot,
                })
                .await?;
            let body: KeyCountBody = serde_json::from_slice(&answer.body)
                .map_err(|error| foreign(&endpoint, error.to_string()))?;
            count += body.count;
            continuation = body.continuation;
            if continuation.is_none() {
                return Ok(count);
            }
        }
    }

    fn walk_query(
        &self,
        range: &KeyRange,
        continuation: Option<&str>,
        takes_snapshot: bool,
    ) -> String {
        if takes_snapshot {
            // Each attempt adds its own timeout.
            return range_query(&range.prefix, &range.bounds);
        }
        // The node must return its progress before the client gives up the attempt.
        let timeout = self.config().attempt_timeout.min(self.config().timeout);
        format!(
            "{}&timeout_ms={}{}",
            range_query(&range.prefix, &range.bounds),
            timeout_ms_within(timeout),
            parameter("continuation", continuation.map(str::as_bytes))
        )
    }
}

impl RangeDeletion {
    /// Sends the next request, and returns whether more are needed. After an error or a
    /// cancellation, a further call goes on and keeps the count right. A dry run that loses its
    /// snapshot counts again from zero, a few times.
    ///
    /// # Errors
    /// See [`Error`]; `invalid` for a range that needs
    /// [`all`](DeleteRangeOptions::all). Once keys were removed, [`Error::applied`] is unknown and
    /// the message has their number.
    pub async fn advance(&mut self) -> Result<bool, Error> {
        if !self.options.all && !self.options.dry_run {
            // A node cannot tell an empty prefix from the lack of one in this client's requests.
            check_deletion_start(Some(&self.range.prefix), self.range.bounds.from.as_deref())
                .map_err(|reason| ErrorBody::rejected(ErrorKind::Invalid, reason))?;
        }
        if self.more {
            let request = self.next_request();
            let answer = self.client.call(&request).await;
            let body = match answer {
                Err(error) if self.options.dry_run && self.restarts.allow(&error) => {
                    (self.continuation, self.deleted.keys) = (None, 0);
                    return Ok(true);
                }
                answer => answer.map_err(|error| self.interrupted(error))?,
            };
            self.idempotency_key.was_sent = false;
            self.deleted.keys += body.deleted;
            self.deleted.exact &= body.exact;
            self.more = body.continuation.is_some();
            self.continuation = body.continuation;
        }
        Ok(self.more)
    }

    /// The keys that were removed so far. It is not exact while a request is unanswered.
    #[must_use]
    pub const fn deleted(&self) -> Deleted {
        Deleted {
            keys: self.deleted.keys,
            exact: self.deleted.exact && !self.idempotency_key.was_sent,
        }
    }

    fn next_request(&mut self) -> Request {
        let DeleteRangeOptions { all, dry_run } = self.options;
        let prepare = self.continuation.is_none() && !dry_run;
        let takes_snapshot = self.continuation.is_none() && dry_run;
        let mut query =
            self.client
                .walk_query(&self.range, self.continuation.as_deref(), takes_snapshot);
        query.extend([
            flag("all", all),
            flag("dry_run", dry_run),
            flag("prepare", prepare),
        ]);
        let mut call = Call::get(format!("/kv?{query}"));
        call.method = Method::DELETE;
        if dry_run {
            call.headers.push(("prefer", ONE_SNAPSHOT.to_owned()));
        } else if !prepare {
            if !self.idempotency_key.was_sent {
                self.idempotency_key.reset_age();
            }
            call.idempotency_key = Some(self.idempotency_key.clone());
            self.idempotency_key.was_sent = true;
        }
        Request {
            call,
            takes_snapshot,
        }
    }

    /// Turns the error of one request into that of the deletion.
    fn interrupted(&self, error: Error) -> Error {
        let keys = self.deleted.keys;
        if self.options.dry_run || keys == 0 {
            return error;
        }
        let note = |why| format!("{why}; earlier requests in this deletion removed {keys} keys");
        match error {
            Error::Unreachable { seconds, last, .. }
            | Error::Unanswered { seconds, last }
            | Error::TooSlow { seconds, last } => {
                let last = note(last);
                Error::Unanswered { seconds, last }
            }
            Error::Refused(mut body) => {
                body.message = note(body.message);
                body.applied = Applied::Unknown;
                Error::Refused(body)
            }
            Error::Foreign { endpoint, what } => foreign(&endpoint, note(what)),
            // These would have failed the first request, or belong to another call.
            Error::Endpoint { .. }
            | Error::PlaintextToken { .. }
            | Error::Authority { .. }
            | Error::Batch { .. } => error,
        }
    }
}

impl Rpc for Request {
    type Output = RangeDeletedBody;

    fn target(&self) -> Target {
        self.call.target
    }

    fn is_write(&self) -> bool {
        self.call.idempotency_key.is_some()
    }

    fn takes_snapshot(&self) -> bool {
        self.takes_snapshot
    }

    fn http(&self) -> Call {
        self.call.clone()
    }

    fn of_http(_endpoint: &str, answer: Answer) -> Result<RangeDeletedBody, String> {
        serde_json::from_slice(&answer.body).map_err(|why| why.to_string())
    }
}

#[cfg(test)]
mod tests;
