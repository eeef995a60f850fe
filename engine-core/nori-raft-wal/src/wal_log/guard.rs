//! Tells a missing log from an empty one.
//!
//! **Invariant: a log that has lost its end is neither opened nor changed.** Its replicas would
//! vote as if they had never acknowledged the lost entries (Raft §5.4.1).
//!
//! After each opening, the host records the newest segment outside the log. Each later rotation
//! leaves a link to its new segment. So the end is present if the log reaches the recorded segment,
//! and its last link leads to a whole segment.
//!
//! A gap before the end is ordinary corruption: a later table has the votes and says which entries
//! are missing, so peers can repair it.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use nori_env::{BlockStore, Entropy, ObjectId};
use nori_wal::{LogEnd, Wal};

use super::replay::Replay;
use super::{WalLog, open_mode, port_error};
use crate::{PortError, PortErrorKind};

/// What a host knows about its log from files outside the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogEvidence {
    /// The number that the last [`WalLog::open_guarded`] returned, if the host has recorded one.
    pub last_segment: Option<u64>,
    /// Whether the host has anything that it creates only after the log, such as its storage.
    pub has_data: bool,
}

impl LogEvidence {
    /// The evidence with these fields.
    #[must_use]
    pub const fn new(last_segment: Option<u64>, has_data: bool) -> Self {
        Self {
            last_segment,
            has_data,
        }
    }

    /// Rejects a replayed log that contradicts this evidence, or itself.
    pub(super) fn check(self, end: LogEnd, replay: &Replay) -> Result<(), PortError> {
        #[cfg(feature = "mutants")]
        if super::mutants::missing_log_is_empty() {
            return Ok(());
        }
        match self.find_loss(end, replay) {
            Some(loss) => Err(PortError::new(PortErrorKind::LogMissing, loss)),
            None => Ok(()),
        }
    }

    fn find_loss(self, end: LogEnd, replay: &Replay) -> Option<String> {
        let has_existed = self.has_data || self.last_segment.is_some();
        match end {
            LogEnd::Present { segment, .. } => match self.last_segment {
                Some(recorded) if segment < recorded => Some(format!(
                    "it ends in {}, but had reached {}",
                    ObjectId::log(segment),
                    ObjectId::log(recorded)
                )),
                _ => (has_existed && replay.lacks_beginning())
                    .then(|| "its oldest segments were removed while still needed".into()),
            },
            LogEnd::Lost { segment, .. } => Some(format!(
                "{} was deleted, truncated or overwritten",
                ObjectId::log(segment)
            )),
            _ => has_existed.then(|| "no valid segment is left".into()),
        }
    }
}

impl WalLog {
    /// As [`open_replica`](Self::open_replica), but rejects a log whose files were removed.
    ///
    /// Also returns the number of the newest segment. The host must record it durably, outside
    /// `store`, before its replicas send any message, and pass it in `evidence` at the next start.
    ///
    /// # Errors
    /// `LogMissing`, and nothing changed; otherwise as [`open_replica`](Self::open_replica).
    pub fn open_guarded(
        store: Arc<dyn BlockStore>,
        entropy: Arc<dyn Entropy>,
        options: nori_wal::Options,
        replication: u32,
        evidence: LogEvidence,
    ) -> Result<(Self, u64), PortError> {
        let mode = open_mode(replication);
        let options = nori_wal::Options { mode, ..options };
        let log = match Self::open_with(Arc::clone(&store), entropy, options, Some(evidence)) {
            Err(error) if error.kind == PortErrorKind::Corrupt => {
                // Strict mode stops at the first bad byte, before the end of the log is known.
                Self::check_present(store.as_ref(), evidence)?;
                return Err(error);
            }
            opened => opened?,
        };
        // Until the new segment has a frame of its own, it counts only through its predecessor, and
        // one bad sector there would make it look missing. Safety does not depend on this seal.
        match log.seal() {
            Err(error) if error.kind == PortErrorKind::NoSpace => {}
            sealed => sealed?,
        }
        let last_segment = log.wal.active_segment().number;
        Ok((log, last_segment))
    }

    /// The newest segment, once no crash can remove it. A host may record this number too. It then
    /// detects the segment's removal even if the link to it is corrupt.
    #[must_use]
    pub fn durable_segment(&self) -> Option<u64> {
        let segment = self.wal.active_segment();
        (self.wal.durable_lsn() > segment.base).then_some(segment.number)
    }

    /// Makes the check of [`open_guarded`](Self::open_guarded) without opening the log. Takes no
    /// lock and changes nothing. A log that is being written may appear to be missing.
    ///
    /// # Errors
    /// `LogMissing`, or any error of the store. Corruption that salvage can skip is not an error.
    pub fn check_present(store: &dyn BlockStore, evidence: LogEvidence) -> Result<(), PortError> {
        let mut replay = Replay::default();
        match Wal::find_end(store, &mut |replayed| replay.take(replayed)) {
            Ok(end) => evidence.check(end, &replay),
            Err(error @ nori_wal::Error::Corrupt(_)) => {
                evidence.check(LogEnd::Absent, &replay)?;
                Err(port_error(error))
            }
            Err(error) => Err(port_error(error)),
        }
    }
}
