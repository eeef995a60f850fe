//! Turns pages of the history into notices: the feed's own pages, and those of watchers that are behind.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_types::Mono;

use super::page::{Page, Selection};
use super::watcher::{Phase, Run};
use super::{CloseReason, Feed, FeedOutput, Notice, WatcherId};
use crate::Failure;
use crate::namespace::{Event, Position, Rejection, Reply, Response, Revision, limits};

impl<E: Clone> Feed<E> {
    pub(super) fn handle_poll(&mut self, now: Mono, result: Result<Response, Failure>) {
        let Some(request) = self.poller.end(now, result.is_ok()) else {
            return;
        };
        // All watchers may have left meanwhile, and new ones may need another position or more fields.
        if self.position != Some(request.from)
            || (self.wanting_previous > 0 && !request.with_previous)
        {
            return;
        }
        let reason = match result.map(|response| (response.revision, response.result)) {
            Ok((_, Ok(Reply::Changes { events, next }))) => {
                assert!(next >= request.from, "the feed never goes back");
                self.distribute(request.from, Page::new(events, next, true, self.encode));
                return self.notify_progress(now);
            }
            Ok((revision, Err(Rejection::Compacted { oldest }))) => {
                return self.skip_to(Position::start_of(revision + 1), oldest);
            }
            Ok((_, result)) => CloseReason::Rejected(result.err().unwrap_or(Rejection::Invalid)),
            Err(failure) if self.poller.give_up(now) => CloseReason::Unavailable(failure),
            Err(_) => return,
        };
        while let Some((&stream, _)) = self.streams.first_key_value() {
            self.end_stream(stream, &reason);
        }
    }

    /// Hands the page that starts at `from` to the synced watchers.
    fn distribute(&mut self, from: Position, mut page: Page<E>) {
        // A watcher without a new event may hold a revision that this page completes.
        let mut wanted =
            BTreeMap::from_iter(self.holding.iter().map(|id| (*id, Selection::default())));
        for (nth, event) in page.events.iter().enumerate() {
            self.index.for_each_candidate(&event.current.key, |id| {
                if self.watchers[&id].wants(event) {
                    wanted.entry(id).or_default().add(nth, &page.events);
                }
            });
        }
        // Decided before anything is sent. Watchers share the page's memory, so it may overfill a stream.
        let is_congested = |id: &WatcherId, _: &mut Selection| {
            self.streams[&self.watchers[id].stream].unsent_bytes >= self.limits.unsent_bytes
        };
        let congested = Vec::from_iter(wanted.extract_if(.., is_congested).map(|(id, _)| id));
        self.position = Some(page.next);
        for id in congested {
            self.watcher(id).advance_to(from);
            self.classify(id);
        }
        for (id, events) in wanted {
            self.deliver(id, &mut page, events);
        }
    }

    /// Moves the feed past history that is gone. A watcher that starts at `oldest` or later is not affected.
    fn skip_to(&mut self, position: Position, oldest: Revision) {
        let before = self.position.replace(position).expect("it has polled");
        let synced = self
            .watchers
            .iter()
            .filter(|(_, watcher)| watcher.phase == Phase::Synced);
        for id in Vec::from_iter(synced.map(|(id, _)| *id)) {
            let watcher = self.watcher(id);
            watcher.advance_to(before);
            // The feed goes back only if the group has lost the import that began its history.
            if watcher.next.revision < oldest || position < before {
                self.end_as_compacted(id, oldest);
            } else {
                self.classify(id);
            }
        }
    }

    /// Hands a page that it has read itself to a watcher.
    pub(super) fn deliver_own(&mut self, id: WatcherId, events: Vec<Event>, next: Position) {
        let mut wanted = Selection::default();
        for nth in (0..events.len()).filter(|nth| self.watchers[&id].wants(&events[*nth])) {
            wanted.add(nth, &events);
        }
        self.deliver(id, &mut Page::new(events, next, false, self.encode), wanted);
    }

    /// Moves a watcher to the end of `page`, in which it wants these `events`.
    fn deliver(&mut self, id: WatcherId, page: &mut Page<E>, events: Selection) {
        let limits = self.limits;
        let watcher = self.watcher(id);
        for run in page.runs(events, watcher.watch.with_previous) {
            watcher.hold(run);
        }
        watcher.advance_to(page.next);
        let complete = watcher.take_complete();
        let (next, held_bytes) = (watcher.next, watcher.held_bytes());
        self.send_events(id, page, complete);
        if held_bytes > limits.held_bytes {
            // The client cannot get this revision, and lists the keys again.
            return self.end_as_compacted(id, next.revision + 1);
        }
        self.classify(id);
    }

    /// Sends whole revisions. Clients join fragments only if nothing comes between them, so even a watcher
    /// that allows them gets a revision only once it is complete.
    fn send_events(&mut self, id: WatcherId, page: &mut Page<E>, all: Vec<Run<E>>) {
        let watcher = &self.watchers[&id];
        let (stream, revision) = (watcher.stream, watcher.next.completed());
        let bytes_max = if watcher.watch.allows_fragments {
            self.limits.page_bytes.into()
        } else {
            u64::MAX
        };
        let mut rest = all.into_iter().peekable();
        while rest.peek().is_some() {
            let (mut events, mut size, mut bytes) = (Vec::new(), 0, limits::OVERHEAD_BYTES);
            while let Some(run) = rest.next_if(|run| size == 0 || size + run.bytes <= bytes_max) {
                size += run.bytes;
                bytes += page.count(stream, &run);
                events.push(run.events);
            }
            let notice = Notice::Events {
                watcher: id,
                revision,
                events,
                is_fragment: rest.peek().is_some(),
            };
            self.stream(stream).unsent_bytes += bytes;
            let is_shared = page.is_shared;
            (self.outputs).push_back(FeedOutput::Send {
                stream,
                notice,
                bytes,
                is_shared,
            });
        }
    }

    /// Puts a watcher into the phase and the sets that fit its position, which must be up to date.
    pub(super) fn classify(&mut self, id: WatcherId) {
        let position = self
            .position
            .expect("a started watcher keeps the feed going");
        let watcher = self.watchers.get_mut(&id).expect("the watcher exists");
        let stream = (self.streams.get_mut(&watcher.stream)).expect("it has a stream");
        let is_synced = watcher.next >= position;
        match (watcher.phase == Phase::Synced, is_synced) {
            (false, true) => {
                self.index.insert(&watcher.watch.keys, id);
                stream.behind.remove(&id);
            }
            (true, false) => self.index.remove(&watcher.watch.keys, id),
            _ => {}
        }
        if is_synced {
            watcher.phase = Phase::Synced;
        } else {
            watcher.phase = Phase::Behind;
            stream.behind.insert(id);
            self.catch_ups.enqueue(watcher.stream, stream);
        }
        if is_synced && watcher.held_bytes() > 0 {
            self.holding.insert(id);
        } else {
            self.holding.remove(&id);
        }
    }
}
