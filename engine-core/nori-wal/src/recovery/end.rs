//! Lets a host check where the log ends, before opening changes anything.
//!
//! Nothing inside a log points to the segments that an opening adds. Without them, the rest looks
//! like a complete, older log, and an emptied store looks like a new one. Only a host that keeps a
//! record outside the log can tell the difference.

use alloc::sync::Arc;

use nori_env::{BlockStore, Entropy, Owner};

use crate::{Error, Lsn, OpenMode, Options, Recovery, Replayed, Wal};

/// The segment in which a log ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum LogEnd {
    /// The store has no valid segment: either the log is new, or all of its segments were removed.
    Absent,
    /// The log ends in this segment, possibly with a torn tail or corrupt frames.
    #[non_exhaustive]
    Present {
        /// The segment's number. It never decreases during the life of a log.
        segment: u64,
        /// The position after the last frame.
        lsn: Lsn,
    },
    /// The log continued in a segment that was deleted, truncated or overwritten. A crash never
    /// causes this. Strict mode reports it as [`Error::Corrupt`] instead.
    #[non_exhaustive]
    Lost {
        /// The segment's number.
        segment: u64,
    },
}

impl Wal {
    /// Like [`open`](Self::open), but calls `check` with the end of the log after the replay and
    /// before the first write.
    ///
    /// A log whose newest segments were removed can look like a complete, older log. An application
    /// that records the active segment's number elsewhere can detect this in `check`.
    ///
    /// # Errors
    /// The same as [`open`](Self::open), or the error that `check` returns. The log is then
    /// unchanged, so missing segments can still be restored.
    pub fn open_checked<E: From<Error>>(
        store: Arc<dyn BlockStore>,
        entropy: Arc<dyn Entropy>,
        options: Options,
        replay: &mut dyn FnMut(Replayed<'_>),
        check: &mut dyn FnMut(LogEnd) -> Result<(), E>,
    ) -> Result<(Self, Recovery), E> {
        let drawn_owner = options.owner.is_none().then(|| Owner(entropy.draw()));
        let options = Options {
            owner: options.owner.or(drawn_owner),
            ..options
        };
        let (state, recovery) = super::open(&store, entropy.as_ref(), &options, replay, check)?;
        #[cfg(all(feature = "tracing", any(unix, windows)))]
        crate::trace::opened(&recovery);
        let wal = Self::new(store, entropy, options, drawn_owner, state);
        Ok((wal, recovery))
    }

    /// Like [`replay`](Self::replay) in salvage mode, but returns where the log ends.
    ///
    /// # Errors
    /// - [`Error::Corrupt`] if the store has data but no valid segment header.
    /// - [`Error::Version`] if a segment has an unsupported format version.
    /// - [`Error::Io`] if the store fails.
    pub fn find_end(
        store: &dyn BlockStore,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<LogEnd, Error> {
        super::read_to_end(store, OpenMode::Salvage, replay).map(|(_, end)| end)
    }
}
