//! Tracks which chunks are finished, since their parts complete in any order.
//!
//! **Invariant: the place and the counts cover exactly the chunks before the first open one.**

use std::collections::VecDeque;

use super::Counts;
use super::frame::Place;

/// A window of chunks, the oldest first.
#[derive(Debug)]
pub(super) struct Watermark {
    /// Sequence number of the oldest chunk in the window.
    base: u64,
    window: VecDeque<Slot>,
    place: Place,
    counts: Counts,
}

#[derive(Debug)]
struct Slot {
    /// The position after the chunk.
    end: Place,
    /// Its parts that are not finished.
    open: usize,
    /// The results of the others.
    counts: Counts,
}

impl Watermark {
    /// Begins at `place`; the records before it had the results `counts`.
    pub(super) fn new(place: Place, counts: Counts) -> Self {
        Self {
            base: 0,
            window: VecDeque::new(),
            place,
            counts,
        }
    }

    /// Adds the next chunk, which ends before `end` and has `parts` parts, at least one. Returns its
    /// sequence number.
    pub(super) fn begin(&mut self, end: Place, parts: usize) -> u64 {
        self.window.push_back(Slot {
            end,
            open: parts,
            counts: Counts::default(),
        });
        self.base + self.window.len() as u64 - 1
    }

    /// Finishes a part of the chunk `sequence`, whose records had the results `counts`.
    ///
    /// # Panics
    /// When the chunk has no open part, since one would be counted twice.
    pub(super) fn end(&mut self, sequence: u64, counts: Counts) {
        let at = usize::try_from(sequence - self.base).expect("the window fits in memory");
        let slot = (self.window.get_mut(at)).expect("only a chunk that began ends");
        assert!(slot.open > 0, "a part of chunk {sequence} ended twice");
        slot.open -= 1;
        slot.counts += counts;
        while let Some(slot) = self.window.pop_front_if(|slot| slot.open == 0) {
            self.place = slot.end;
            self.counts += slot.counts;
            self.base += 1;
        }
    }

    /// Chunks in the window, whose oldest is open.
    pub(super) fn open(&self) -> usize {
        self.window.len()
    }

    /// All records before this position are finished.
    pub(super) const fn place(&self) -> Place {
        self.place
    }

    /// The results of the records before [`place`](Self::place).
    pub(super) const fn counts(&self) -> Counts {
        self.counts
    }
}

#[cfg(test)]
mod tests;
