//! Background work: flushes, compactions, deletions, syncs and scrubs, and the back-pressure on
//! writers when it falls behind.
//!
//! Owns [`Scheduler`]: the jobs under way with their reservations, the rate limit, the reserve of
//! free space, the position of the scrub, the samples of tables and the counters.
//! Uses [`write`](crate::write) to install results,
//! [`read`](crate::read), [`tree`](crate::tree), [`memory`](crate::memory) and
//! [`base`](crate::base).

mod collect;
mod compaction;
mod counters;
pub(crate) mod damage;
mod due;
pub(crate) mod fifo;
mod flush;
pub(crate) mod manual;
#[cfg(feature = "mutants")]
mod mutants;
mod neighbours;
mod picker;
mod plan;
#[cfg(any(unix, windows))]
pub(crate) mod pool;
pub(crate) mod pressure;
mod purge;
pub(crate) mod queue;
mod rate;
mod reclaim;
mod reconcile;
pub(crate) mod reserve;
pub(crate) mod scrub;
mod shape;
mod sizes;
pub(crate) mod spill;
mod survey;
mod wait;

use alloc::sync::Arc;

use nori_env::sync::{AtomicBool, AtomicU64, Mutex, Park};

use crate::base::Context;
use crate::jobs::counters::Counters;
use crate::jobs::queue::Queue;
use crate::jobs::rate::Rate;
use crate::jobs::reconcile::{Caller, Reconcile};
use crate::jobs::reserve::Reserve;
use crate::jobs::scrub::Scrub;
use crate::read::Current;
use crate::tree::Tree;
use crate::tree::value_file::ValueFiles;
use crate::write::Writer;

/// The background work of an open store.
#[derive(Debug)]
pub(crate) struct Scheduler {
    context: Arc<Context>,
    tree: Arc<Tree>,
    current: Arc<Current>,
    writer: Arc<Writer>,
    jobs: Mutex<Queue>,
    /// Where stalled writers wait; woken whenever a job has made progress.
    park: Park,
    /// Threads that may wait at `park`.
    waiting: AtomicU64,
    /// Delay in nanoseconds that writers still have to spend; see [`pressure`].
    owed_nanos: AtomicU64,
    rate: Rate,
    reserve: Reserve,
    scrub: Scrub,
    /// A table was set aside since the store was opened. Until then nothing looks for one.
    had_damage: AtomicBool,
    counters: Counters,
}

impl Scheduler {
    pub(crate) fn new(
        context: Arc<Context>,
        tree: Arc<Tree>,
        current: Arc<Current>,
        writer: Arc<Writer>,
    ) -> Self {
        let rate = Rate::new(context.options.compaction_bytes_per_second);
        let jobs = Mutex::new(Queue::new(context.clock.now()));
        let reserve = Reserve::new(tree.store.geometry());
        Self {
            context,
            tree,
            current,
            writer,
            jobs,
            park: Park::new(),
            waiting: AtomicU64::new(0),
            owed_nanos: AtomicU64::new(0),
            rate,
            reserve,
            scrub: Scrub::default(),
            had_damage: AtomicBool::new(false),
            counters: Counters::default(),
        }
    }

    pub(crate) const fn counters(&self) -> &Counters {
        &self.counters
    }

    /// A [`Reconcile`] with the current rules and time. `files` are the value files that the
    /// sources point into.
    fn reconcile(&self, caller: Caller, files: &Arc<ValueFiles>) -> Reconcile {
        let rules = Arc::clone(&self.current.view().rules);
        Reconcile::new(rules, self.current.now(), caller, Arc::clone(files))
    }
}
