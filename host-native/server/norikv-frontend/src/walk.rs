//! Counts and deletes ranges of keys, for every protocol.
//!
//! A request runs steps until the range ends, or fails. If the caller asks for
//! [steps](RangeWalk::in_steps), it also stops when it has used its share of keys, steps or time. Then
//! it returns a continuation, with which any node goes on. Between requests, the nodes keep only the
//! snapshot of a count.
//!
//! **Invariant: a request has one step in flight**, so other clients wait for one step at most.

mod count;
mod deletion;

use std::time::Duration;

use bytes::Bytes;
use norikv_api::{Continuation, KeyRange};
use norikv_protocol::{Consistency, Continuity, Failure, Scan, Walk};
use norikv_types::ErrorKind;
use tokio::time::{Instant, sleep};

pub use self::deletion::Deletion;
use crate::Guarded;

/// One request of a count or a range deletion.
#[derive(Debug)]
pub struct RangeWalk {
    range: KeyRange,
    continuation: Option<String>,
    /// Whether the caller expects a continuation.
    may_stop_early: bool,
    /// Whether a count fails if the snapshot of its continuation is lost.
    is_strict: bool,
    started: Instant,
    timeout: Duration,
}

/// The work that the rate limit counts as one request.
#[derive(Debug, Default)]
struct Share {
    steps: u32,
    keys: u64,
}

/// What one request of a walk did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// The keys that it counted or removed.
    pub keys: u64,
    /// False if an earlier attempt may have removed keys that `keys` leaves out.
    pub exact: bool,
    /// Where the next request goes on; `None` at the end of the range.
    pub continuation: Option<String>,
    /// The state that a count read, in relation to the previous request.
    pub continuity: Continuity,
}

impl RangeWalk {
    /// A walk through all of `range`. Each of its steps may take `timeout`.
    #[must_use]
    pub fn new(range: KeyRange, timeout: Duration) -> Self {
        Self {
            range,
            continuation: None,
            may_stop_early: false,
            is_strict: false,
            started: Instant::now(),
            timeout,
        }
    }

    /// Lets the request stop early, and limits all of it to the timeout. It goes on at the
    /// `continuation` of an earlier request for the same range. An empty text counts as none.
    #[must_use]
    pub fn in_steps(mut self, continuation: Option<String>) -> Self {
        self.may_stop_early = true;
        self.continuation = continuation.filter(|text| !text.is_empty());
        self
    }

    /// Sets whether a count fails with `snapshot_lost` rather than continue on a new snapshot.
    #[must_use]
    pub const fn strict(mut self, is_strict: bool) -> Self {
        self.is_strict = is_strict;
        self
    }

    /// Parses the request's continuation, which must be of the kind that `fits` accepts.
    fn resume(&self, fits: fn(&Continuation) -> bool) -> Result<Option<Continuation>, Failure> {
        let Some(text) = &self.continuation else {
            return Ok(None);
        };
        let at = Continuation::parse(text, &self.range).filter(fits);
        let reason = "the continuation does not belong to this request; \
                   send it unchanged, with the range and the options of the first request";
        at.map(Some)
            .ok_or_else(|| Failure::rejected(ErrorKind::Invalid, reason))
    }

    /// The scan of up to `limit` keys of the range that are above `after`.
    fn scan(&self, consistency: Consistency, after: Option<Bytes>, limit: u32) -> Scan {
        let mut scan = Scan::new(self.range.prefix.clone(), limit, consistency);
        scan.after = after;
        scan.listing.bounds = self.range.bounds.clone();
        scan.listing.keys_only = true;
        scan
    }

    fn step(&self, at: &Continuation) -> Walk {
        let mut walk = Walk::new(self.range.prefix.clone(), self.range.bounds.clone());
        walk.start = at.position.clone();
        walk
    }

    /// The timeout of the next step.
    fn remaining(&self) -> Duration {
        if self.may_stop_early {
            self.timeout.saturating_sub(self.started.elapsed())
        } else {
            self.timeout
        }
    }

    /// Whether a further step would risk the timeout.
    fn is_late(&self) -> bool {
        self.may_stop_early && self.remaining() <= self.timeout / 4
    }
}

impl Share {
    /// Adds a step that visited `keys` keys. Returns whether the share is used up.
    const fn add_step(&mut self, keys: u64, keys_max: u64) -> bool {
        self.steps += 1;
        self.keys += keys;
        self.steps >= STEPS_MAX || self.keys >= keys_max
    }

    /// Waits until the rate limit admits another request, so that one long request gets no more
    /// work done than several short ones.
    async fn renew(&mut self, node: &Guarded) -> Result<(), Failure> {
        *self = Self::default();
        loop {
            match node.count_request() {
                Err(failure) if failure.kind == ErrorKind::Overloaded => sleep(RENEWAL_DELAY).await,
                verdict => return verdict,
            }
        }
    }
}

impl Progress {
    const fn new(keys: u64) -> Self {
        Self {
            keys,
            exact: true,
            continuation: None,
            continuity: Continuity::PerGroup,
        }
    }
}

/// Twice the steps that a small range takes in 1,024 groups.
const STEPS_MAX: u32 = 2_048;
const PROBED_KEYS_MAX: u32 = 1_000;
const RENEWAL_DELAY: Duration = Duration::from_millis(100);
