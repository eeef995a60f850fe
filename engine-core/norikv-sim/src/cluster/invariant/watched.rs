//! A watch reports every change behind its cursor once, in order: no version is left out and none
//! is repeated. It reports the expiries of the model if it asks for them, and otherwise none.

use bytes::Bytes;
use norikv_protocol::{Change, Watch, WatchEvent, WatchPage};
use norikv_types::LogIndex;

use super::Invariants;
use super::model::Event;
use crate::cluster::Violation;

impl Invariants {
    /// Checks the `page` that answers `watch`.
    pub(crate) fn watched(&self, watch: &Watch, page: &WatchPage) -> Result<(), Violation> {
        for &(group, to) in &page.cursor {
            let before = watch.cursor.iter().find(|(own, _)| *own == group);
            let (Some(&(_, from)), Some(state)) = (before, self.groups.get(&group)) else {
                continue;
            };
            let wrong = |index| {
                Err(Violation::WatchedWrong {
                    group,
                    index,
                    from,
                    to,
                })
            };
            if to < from {
                return wrong(to);
            }
            let mut happened = (state.model.history.events_after(from).iter())
                .take_while(|(index, ..)| *index <= to)
                .filter(|(_, key, _)| key.starts_with(&watch.prefix))
                .filter(|(.., event)| watch.expiries || *event != Event::Expiry);
            for reported in page.events.iter().filter(|event| event.group == group) {
                if !happened
                    .next()
                    .is_some_and(|own| matches(own, reported, page))
                {
                    return wrong(reported.version.index);
                }
            }
            if let Some((index, ..)) = happened.next() {
                return wrong(*index);
            }
        }
        Ok(())
    }
}

fn matches(
    (index, key, event): &(LogIndex, Bytes, Event),
    reported: &WatchEvent,
    page: &WatchPage,
) -> bool {
    let is_same_change = match (event, &reported.change) {
        (Event::Put(stored), Change::Put { value, expires_at }) => {
            stored.matches(reported.version, Some(value), *expires_at)
        }
        (Event::Delete, Change::Delete) => !page.is_expiry(reported),
        (Event::Expiry, Change::Delete) => page.is_expiry(reported),
        _ => false,
    };
    is_same_change && *index == reported.version.index && *key == reported.key
}
