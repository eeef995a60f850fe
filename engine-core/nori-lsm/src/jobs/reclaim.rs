//! Decides when to [survey](super::survey) the tables, and which of them to purge.
//!
//! A purge rewrites tables in place without their dead entries. **Invariant: a purge frees a fixed
//! share of what it reads, or merges many small tables. So a store without garbage comes to rest.**
//! A table that is due first waits for [`GRACE`], since in a busy store an ordinary compaction
//! usually takes it meanwhile. Expiry causes no ordinary compaction, so much expired data does not
//! wait. Neither does what the last process has left, since this one may end within the grace too.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::RangeInclusive;
use core::time::Duration;

use bytes::Bytes;
use norikv_types::{Mono, Threshold, WallMs};

use crate::base::expiry::Expiry;
use crate::base::keys;
use crate::base::options::Compaction as Style;
use crate::base::sort::sort_by_key;
use crate::base::stats::count;
use crate::jobs::Scheduler;
use crate::jobs::neighbours::Hidden;
use crate::jobs::purge::{self, Purge, Reason, Unit};
use crate::jobs::survey::{Findings, LARGE_LOG_BYTES, Sample, Survey};
use crate::read::view::View;

/// The estimates of dead data, and the pending purges.
#[derive(Debug, Default)]
pub(crate) struct Reclaimer {
    findings: Arc<Findings>,
    pub(super) is_surveying: bool,
    /// The findings are newer than `purges`.
    has_news: bool,
    /// Without haste nothing is looked at before this time.
    rest_until: Mono,
    /// When a survey last saw new writes.
    written_at: Mono,
    /// When a large log, or the tables that could not be read, are tried again.
    retry_at: Option<Mono>,
    /// The store was opened with data, and no survey has been assessed yet.
    is_inherited: bool,
    /// Inherited deletes are being flushed. The survey that finds their purges follows without rest.
    awaits_flush: bool,
    /// By the number of their first table: until when the units that are due wait.
    waits: BTreeMap<u64, Mono>,
    /// The next expiry of a sample by the store's time.
    next_expiry: Option<WallMs>,
    /// Samples expire by the time of a filter, which advances without notice.
    polls_filter: bool,
    /// The most rewarding last.
    pub(super) purges: Vec<Purge>,
}

/// Which tables do not wait for [`GRACE`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Haste {
    /// Those with much expired data.
    None,
    /// A caller waits in `settle`: all but those that are only partly overwritten.
    Settling,
    /// Space is short: all that have dead data.
    NoSpace,
}

/// Sampled bytes by their fate.
#[derive(Debug, Clone, Copy, Default)]
struct Estimate {
    all: u64,
    expired: u64,
    deleted: u64,
    overwritten: u64,
}

impl Reclaimer {
    pub(crate) fn new(now: Mono) -> Self {
        Self {
            rest_until: now + INTERVAL_MIN,
            ..Self::default()
        }
    }

    /// For a store that was opened with data: the first survey is due at once.
    pub(crate) fn inheriting(now: Mono) -> Self {
        Self {
            rest_until: now,
            is_inherited: true,
            ..Self::default()
        }
    }

    /// Returns the survey that is due. Otherwise updates the purges, if it is time for that.
    pub(crate) fn poll(&mut self, scheduler: &Scheduler, haste: Haste) -> Option<Survey> {
        let now = scheduler.context.clock.now();
        if self.awaits_flush && self.is_outdated(&scheduler.current.view()) {
            self.awaits_flush = false;
            self.end_rest(now);
        }
        let is_rested = self.rest_until <= now;
        let is_hurried = haste != Haste::None && self.purges.is_empty();
        if self.is_surveying || !(is_rested || is_hurried || self.has_news) {
            return None;
        }
        let visible = scheduler.current.visible();
        let view = scheduler.current.view();
        if !is_reclaimable(scheduler, &view) {
            *self = Self::new(now);
            return None;
        }
        if core::mem::take(&mut self.has_news) {
            self.assess(scheduler, &view, haste);
            if haste == Haste::None || !self.purges.is_empty() {
                return None;
            }
        }
        // Writes alone cause no survey in haste: beside a writer, `settle` would never end.
        let is_written = self.findings.visible != visible;
        let is_retry = self.retry_at.is_some_and(|at| at <= now);
        if self.is_outdated(&view) || self.rest_until <= now && (is_written || is_retry) {
            self.is_surveying = true;
            let is_quiet = self.is_inherited || !is_written && self.written_at + GRACE.get() <= now;
            return Some(Survey::new(&view, visible, self.findings(), is_quiet));
        }
        if is_hurried || self.next_due(scheduler).is_some_and(|at| at <= now) {
            self.assess(scheduler, &view, haste);
        }
        None
    }

    /// Lets the next [`poll`](Self::poll) survey the latest writes.
    pub(crate) const fn end_rest(&mut self, now: Mono) {
        self.rest_until = now;
    }

    pub(crate) fn surveyed(&mut self, findings: Findings, now: Mono) {
        self.retry_at = if findings.has_large_log {
            Some(now + GRACE.get())
        } else {
            findings.is_partial.then(|| now + RETRY)
        };
        if findings.visible != self.findings.visible {
            self.written_at = now;
        }
        self.findings = Arc::new(findings);
        self.has_news = true;
    }

    /// When [`poll`](Self::poll) may find work without another call to the store.
    pub(crate) fn next_due(&self, scheduler: &Scheduler) -> Option<Mono> {
        let Scheduler {
            context, current, ..
        } = scheduler;
        let view = current.view();
        if self.is_surveying || !is_reclaimable(scheduler, &view) {
            return None;
        }
        let left = self
            .next_expiry
            .map(|at| at.0.saturating_sub(current.now().0));
        let is_changed = self.is_outdated(&view) || self.findings.visible != current.visible();
        let is_pending = self.has_news || self.polls_filter || !self.waits.is_empty();
        if is_changed || is_pending || left == Some(0) {
            return Some(self.rest_until);
        }
        let left = left.filter(|_| context.options.expiry == Expiry::Wall);
        let expiry = left.map(|ms| context.clock.now() + Duration::from_millis(ms).min(SLEEP_MAX));
        let at = expiry.into_iter().chain(self.retry_at).min()?;
        Some(at.max(self.rest_until))
    }

    pub(crate) fn findings(&self) -> Arc<Findings> {
        Arc::clone(&self.findings)
    }

    fn is_outdated(&self, view: &View) -> bool {
        self.findings.generation != view.levels.generation
            || !Arc::ptr_eq(&self.findings.rules, &view.rules)
    }

    /// Chooses the purges from the findings. Reads nothing from the disk.
    fn assess(&mut self, scheduler: &Scheduler, view: &View, haste: Haste) {
        let (now, wall) = (scheduler.context.clock.now(), scheduler.current.now());
        let findings = self.findings();
        let units = purge::units(&view.levels);
        let estimate = |unit| (unit, Estimate::of(unit, &findings, wall));
        let mut estimates: Vec<_> = units.iter().map(estimate).collect();
        sort_by_key(&mut estimates, |(_, [it, _])| {
            Reverse(it.dead().saturating_mul(100) / it.all.max(1))
        });
        let mut all: u64 = estimates.iter().map(|(_, [it, _])| it.all).sum();
        let mut dead: u64 = estimates.iter().map(|(_, [it, _])| it.dead()).sum();

        // Small flushes fill level 0, so a few hot keys must not cause one.
        let unflushed = estimates
            .iter()
            .map(|(_, [it, flushed])| flushed.dead() - it.dead());
        let memtable_bytes = scheduler.context.options.memtable_bytes;
        let unflushed: u64 = unflushed.sum();
        if unflushed < (all / FLUSH_FRACTION).min(memtable_bytes) {
            estimates
                .iter_mut()
                .for_each(|(_, [it, flushed])| *flushed = *it);
        }

        let is_inherited = core::mem::take(&mut self.is_inherited);
        let grace = if is_inherited {
            Duration::ZERO
        } else {
            GRACE.get()
        };
        let before = core::mem::take(&mut self.waits);
        let mut has_waited = |unit: &Unit<'_>| {
            let until = before.get(&unit.id()).copied().unwrap_or(now + grace);
            self.waits.insert(unit.id(), until);
            until <= now
        };
        let is_quiet = self.written_at + GRACE.get() <= now;
        let mut purges = Vec::new();
        let mut needs_flush = false;
        // A host with its own log has its own reserve, and decides when to flush to free space.
        let flushes_at_once = haste == Haste::NoSpace && scheduler.writer.log().is_some();
        for (unit, [it, flushed]) in estimates.into_iter().filter(|(_, [_, it])| it.is_due()) {
            // The wait is for the deletes, not for the table, which a compaction may just have written.
            let has_waited = has_waited(unit) || is_quiet && is_much(it.deleted, it.all);
            let is_urgent = match haste {
                Haste::None => {
                    is_most(it.expired, it.all) || is_much(it.expired, it.all) && is_much(dead, all)
                }
                Haste::Settling => {
                    is_most(it.dead(), it.all) || is_much(it.expired + it.deleted, it.all)
                }
                Haste::NoSpace => true,
            };
            let is_mainly_unflushed = is_much(flushed.dead() - it.dead(), it.all) || !it.is_due();
            needs_flush |= (has_waited || flushes_at_once) && is_mainly_unflushed;
            if it.is_due() && (has_waited || is_urgent) {
                (all, dead) = (all - it.dead(), dead - it.dead());
                purges.push((it.all - it.dead(), unit.purge(Reason::Dead)));
            }
        }
        for unit in purge::small_tables(&units, scheduler.context.options.table_bytes) {
            if has_waited(&unit) || haste == Haste::Settling {
                purges.push((u64::MAX, unit.purge(Reason::Small)));
            }
        }
        // The purge that writes least goes first, and frees space for the next.
        sort_by_key(&mut purges, |(written, _)| Reverse(*written));
        self.purges = purges.into_iter().map(|(_, purge)| purge).collect();
        let is_worth_flushing =
            flushes_at_once || unflushed >= memtable_bytes / FLUSH_MIN_FRACTION || is_quiet;
        self.awaits_flush |= is_inherited && needs_flush && is_worth_flushing;
        if needs_flush && is_worth_flushing && findings.oldest_memtable == view.active.id {
            scheduler.writer.rotate_unless_empty();
        }

        let expiries = findings.all().filter_map(|sample| sample.expires_at);
        self.next_expiry = expiries.filter(|at| *at > wall).min();
        self.polls_filter = findings.all().any(|sample| sample.filtered_at.is_some());
        let interval = INTERVAL_MIN.max(INTERVAL_PER_TABLE * count(units.len()));
        let has_expiries = self.polls_filter || findings.all().any(|it| it.expires_at.is_some());
        let is_busy = now < self.written_at + INTERVAL_MIN && !has_expiries;
        self.rest_until = now
            + if is_busy {
                interval.max(INTERVAL_BUSY)
            } else {
                interval
            };
    }
}

impl Estimate {
    /// The estimate for `unit` as it is, and as it would be after a flush.
    fn of(unit: &Unit<'_>, findings: &Findings, now: WallMs) -> [Self; 2] {
        let [mut it, mut flushed] = [Self::default(); 2];
        for table in &unit.tables {
            let samples = findings.of(table);
            if samples.is_empty() {
                it.all += table.bytes();
                flushed.all += table.bytes();
            }
            for sample in samples {
                let is_expired = sample.is_expired(&findings.rules, now);
                it.add(sample.bytes, is_expired, sample.hidden);
                flushed.add(
                    sample.bytes,
                    is_expired,
                    sample.hidden.or(sample.hidden_in_memory),
                );
            }
        }
        [it, flushed]
    }

    const fn add(&mut self, bytes: u64, is_expired: bool, hidden: Option<Hidden>) {
        self.all += bytes;
        match hidden {
            _ if is_expired => self.expired += bytes,
            Some(Hidden::Deleted) => self.deleted += bytes,
            Some(Hidden::Overwritten) => self.overwritten += bytes,
            None => {}
        }
    }

    const fn dead(self) -> u64 {
        self.expired + self.deleted + self.overwritten
    }

    /// Overwritten bytes count half: the compaction styles keep some on purpose, to write less.
    const fn is_due(self) -> bool {
        is_much(self.expired + self.deleted + self.overwritten / 2, self.all)
    }
}

/// See [`Lsm::expiring_ranges`](crate::Lsm::expiring_ranges). `wall` is the store's own time.
pub(super) fn expiring_ranges(
    view: &View,
    findings: &Findings,
    wall: WallMs,
    now: WallMs,
    memtable_bytes: u64,
) -> Vec<(RangeInclusive<Bytes>, WallMs)> {
    let is_expiring = |sample: &&Sample| {
        sample.filtered_at.is_some_and(|at| at <= now)
            && keys::id_of(&sample.key) == keys::DEFAULT
            && sample.hidden.is_none()
            && !sample.is_expired(&findings.rules, wall)
    };
    let range_of = |unit: &Unit<'_>| {
        let samples = unit.tables.iter().flat_map(|table| findings.of(table));
        let mut samples: Vec<_> = samples.filter(is_expiring).collect();
        sort_by_key(&mut samples, |sample| sample.filtered_at);
        let last_sampled = samples.iter().map(|sample| &sample.key).max()?;
        let [mut it, _] = Estimate::of(unit, findings, wall);
        if it.is_due() {
            // The unit may wait for its purge. What that would write can become due meanwhile.
            it = Estimate {
                all: it.all - it.dead(),
                ..Estimate::default()
            };
        }
        let bytes: u64 = samples.iter().map(|sample| sample.bytes).sum();
        let decisive = samples.iter().find(|sample| {
            it.expired += sample.bytes;
            it.is_due()
        })?;
        let metas = unit.tables.iter().map(|table| table.meta());
        let first = metas.clone().map(|meta| &meta.smallest).min()?;
        let lasts = metas.map(|meta| &meta.largest);
        let lasts = lasts.filter(|key| keys::id_of(key) == keys::DEFAULT);
        let last = lasts.fold(last_sampled, Ord::max);
        let user = |key: &Bytes| key.slice_ref(keys::user_key(key));
        Some((bytes, (user(first)..=user(last), decisive.filtered_at?)))
    };
    let units = purge::units(&view.levels);
    let (bytes, ranges): (Vec<u64>, _) = units.iter().filter_map(range_of).unzip();
    let is_worthwhile = bytes.iter().sum::<u64>() >= memtable_bytes / FLUSH_MIN_FRACTION;
    if is_worthwhile { ranges } else { Vec::new() }
}

/// FIFO compaction has its own bound on space, and is chosen to avoid rewriting.
pub(super) fn is_reclaimable(scheduler: &Scheduler, view: &View) -> bool {
    !matches!(scheduler.context.options.compaction, Style::Fifo { .. })
        && !scheduler.tree.is_failed()
        && (view.levels.runs().next().is_some()
            || scheduler.writer.logged_bytes() > LARGE_LOG_BYTES.get())
}

/// Whether `part` is a quarter of `all` or more.
const fn is_much(part: u64, all: u64) -> bool {
    part > 0 && part >= all / 4
}

/// Whether `part` is seven eighths of `all` or more.
const fn is_most(part: u64, all: u64) -> bool {
    part >= all - all / 8
}

const GRACE: Threshold<Duration> = Threshold::new("lsm_reclaim_grace_ms", Duration::from_secs(15));
/// A memtable is flushed early only if it hides this part of the store, or `memtable_bytes`.
const FLUSH_FRACTION: u64 = 32;
/// Beside writes, less dead data than this part of `memtable_bytes` is worth no flush. Otherwise each
/// flush of a hot key would make a tiny table that asks for the next.
const FLUSH_MIN_FRACTION: u64 = 64;
/// The pause between two surveys. It grows with their cost.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_PER_TABLE: Duration = Duration::from_millis(5);
/// The pause beside writes. Only expired data is urgent then: compactions take the rest.
const INTERVAL_BUSY: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_secs(30);
/// The wait for an expiry is bounded because the wall clock may be adjusted.
const SLEEP_MAX: Duration = Duration::from_secs(600);
