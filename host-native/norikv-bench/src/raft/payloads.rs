//! A replica's log in memory, which both libraries write to and read from.
//!
//! **Invariant: the payload of an entry is read back exactly as it was written.**

use std::collections::VecDeque;

/// The payloads of the entries, one after the other in a ring buffer.
#[derive(Debug)]
pub(super) struct Payloads {
    bytes: Vec<u8>,
    /// Position of the next payload; positions grow without wrapping around.
    end: u64,
    /// The index of the first entry that is held.
    first: u64,
    /// Position and length of each payload.
    places: VecDeque<(u64, u32)>,
}

impl Payloads {
    /// An empty log whose first entry will be `first`, with room for `capacity` bytes.
    pub(super) fn new(first: u64, capacity: usize) -> Self {
        Self {
            bytes: vec![0; capacity],
            end: 0,
            first,
            places: VecDeque::with_capacity(capacity / 128 + 64),
        }
    }

    /// Removes the entries up to `index`.
    #[cfg(feature = "raft-rs")]
    pub(super) fn compact(&mut self, index: u64) {
        while self.first <= index && self.places.pop_front().is_some() {
            self.first += 1;
        }
    }

    /// Writes the payload of entry `index`, and removes all entries that were at or above it.
    pub(super) fn write(&mut self, index: u64, payload: &[u8]) {
        let keep = usize::try_from(index - self.first).unwrap_or(usize::MAX);
        assert!(keep <= self.places.len(), "a log has no gaps");
        while self.places.len() > keep {
            self.places.pop_back();
        }
        let capacity = self.bytes.len();
        let mut at = self.offset(self.end);
        if at + payload.len() > capacity {
            self.end += (capacity - at) as u64;
            at = 0;
        }
        self.bytes[at..at + payload.len()].copy_from_slice(payload);
        let len = u32::try_from(payload.len()).unwrap_or(u32::MAX);
        self.places.push_back((self.end, len));
        self.end += payload.len() as u64;
        // Drop the entries whose payloads are overwritten or soon will be.
        let held_from = self.end.saturating_sub(capacity as u64 / 2);
        while self.places.front().is_some_and(|place| place.0 < held_from) {
            self.places.pop_front();
            self.first += 1;
        }
    }

    /// The payload of entry `index`.
    pub(super) fn read(&self, index: u64) -> &[u8] {
        let offset = usize::try_from(index - self.first).unwrap_or(usize::MAX);
        let (place, len) = self.places[offset];
        let at = self.offset(place);
        &self.bytes[at..at + len as usize]
    }

    /// The first and the last entry that are held.
    #[cfg(feature = "raft-rs")]
    pub(super) fn range(&self) -> (u64, u64) {
        (self.first, self.first + self.places.len() as u64 - 1)
    }

    fn offset(&self, place: u64) -> usize {
        usize::try_from(place % self.bytes.len() as u64).unwrap_or(0)
    }
}

/// Stands in for a state machine: copies each payload and adds it to a digest.
#[derive(Debug, Clone)]
pub(super) struct Applied {
    /// Index of the last applied entry.
    pub(super) index: u64,
    /// Payloads that were not empty.
    pub(super) count: u64,
    sum: u64,
    copy: Vec<u8>,
}

impl Applied {
    pub(super) fn new() -> Self {
        Self {
            index: 0,
            count: 0,
            sum: 0,
            copy: Vec::with_capacity(4_096),
        }
    }

    /// Applies the next entry of the log.
    pub(super) fn apply(&mut self, index: u64, payload: &[u8]) {
        assert_eq!(index, self.index + 1, "entries are applied in order");
        self.index = index;
        if payload.is_empty() {
            return;
        }
        self.copy.clear();
        self.copy.extend_from_slice(payload);
        let word = |at: usize| {
            let bytes = self.copy[at..at + 8].try_into().unwrap_or_default();
            u64::from_le_bytes(bytes)
        };
        self.count += 1;
        self.sum = self.sum.rotate_left(7) ^ word(0) ^ word(payload.len() - 8);
    }

    /// The digests of two replicas are equal if the same payloads were applied in the same order.
    pub(super) fn digest(&self) -> (u64, u64) {
        (self.count, self.sum)
    }
}
