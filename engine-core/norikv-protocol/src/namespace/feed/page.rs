//! A page of the history, whose events are encoded when a watcher first needs them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::StreamId;
use super::watcher::Run;
use crate::namespace::{Event, Position};

pub(super) struct Page<E> {
    pub(super) events: Vec<Event>,
    pub(super) next: Position,
    /// Whether it is the feed's, and not one watcher's own.
    pub(super) is_shared: bool,
    encode: fn(&Event) -> E,
    /// For each event, its form without the previous version, and with it, each with its size.
    encoded: Vec<[Option<(E, u64)>; 2]>,
    /// By their bounds, and whether they have the previous versions.
    runs: BTreeMap<(usize, usize, bool), Run<E>>,
    /// The addresses of the large runs that each stream has been sent with this page.
    counted: BTreeSet<(StreamId, usize)>,
}

/// The events of a page that one watcher wants, as ranges of their indexes. Each range is within one revision.
#[derive(Debug, Default)]
pub(super) struct Selection(Vec<Range<usize>>);

impl<E: Clone> Page<E> {
    pub(super) fn new(
        events: Vec<Event>,
        next: Position,
        is_shared: bool,
        encode: fn(&Event) -> E,
    ) -> Self {
        Self {
            encoded: events.iter().map(|_| [None, None]).collect(),
            events,
            next,
            is_shared,
            encode,
            runs: BTreeMap::new(),
            counted: BTreeSet::new(),
        }
    }

    pub(super) fn runs(
        &mut self,
        selection: Selection,
        with_previous: bool,
    ) -> impl Iterator<Item = Run<E>> {
        (selection.0.into_iter()).map(move |range| self.run(range, with_previous))
    }

    /// The memory that `run` adds to the queue of `stream`. A large value with a thousand watchers on one
    /// stream counts once.
    pub(super) fn count(&mut self, stream: StreamId, run: &Run<E>) -> u64 {
        let is_repeated = run.bytes >= LARGE_RUN_BYTES
            && !self
                .counted
                .insert((stream, Arc::as_ptr(&run.events).addr()));
        if is_repeated { 0 } else { run.bytes }
    }

    fn run(&mut self, range: Range<usize>, with_previous: bool) -> Run<E> {
        let key = (range.start, range.end, with_previous);
        let run = self.runs.entry(key).or_insert_with(|| {
            let revision = self.events[range.start].current.mod_revision;
            let mut bytes = 0;
            let events = range.map(|nth| {
                let form = &mut self.encoded[nth][usize::from(with_previous)];
                let (encoded, size) = form.get_or_insert_with(|| {
                    let event = &self.events[nth];
                    let previous = event.previous.clone().filter(|_| with_previous);
                    let event = Event::new(event.sequence, event.current.clone(), previous);
                    ((self.encode)(&event), event.bytes())
                });
                bytes += *size;
                encoded.clone()
            });
            let events = events.collect();
            Run {
                events,
                revision,
                bytes,
            }
        });
        run.clone()
    }
}

impl Selection {
    /// Adds the `nth` of `events`. Indexes must ascend.
    pub(super) fn add(&mut self, nth: usize, events: &[Event]) {
        let revision = |nth: usize| events[nth].current.mod_revision;
        match self.0.last_mut() {
            Some(last) if last.end == nth && revision(last.start) == revision(nth) => last.end += 1,
            _ => self.0.push(nth..nth + 1),
        }
    }
}

/// Below this, a run is not much larger than the notices that refer to it.
const LARGE_RUN_BYTES: u64 = 4 << 10;
