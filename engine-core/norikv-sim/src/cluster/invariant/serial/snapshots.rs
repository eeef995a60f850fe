//! All pages of a snapshot together show the model's range at one step. That step lies between the
//! start of the first request and the response that fixed the snapshot.
//!
//! A transaction takes effect at its `Commit`, in all groups. Expiries in different groups are
//! unordered. So the puts and deletes of the range cut the steps into *intervals*, and there must be
//! one interval in which each group matches at some step.
//!
//! A page also shows the puts and deletes of its keys exactly up to its watch cursor.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::RangeInclusive;

use bytes::Bytes;
use norikv_protocol::{Change, Continuity, Item, Page, Resume, SnapshotPage, SnapshotScan};
use norikv_types::{GroupId, LogIndex, Version, WallMs};

use crate::cluster::Violation;
use crate::cluster::invariant::model::Stored;
use crate::cluster::invariant::scanned::{is_item, name_of};
use crate::cluster::invariant::{GroupState, Invariants};

/// The pages that a client has received from one snapshot.
#[derive(Debug)]
pub(crate) struct Snapshot {
    first_request: SnapshotScan,
    /// All pages as one.
    joined: Page,
    /// The steps of which it may show one.
    steps: RangeInclusive<u64>,
    /// The last key of its first page, if that was read before the pin was taken.
    last_unpinned: Option<Bytes>,
}

/// The keys that a page covers, and what it shows of them.
struct Span<'a> {
    request: &'a SnapshotScan,
    page: &'a Page,
    last_unpinned: Option<&'a Bytes>,
}

/// The puts and deletes of one key, in order.
struct Timeline<'a> {
    group: GroupId,
    /// The key, or its directory.
    name: &'a [u8],
    writes: Vec<Write>,
}

struct Write {
    /// The entry that stored it.
    index: LogIndex,
    /// The step at which it took effect.
    step: u64,
    value: Option<Stored>,
}

impl Invariants {
    /// Checks a `response` that shows a snapshot, to a `request` that was sent at the step `sent_at`.
    /// `snapshot` holds the earlier pages of the scan, and gains this one.
    pub(crate) fn check_snapshot_page(
        &self,
        snapshot: &mut Option<Snapshot>,
        (request, sent_at): (&SnapshotScan, u64),
        response: &SnapshotPage,
    ) -> Result<(), Violation> {
        let checked = check_form(request, response)
            .and_then(|()| self.add_page(snapshot, (request, sent_at), response))
            .and_then(|snapshot| self.check_one_step(snapshot))
            .and_then(|()| self.check_cursor(request, &response.page));
        checked.map_err(|reason| Violation::AnsweredWrong {
            call: format!("{request:?}: {reason}"),
            answer: format!("{response:?}"),
        })
    }

    fn add_page<'a>(
        &self,
        snapshot: &'a mut Option<Snapshot>,
        (request, sent_at): (&SnapshotScan, u64),
        response: &SnapshotPage,
    ) -> Result<&'a Snapshot, String> {
        if response.continuity == Continuity::New {
            if request.is_strict && request.resume.is_some() {
                return Err("a strict scan continues on a new snapshot".into());
            }
            return Ok(snapshot.insert(Snapshot {
                first_request: request.clone(),
                joined: response.page.clone(),
                steps: sent_at..=self.serial.step,
                last_unpinned: None,
            }));
        }
        let (Some(snapshot), Some(resume)) = (snapshot, &request.resume) else {
            return Err("it continues a snapshot that the request does not name".into());
        };
        match resume {
            Resume::Pinned(_) => {}
            // Any later snapshot will do that has the same first page.
            Resume::FirstPage(_) => {
                snapshot.steps = *snapshot.steps.start()..=self.serial.step;
                snapshot.last_unpinned.clone_from(&request.scan.after);
            }
        }
        snapshot
            .joined
            .items
            .extend_from_slice(&response.page.items);
        snapshot.joined.more = response.page.more;
        Ok(snapshot)
    }

    fn check_one_step(&self, snapshot: &Snapshot) -> Result<(), String> {
        let Snapshot {
            first_request,
            joined,
            steps,
            last_unpinned,
        } = snapshot;
        let span = Span {
            request: first_request,
            page: joined,
            last_unpinned: last_unpinned.as_ref(),
        };
        let timelines = self.timelines(&span);
        let writes = timelines.iter().flat_map(|timeline| &timeline.writes);
        let mut starts = BTreeSet::from([*steps.start()]);
        starts.extend(
            writes
                .map(|write| write.step)
                .filter(|step| steps.contains(step)),
        );
        let ends = (starts.iter().skip(1).map(|next| next - 1)).chain([*steps.end()]);
        let is_explained = starts.iter().zip(ends).any(|(&start, end)| {
            self.is_shown(
                &span,
                &timelines,
                |_, write| write.step <= start,
                |_, state| state.index_at(start)..=state.index_at(end),
            )
        });
        if is_explained {
            return Ok(());
        }
        let mut racing = BTreeSet::new();
        for timeline in &timelines {
            let writes = (timeline.writes.iter()).filter(|write| steps.contains(&write.step));
            let (name, group) = (String::from_utf8_lossy(timeline.name), timeline.group.0);
            racing.extend(writes.map(|write| (write.step, name.clone(), group, write.index.0)));
        }
        Err(format!(
            "at no step in {steps:?} did the range hold {:?}; \
             its writes as (step, key, group, index) were {racing:?}",
            joined.items
        ))
    }

    /// A watch from the cursor must miss nothing. It may repeat an expiry, since a snapshot judges
    /// expiry by the latest time of its replicas.
    fn check_cursor(&self, request: &SnapshotScan, page: &Page) -> Result<(), String> {
        if !request.keys.is_empty() {
            return (page.cursor.is_empty().then_some(()))
                .ok_or_else(|| "a list of keys has no cursor".into());
        }
        let cursor = BTreeMap::from_iter(page.cursor.iter().copied());
        let index_of = |group| cursor.get(&group).copied().unwrap_or_default();
        // The cursor of an earlier page lowers this one, so the page may show later writes.
        let is_right = if request.scan.cursor.is_empty() {
            let span = Span {
                request,
                page,
                last_unpinned: None,
            };
            self.is_shown(
                &span,
                &self.timelines(&span),
                |group, write| write.index <= index_of(group),
                |group, _| index_of(group)..=LogIndex(u64::MAX),
            )
        } else {
            let mut earlier = request.scan.cursor.iter();
            earlier.all(|(group, index)| index_of(*group) <= *index)
        };
        if is_right {
            return Ok(());
        }
        Err("the page does not match its watch cursor".into())
    }

    /// Whether `span` shows exactly the writes that `has_happened` selects, with each group at the
    /// time of one of its `indexes`.
    fn is_shown(
        &self,
        span: &Span<'_>,
        timelines: &[Timeline<'_>],
        has_happened: impl Fn(GroupId, &Write) -> bool,
        indexes: impl Fn(GroupId, &GroupState) -> RangeInclusive<LogIndex>,
    ) -> bool {
        let items: BTreeMap<&[u8], &Item> =
            (span.page.items.iter().map(|item| (&item.key[..], item))).collect();
        let first_time_from = |group, time| {
            let state = self.groups.get(&group)?;
            state
                .model
                .history
                .first_time_from(time, indexes(group, state))
        };
        // A key that is missing must have expired. Each group gets the earliest time that explains
        // its missing keys, since a later one could only hide keys that are shown.
        let mut times = BTreeMap::<GroupId, WallMs>::new();
        let mut candidates = Vec::new();
        for timeline in timelines {
            let (group, writes) = (timeline.group, &timeline.writes);
            let past = &writes[..writes.partition_point(|write| has_happened(group, write))];
            let Some(stored) = past.last().and_then(|write| write.value) else {
                continue;
            };
            let time_min = match (items.get(timeline.name), stored.expires_at) {
                (Some(item), _) => {
                    candidates.push((timeline, stored, *item));
                    WallMs(0)
                }
                (None, Some(expires_at)) if !self.is_kept_alive(timeline.name, stored) => {
                    expires_at
                }
                (None, _) => return false,
            };
            let Some(time) = first_time_from(group, time_min) else {
                return false;
            };
            times.insert(
                group,
                times.get(&group).map_or(time, |other| time.max(*other)),
            );
        }
        candidates.retain(|(timeline, stored, item)| {
            (span.is_unpinned_folder(item) || is_item(&span.request.scan, stored, item))
                && stored
                    .expires_at
                    .is_none_or(|at| at > times[&timeline.group])
        });
        let explained = BTreeSet::from_iter(candidates.iter().map(|(timeline, ..)| timeline.name));
        explained.len() == items.len()
    }

    /// Whether a transaction may yet commit on this value, so that nobody may see it expire.
    fn is_kept_alive(&self, key: &[u8], stored: Stored) -> bool {
        let mut locked = self.serial.locks.iter().flat_map(|lock| &lock.keys);
        locked.any(|(locked_key, site, _)| {
            locked_key == key
                && (site.value.as_ref()).is_some_and(|value| value.version == stored.version)
        })
    }

    /// The timeline of each key that `span` covers.
    fn timelines<'a>(&'a self, span: &Span<'_>) -> Vec<Timeline<'a>> {
        let scan = &span.request.scan;
        let mut timelines = BTreeMap::<&Bytes, Timeline<'_>>::new();
        let mut add = |group, key: &'a Bytes, write| {
            let timeline = timelines.entry(key).or_insert_with(|| Timeline {
                group,
                name: name_of(scan, key),
                writes: Vec::new(),
            });
            timeline.writes.push(write);
        };
        let parts = (self.serial.committed.iter())
            .flat_map(|committed| committed.parts.iter().map(|part| (part, committed.step)));
        let commit_steps: BTreeMap<(GroupId, LogIndex), u64> = (parts.clone())
            .filter_map(|(part, step)| Some(((part.group, part.stored_at?), step)))
            .collect();
        for (&group, state) in self.groups.range(..GroupId(self.group_count)) {
            let history = &state.model.history;
            for key in history.keys(&scan.prefix).filter(|key| span.covers(key)) {
                for (index, value) in history.writes_of(key) {
                    let commit_step = commit_steps.get(&(group, index)).copied();
                    let step = commit_step.unwrap_or_else(|| state.step_of(index));
                    add(group, key, Write { index, step, value });
                }
            }
        }
        // These have taken effect too. They have no version yet, so no item can match them.
        for (part, step) in parts.filter(|(part, _)| part.stored_at.is_none()) {
            for (key, change) in part.writes.iter().filter(|(key, _)| span.covers(key)) {
                let value = match change {
                    Change::Put { value, expires_at } => {
                        Some(Stored::new(Version::default(), value, *expires_at))
                    }
                    Change::Delete => None,
                };
                let index = LogIndex(u64::MAX);
                add(part.group, key, Write { index, step, value });
            }
        }
        timelines.into_values().collect()
    }
}

impl Span<'_> {
    /// A common prefix has the version of any one of its keys, so a later snapshot confirms only its name.
    fn is_unpinned_folder(&self, item: &Item) -> bool {
        let scan = &self.request.scan;
        scan.listing.folder(&scan.prefix, &item.key).is_some()
            && (self.last_unpinned).is_some_and(|last| order(self.request, &item.key, last).is_le())
    }

    fn covers(&self, key: &Bytes) -> bool {
        let SnapshotScan { scan, keys, .. } = self.request;
        let is_in_range = key.starts_with(&scan.prefix)
            && scan.listing.bounds.contains(key)
            && (keys.is_empty() || keys.contains(key));
        let order_to = |other: &Bytes| order(self.request, name_of(scan, key), other);
        let last = self.page.items.last().filter(|_| self.page.more);
        is_in_range
            && (scan.after.as_ref()).is_none_or(|after| order_to(after).is_gt())
            && last.is_none_or(|last| order_to(&last.key).is_le())
    }
}

/// Checks what needs no model.
fn check_form(request: &SnapshotScan, response: &SnapshotPage) -> Result<(), String> {
    let Page { items, more, .. } = &response.page;
    let keys = (request.scan.after.iter()).chain(items.iter().map(|item| &item.key));
    if !keys.is_sorted_by(|one, next| order(request, one, next).is_lt()) {
        return Err("its items are out of order".into());
    }
    if items.len() > request.scan.limit as usize || (*more && items.is_empty()) {
        return Err("it has too many items, or none".into());
    }
    match (&response.resume, more) {
        (None, true) => Err("it does not say how to continue".into()),
        (Some(Resume::FirstPage(_)), true) if request.is_strict => {
            Err("a strict scan has no pin".into())
        }
        _ => Ok(()),
    }
}

/// The order in which `request` lists keys.
fn order(request: &SnapshotScan, one: &[u8], other: &[u8]) -> Ordering {
    if request.scan.listing.reverse {
        other.cmp(one)
    } else {
        one.cmp(other)
    }
}

#[cfg(test)]
mod tests;
