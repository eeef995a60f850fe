//! The events that were selected for a class. Its watchers share them, so a notice has a constant size.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::{Deref, Range};

use super::encoder::{Encoded, Encoder, Weight};
use crate::namespace::Revision;

/// Consecutive events of a watcher, in order. A clone shares them.
#[derive(Debug)]
pub struct Run<E> {
    shared: Arc<(Selection<E>, Weight)>,
    range: Range<usize>,
}

/// The events of a class, while they are collected.
#[derive(Debug)]
pub(super) struct Selection<E> {
    pub(super) events: Vec<Arc<Encoded<E>>>,
    /// The sum of their sizes.
    pub(super) bytes: u64,
    /// The index of the first event of each fragment, except for the first fragment.
    cuts: Vec<usize>,
    last_fragment_bytes: u64,
}

impl<E> Run<E> {
    /// Divides it into its revisions.
    pub fn revisions(&self) -> impl Iterator<Item = Self> {
        let mut start = self.range.start;
        let revisions = self.chunk_by(|one, next| one.revision == next.revision);
        revisions.map(move |events| {
            start += events.len();
            self.with_range(start - events.len()..start)
        })
    }

    /// Removes the first event, and returns it.
    pub fn pop_first(&mut self) -> Option<&Encoded<E>> {
        Some(&self.shared.0.events[self.range.next()?])
    }

    /// The events from revision `first` on.
    pub(super) fn since(&self, first: Revision) -> Self {
        let skipped = self.partition_point(|event| event.revision < first);
        self.with_range(self.range.start + skipped..self.range.end)
    }

    /// Divides it into fragments.
    pub(super) fn fragments(&self) -> impl Iterator<Item = Self> {
        let Range { mut start, end } = self.range;
        let cuts = self.shared.0.cuts.iter().copied();
        let ends = cuts.filter(|cut| self.range.start < *cut && *cut < self.range.end);
        (ends.chain([end]))
            .map(move |end| self.with_range(core::mem::replace(&mut start, end)..end))
    }

    /// The size of all events that it keeps in memory.
    pub(super) fn shared_bytes(&self) -> u64 {
        self.shared.0.bytes
    }

    fn new(selection: Selection<E>, weight: Weight) -> Self {
        let range = 0..selection.events.len();
        let shared = Arc::new((selection, weight));
        Self { shared, range }
    }

    fn with_range(&self, range: Range<usize>) -> Self {
        let shared = Arc::clone(&self.shared);
        Self { shared, range }
    }
}

impl<E> Clone for Run<E> {
    fn clone(&self) -> Self {
        self.with_range(self.range.clone())
    }
}

impl<E> Deref for Run<E> {
    type Target = [Arc<Encoded<E>>];

    fn deref(&self) -> &Self::Target {
        &self.shared.0.events[self.range.clone()]
    }
}

/// Makes a run that belongs to no feed, from the revision and the form of each event.
impl<E> FromIterator<(Revision, E)> for Run<E> {
    fn from_iter<T: IntoIterator<Item = (Revision, E)>>(events: T) -> Self {
        let mut selection = Selection::default();
        (selection.events).extend(events.into_iter().map(|(revision, form)| {
            Arc::new(Encoded {
                revision,
                form,
                bytes: 0,
                _weight: Weight::default(),
            })
        }));
        Self::new(selection, Weight::default())
    }
}

impl<E> Selection<E> {
    pub(super) fn push(&mut self, event: Arc<Encoded<E>>, fragment_bytes: u64) {
        if !self.events.is_empty() && self.last_fragment_bytes + event.bytes > fragment_bytes {
            self.cuts.push(self.events.len());
            self.last_fragment_bytes = 0;
        }
        self.last_fragment_bytes += event.bytes;
        self.bytes += event.bytes;
        self.events.push(event);
    }

    pub(super) fn finish(self, encoder: &Encoder<E>) -> Run<E> {
        let bytes = self.events.capacity() * REFERENCE_BYTES + SELECTION_BYTES;
        Run::new(self, encoder.weigh(bytes))
    }
}

impl<E> Default for Selection<E> {
    fn default() -> Self {
        Self {
            events: Vec::new(),
            bytes: 0,
            cuts: Vec::new(),
            last_fragment_bytes: 0,
        }
    }
}

/// What each event of a selection takes. It is the same on all platforms, since it decides which classes wait.
pub(super) const REFERENCE_BYTES: usize = 8;
/// What an empty selection takes, with its weight, on a 64-bit platform.
const SELECTION_BYTES: usize = 80;
