//! Requests for lost entries, and the pieces of log that are sent in response.

use norikv_types::{NodeId, Term, Version};

use crate::log::Log;
use crate::protocol::{
    Config, Entries, INDEX_MAX, IndexRange, LogPiece, Misuse, Outbox, Output, Reader,
};

/// # Errors
/// The range is empty, or has an invalid index.
pub(crate) fn check_fetch(wanted: IndexRange) -> Result<(), Misuse> {
    let is_sound = wanted.from.0 > 0 && wanted.from <= wanted.up_to && wanted.up_to <= INDEX_MAX;
    is_sound.then_some(()).ok_or(Misuse::OutOfRange)
}

/// # Errors
/// Entries that are not consecutive entries of one log.
pub(crate) fn check_piece(term: Term, piece: &LogPiece) -> Result<(), Misuse> {
    if piece.prev.index > INDEX_MAX || piece.prev.term > term {
        return Err(Misuse::OutOfRange);
    }
    let mut last: Option<Version> = (!piece.entries.is_empty()).then_some(piece.prev);
    for entry in &piece.entries {
        let follows =
            last.is_none_or(|last| entry.index == last.index.next() && entry.term >= last.term);
        if !follows || entry.term.0 == 0 || entry.index > INDEX_MAX || entry.index.0 == 0 {
            return Err(Misuse::EntryOrder);
        }
        last = Some(entry.version());
    }
    if last.is_some_and(|last| last.term > term) {
        Err(Misuse::EntryTerm)
    } else {
        Ok(())
    }
}

/// The first entries of `wanted`, for `peer`. `None` if the range is empty, or if the host has to
/// read the entries back first.
pub(crate) fn read_piece(
    peer: NodeId,
    wanted: IndexRange,
    log: &Log,
    config: &Config,
    outbox: &mut Outbox,
) -> Option<Entries> {
    let IndexRange { from, up_to } = wanted;
    if from > up_to {
        return None;
    }
    let bytes_max = u64::from(config.append_bytes_max);
    if from < log.recent_from() {
        outbox.push(Output::FetchEntries {
            reader: Reader::Repair(peer),
            from,
            up_to,
            bytes_max,
        });
        return None;
    }
    let mut bytes = 0;
    let fits = log.recent(from, up_to).take_while(|entry| {
        bytes += entry.size();
        bytes <= bytes_max || bytes == entry.size()
    });
    Some(fits.cloned().collect())
}
