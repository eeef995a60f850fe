//! Consecutive entries, shared instead of copied.
//!
//! **Invariant: the content of an [`Entries`] never changes.** A write, the messages that carry it
//! and its application share the same memory. The replica reuses that memory once all of them have
//! dropped it, so that a steady stream of proposals allocates nothing.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::Deref;

use norikv_types::Threshold;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::entry::Entry;

/// An immutable sequence of consecutive log entries.
///
/// It dereferences to a slice of [`Entry`]. Clones share the same buffer, so cloning is cheap.
#[derive(Clone, Default)]
pub struct Entries {
    /// `None`: there are none.
    buffer: Option<Arc<Vec<Entry>>>,
}

/// Buffers that may be used again.
#[derive(Debug, Default)]
pub(crate) struct Buffers {
    /// Ordered by the time of their return, oldest first. Some may still be in use.
    spare: VecDeque<Arc<Vec<Entry>>>,
}

impl Entries {
    /// The same entries without their commands.
    pub(crate) fn for_witness(&self) -> Self {
        self.iter()
            .map(Entry::for_witness)
            .collect::<Vec<_>>()
            .into()
    }

    /// Creates an empty sequence.
    #[must_use]
    pub const fn new() -> Self {
        Self { buffer: None }
    }
}

impl Buffers {
    /// Puts `count` entries into a buffer that is no longer in use, or into a new one.
    pub(crate) fn fill(&mut self, count: usize, entries: impl Iterator<Item = Entry>) -> Entries {
        // A few entries must not occupy a large buffer.
        let fits = count..=count.saturating_mul(4).max(4);
        for at in 0..self.spare.len() {
            if let Some(buffer) = self.spare.get_mut(at)
                && let Some(free) = Arc::get_mut(buffer)
                && fits.contains(&free.capacity())
            {
                free.clear();
                free.extend(entries);
                return Entries {
                    buffer: self.spare.remove(at),
                };
            }
        }
        let mut buffer = Vec::with_capacity(count);
        buffer.extend(entries);
        buffer.into()
    }

    /// The buffer of `entries` is reused once nothing else holds it.
    pub(crate) fn give_back(&mut self, entries: Entries) {
        if let Some(buffer) = entries.buffer
            && buffer.capacity() <= ENTRIES_MAX
        {
            if self.spare.len() == SPARE_MAX.get() {
                self.spare.pop_front();
            }
            self.spare.push_back(buffer);
        }
    }

    /// Clears buffers that are no longer in use.
    pub(crate) fn sweep(&mut self) {
        for buffer in &mut self.spare {
            if let Some(free) = Arc::get_mut(buffer) {
                free.clear();
            }
        }
    }
}

impl Deref for Entries {
    type Target = [Entry];

    fn deref(&self) -> &[Entry] {
        self.buffer.as_ref().map_or(&[], |buffer| buffer.as_slice())
    }
}

impl From<Vec<Entry>> for Entries {
    fn from(entries: Vec<Entry>) -> Self {
        Self {
            buffer: (!entries.is_empty()).then(|| Arc::new(entries)),
        }
    }
}

impl FromIterator<Entry> for Entries {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        entries.into_iter().collect::<Vec<_>>().into()
    }
}

impl<'a> IntoIterator for &'a Entries {
    type Item = &'a Entry;
    type IntoIter = core::slice::Iter<'a, Entry>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl PartialEq for Entries {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Entries {}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl Serialize for Entries {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (**self).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Entries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::<Entry>::deserialize(deserializer).map(Self::from)
    }
}

/// Buffers that a replica keeps for reuse. Beyond that the oldest is freed.
const SPARE_MAX: Threshold<usize> = Threshold::new("raft_spare_buffers", 16);

/// Capacity, in entries, up to which a buffer is kept.
const ENTRIES_MAX: usize = 4_096;

#[cfg(test)]
mod tests;
