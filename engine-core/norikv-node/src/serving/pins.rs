//! The snapshots that this node keeps for [consistent reads](crate::reads).
//!
//! ```text
//! Step::Pin ──► Unsealed ── Seal ──► Preferred, or Required by a strict scan ── Finish ──► Finished
//! ```
//!
//! In any state a pin ends with its lease, by a release, or to make room. **Invariant: only a sealed pin is
//! read, only by its tenant, and only within its keys.** Losing a pin is always safe, so a new one is never
//! rejected: its tenant's least useful one gives way.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Bounds, SnapshotId};
use norikv_types::{Mono, Threshold};

use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::ports::inspection::{GroupTime, PinnedView, find};
use crate::wire::{Ending, LeaseChange, Seal};

#[derive(Debug, Default)]
pub(crate) struct Pins {
    by_id: BTreeMap<SnapshotId, Pin>,
    /// The pins of each tenant, the least useful first, and among equals the longest idle. No set is empty.
    by_tenant: BTreeMap<Tenant, BTreeSet<(State, Mono, SnapshotId)>>,
    next_sweep: Mono,
}

#[derive(Debug, Clone)]
pub(crate) struct Pin {
    pub(super) view: PinnedView,
    /// The groups that it serves, ascending.
    pub(super) groups: Vec<GroupTime>,
    tenant: Tenant,
    /// `None` for a list of keys, which only the node's host can continue.
    range: Option<Bounds>,
    state: State,
    expires: Mono,
}

/// Ascending by what is lost with the pin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Finished,
    /// Its scan would continue on a new snapshot. Such scans are often abandoned without a release.
    Preferred,
    /// Its scan would fail.
    Required,
    Unsealed,
}

impl Pins {
    /// Keeps the view of an attempt until that ends.
    pub(super) fn add(
        &mut self,
        cx: &Context,
        (attempt, tenant): (SnapshotId, Tenant),
        (view, groups): (PinnedView, Vec<GroupTime>),
        range: Option<Bounds>,
    ) {
        let pin = Pin {
            view,
            groups,
            tenant,
            range,
            state: State::Unsealed,
            expires: cx.now + SHORT_LEASE,
        };
        self.insert(cx, attempt, pin);
    }

    /// Seals the pin of an attempt, or drops it, even if it was sealed before.
    pub(super) fn end_attempt(&mut self, cx: &Context, ending: &Ending) {
        let id_at = |nth: u128| SnapshotId(ending.attempt.0.saturating_add(nth));
        let Some(Seal {
            readers,
            is_strict,
            times,
        }) = &ending.seal
        else {
            #[cfg(feature = "mutants")]
            if mutants::late_pin_counts() {
                return;
            }
            let pins = self.by_id.range(id_at(0)..id_at(Seal::IDS_PER_ATTEMPT));
            for id in Vec::from_iter(pins.map(|(id, _)| *id)) {
                self.remove(cx, id);
            }
            return;
        };
        let Some(mut pin) = self.remove(cx, ending.attempt) else {
            return;
        };
        for clock in &mut pin.groups {
            *clock = *find(times, clock.group, |clock| clock.group).unwrap_or(clock);
        }
        let state = if *is_strict {
            State::Required
        } else {
            State::Preferred
        };
        (pin.state, pin.expires) = (state, cx.now + LEASE);
        for nth in 0..*readers {
            self.insert(cx, id_at(nth.into()), pin.clone());
        }
    }

    /// The pin for a page of `range`, or of a list of keys. Extends its lease.
    pub(super) fn for_page(
        &mut self,
        cx: &Context,
        (id, tenant): (SnapshotId, Tenant),
        range: Option<&Bounds>,
    ) -> Option<&Pin> {
        let pin = self.readable(id, tenant)?;
        if range.is_some_and(|range| !pin.covers(range)) {
            return None;
        }
        self.set_state(cx, id, pin.state);
        self.by_id.get(&id)
    }

    pub(super) fn change_lease(
        &mut self,
        cx: &Context,
        (id, tenant): (SnapshotId, Tenant),
        change: LeaseChange,
    ) {
        let Some(state) = self.readable(id, tenant).map(|pin| pin.state) else {
            return;
        };
        match change {
            LeaseChange::Renew => self.set_state(cx, id, state),
            LeaseChange::Finish => self.set_state(cx, id, State::Finished),
            LeaseChange::Release => drop(self.remove(cx, id)),
        }
    }

    /// Drops each pin that retains more than the disk can spare.
    pub(crate) fn give_way(&mut self, cx: &Context, spare_bytes: u64) {
        let mut most_bytes = 0;
        let dropped = self.remove_where(cx, |pin| {
            let bytes = pin.view.0.retained_bytes();
            most_bytes = most_bytes.max(if bytes > spare_bytes { 0 } else { bytes });
            bytes > spare_bytes
        });
        cx.metrics.pins_evicted.add(dropped as u64);
        cx.metrics.pinned_bytes.set(most_bytes.cast_signed());
    }

    pub(super) fn poll_timeout(&self) -> Option<Mono> {
        (!self.by_id.is_empty()).then_some(self.next_sweep)
    }

    pub(super) fn handle_timeout(&mut self, cx: &Context) {
        if self.poll_timeout().is_some_and(|at| at <= cx.now) {
            self.next_sweep = cx.now + SWEEP_INTERVAL;
            self.remove_where(cx, |pin| pin.expires <= cx.now);
        }
    }

    fn readable(&self, id: SnapshotId, tenant: Tenant) -> Option<&Pin> {
        let pin = self.by_id.get(&id).filter(|pin| pin.tenant == tenant)?;
        let is_sealed = pin.state != State::Unsealed;
        #[cfg(feature = "mutants")]
        let is_sealed = is_sealed || mutants::late_pin_counts();
        is_sealed.then_some(pin)
    }

    fn set_state(&mut self, cx: &Context, id: SnapshotId, state: State) {
        let mut pin = self.remove(cx, id).expect("the caller has found it");
        let lease = if state == State::Finished {
            SHORT_LEASE
        } else {
            LEASE
        };
        (pin.state, pin.expires) = (state, cx.now + lease);
        self.insert(cx, id, pin);
    }

    fn insert(&mut self, cx: &Context, id: SnapshotId, pin: Pin) {
        self.remove(cx, id);
        let of_tenant = self.by_tenant.get(&pin.tenant);
        let mut crowded = of_tenant.filter(|pins| pins.len() >= TENANT_PINS_MAX.get());
        if crowded.is_none() && self.by_id.len() >= PINS_MAX {
            crowded = self.by_tenant.values().max_by_key(|pins| pins.len());
        }
        if let Some(&(state, _, least_useful)) = crowded.and_then(BTreeSet::first) {
            cx.metrics
                .pins_evicted
                .add((state != State::Finished).into());
            self.remove(cx, least_useful);
        }
        if self.by_id.is_empty() {
            self.next_sweep = cx.now + SWEEP_INTERVAL;
        }
        let of_tenant = self.by_tenant.entry(pin.tenant).or_default();
        of_tenant.insert((pin.state, pin.expires, id));
        self.by_id.insert(id, pin);
        cx.metrics.pins.add(1);
    }

    fn remove(&mut self, cx: &Context, id: SnapshotId) -> Option<Pin> {
        let pin = self.by_id.remove(&id)?;
        let of_tenant = self.by_tenant.get_mut(&pin.tenant).expect("it has a pin");
        let was_listed = of_tenant.remove(&(pin.state, pin.expires, id));
        assert!(was_listed, "a pin changes only while it is unlisted");
        if of_tenant.is_empty() {
            self.by_tenant.remove(&pin.tenant);
        }
        cx.metrics.pins.add(-1);
        Some(pin)
    }

    fn remove_where(&mut self, cx: &Context, mut must_go: impl FnMut(&Pin) -> bool) -> usize {
        let pins = self.by_id.iter().filter(|(_, pin)| must_go(pin));
        let ids = Vec::from_iter(pins.map(|(id, _)| *id));
        for &id in &ids {
            self.remove(cx, id);
        }
        ids.len()
    }
}

impl Pin {
    fn covers(&self, wanted: &Bounds) -> bool {
        self.range.as_ref().is_some_and(|range| {
            let ends_within = |to| wanted.to.as_ref().is_some_and(|end| end <= to);
            range.from <= wanted.from && range.to.as_ref().is_none_or(ends_within)
        })
    }
}

/// With the sweep's delay, an abandoned scan holds nothing after a minute.
const LEASE: Duration = Duration::from_millis(59_500);
/// Long enough for an attempt to end, or for a client to repeat its last request.
const SHORT_LEASE: Duration = Duration::from_secs(15);
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);
const TENANT_PINS_MAX: Threshold<usize> = Threshold::new("node_tenant_pins", 1_024);
const PINS_MAX: usize = 8_192;
