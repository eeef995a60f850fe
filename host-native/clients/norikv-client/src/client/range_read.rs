//! What scans, counts and gets of many keys share.

use norikv_protocol::Consistency;
use norikv_types::ErrorKind;

use super::Call;
use super::attempts::Rpc;
use crate::Error;
use crate::exchange::Answer;
use crate::routes::Target;

/// A request that reads many keys.
pub(super) struct RangeRead {
    pub(super) call: Call,
    /// See [`Rpc::takes_snapshot`].
    pub(super) takes_snapshot: bool,
}

impl Rpc for RangeRead {
    /// The endpoint that has responded, and its response.
    type Output = (String, Answer);

    fn target(&self) -> Target {
        self.call.target
    }

    fn is_write(&self) -> bool {
        false
    }

    fn takes_snapshot(&self) -> bool {
        self.takes_snapshot
    }

    fn http(&self) -> Call {
        self.call.clone()
    }

    fn of_http(endpoint: &str, answer: Answer) -> Result<Self::Output, String> {
        Ok((endpoint.to_owned(), answer))
    }
}

/// The `consistency` parameter. Release 0.1.3 rejects `per_group`, and `follower` guarantees the same.
pub(super) const fn consistency_word(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::PerGroup => Consistency::Follower.word(),
        other => other.word(),
    }
}

/// Counts how often a read has started again, because it lost its snapshot.
#[derive(Debug, Default)]
pub(super) struct Restarts(u32);

impl Restarts {
    /// Whether a read that has delivered nothing yet should start again after `error`.
    pub(super) fn allow(&mut self, error: &Error) -> bool {
        let is_lost = matches!(error, Error::Refused(body) if body.code == ErrorKind::SnapshotLost);
        let is_allowed = is_lost && self.0 < RESTARTS_MAX;
        self.0 += u32::from(is_allowed);
        is_allowed
    }
}

const RESTARTS_MAX: u32 = 3;
