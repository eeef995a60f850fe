//! The random keys, edits and ranges of a task.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::shard_of;
use norikv_protocol::{
    Action, Bounds, Call, Condition, Consistency, EditPlan, EditStep, Execute, Expiry, Scan, Turn,
    Walk, Watch,
};
use norikv_types::{GroupId, LogIndex, Prng, Version, WallMs};

use crate::cluster::Task;

/// The source of one task's choices. All keys of an edit share a tag.
#[derive(Debug)]
pub(super) struct Draw {
    prng: Prng,
    tag: &'static str,
    /// The key of a task that is about one key.
    pub(super) own_key: Bytes,
    /// The time of day, unless wall clocks jump in this run.
    wall: Option<WallMs>,
    has_leases: bool,
}

impl Draw {
    pub(super) fn new(mut prng: Prng, wall: Option<WallMs>, has_leases: bool) -> Self {
        let tag = pick(&mut prng, &TAGS);
        let own_key = key(&mut prng, tag);
        Self {
            prng,
            tag,
            own_key,
            wall,
            has_leases,
        }
    }

    pub(super) fn below(&mut self, bound: u32) -> u32 {
        u32::try_from(self.prng.below(bound.into())).unwrap_or(0)
    }

    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        pick(&mut self.prng, choices)
    }

    pub(super) fn key(&mut self) -> Bytes {
        key(&mut self.prng, self.tag)
    }

    /// A key of any tag, so of any of their groups.
    pub(super) fn key_anywhere(&mut self) -> Bytes {
        let tag = pick(&mut self.prng, &TAGS);
        key(&mut self.prng, tag)
    }

    /// One of few such keys, so that tasks meet.
    pub(super) fn hot_key(&mut self) -> Bytes {
        let (path, tag) = (
            pick(&mut self.prng, &PATHS[..2]),
            pick(&mut self.prng, &TAGS),
        );
        format!("e/{path}{{{tag}}}").into()
    }

    /// A number, so that increments find one.
    pub(super) fn value(&mut self) -> Bytes {
        format!("{}", self.below(1_000_000)).into()
    }

    /// A value that takes as much space in a table as in memory.
    pub(super) fn incompressible(&mut self) -> Bytes {
        (0..8)
            .flat_map(|_| self.prng.next_u64().to_le_bytes())
            .collect()
    }

    /// Joins the queue of the only lock.
    pub(super) fn turn(&mut self) -> Call {
        let (waiter, ttl_ms, wait_ms) = (
            self.prng.next_u64(),
            1 + self.prng.below(500),
            self.prng.below(200),
        );
        Call::Turn(Turn::wait("lock".into(), waiter, ttl_ms, wait_ms))
    }

    /// An expiry within three seconds. A time of day may have passed when it arrives.
    pub(super) fn ttl(&mut self) -> Expiry {
        let ms_max = pick(&mut self.prng, &[50, 3_000, 3_000]);
        let ms = 1 + self.prng.below(ms_max);
        match self.wall.filter(|_| self.one_in(3)) {
            Some(wall) => Expiry::At(WallMs(wall.0 + ms)),
            None => Expiry::AfterMs(ms),
        }
    }

    pub(super) fn consistency(&mut self) -> Consistency {
        match self.below(6) {
            0 => Consistency::StaleOk,
            1 => Consistency::Follower,
            2..=4 if self.has_leases => Consistency::Lease,
            _ => Consistency::Linearizable,
        }
    }

    /// Stores a few keys.
    pub(super) fn fill(&mut self) -> Call {
        let steps = (0..3).map(|_| EditStep::new(self.key(), self.put()));
        edit_call(EditPlan::new(steps.collect()))
    }

    /// An edit with guards. Some keys had the version `seen` a moment ago.
    pub(super) fn conditional(&mut self, seen: Version) -> Call {
        let mut edit = EditPlan::new(Vec::new());
        for _ in 0..=self.below(8) {
            let mut step = EditStep::new(self.key(), self.action());
            (step.chained, step.reads) = (self.one_in(4), self.one_in(2));
            for _ in 0..self.below(3) {
                step = step.with_guard(self.key(), self.condition(seen));
            }
            edit.steps.push(step);
        }
        if self.one_in(4) {
            edit = edit.with_guard(self.key(), self.condition(seen));
        }
        edit_call(edit)
    }

    /// A step that starts at the shard of the tag, or shortly before it.
    pub(super) fn walk(&mut self) -> Walk {
        let mut walk = Walk::new(self.prefix(), Bounds::default());
        if self.one_in(3) {
            walk.bounds = self.bounds();
        }
        walk.start.shard = shard_of(&self.own_key);
        walk.start.shard.0 -= pick(&mut self.prng, &[0, 0, 0, 1, 15, 16]);
        walk.limit = pick(&mut self.prng, &[1, 2, 4, 100]);
        walk
    }

    /// A scan with the option of `task`, and sometimes with others.
    pub(super) fn listing(&mut self, task: Task) -> Call {
        // The empty prefix adds the keys of all other clients, which are in many shards.
        let prefix = if self.one_in(4) {
            Bytes::new()
        } else {
            self.prefix()
        };
        let limit = pick(&mut self.prng, &[1, 3, 10, 100]);
        let mut scan = Scan::new(prefix, limit, self.consistency());
        scan.listing.keys_only = task == Task::ListKeys || self.one_in(3);
        scan.listing.reverse = task == Task::ListReverse || self.one_in(3);
        if task == Task::ListRange || self.one_in(3) {
            scan.listing.bounds = self.bounds();
        }
        if task == Task::ListFolders || self.one_in(4) {
            scan.listing.delimiter = Some(pick(&mut self.prng, &["/", "/", "/{"]).into());
        }
        Call::Scan(scan)
    }

    /// Some watches do not ask for expiries, and must see none.
    pub(super) fn watch(&mut self, cursor: &[(GroupId, LogIndex)]) -> Call {
        let prefix = pick(&mut self.prng, &["e/", "e/", "e/a", "m/"]);
        let limit = pick(&mut self.prng, &[2, 100, 100]);
        let mut watch = Watch::new(prefix.into(), cursor.to_vec(), limit);
        watch.expiries = !self.one_in(5);
        Call::Watch(watch)
    }

    pub(super) fn one_in(&mut self, count: u32) -> bool {
        self.below(count) == 0
    }

    pub(super) fn expiry(&mut self) -> Expiry {
        if self.one_in(3) {
            self.ttl()
        } else {
            Expiry::Never
        }
    }

    fn put(&mut self) -> Action {
        Action::Put {
            value: self.value(),
            expiry: (!self.one_in(4)).then(|| self.expiry()),
        }
    }

    pub(super) fn action(&mut self) -> Action {
        match self.below(8) {
            0 => Action::Keep,
            1 => Action::Delete,
            2 => Action::SetExpiry(self.expiry()),
            3 => Action::Append(self.value()),
            4 => Action::Rename(self.key()),
            5 => Action::Increment(pick(&mut self.prng, &[1, -7, i64::MAX])),
            6 => Action::Overwrite {
                offset: self.prng.below(10),
                bytes: self.value(),
            },
            _ => self.put(),
        }
    }

    pub(super) fn condition(&mut self, seen: Version) -> Condition {
        match self.below(6) {
            0 => Condition::Exists,
            1 => Condition::Absent,
            2 => Condition::Version(seen),
            3 => Condition::Permanent,
            4 => Condition::ExpiresBefore(self.expiry()),
            _ => Condition::ExpiresAfter(self.ttl()),
        }
    }

    fn prefix(&mut self) -> Bytes {
        pick(&mut self.prng, &["e/", "e/", "e/", "e/a", "e/a/"]).into()
    }

    /// The bounds are keys, so a wrong comparison shows.
    fn bounds(&mut self) -> Bounds {
        let mut keys = [self.key(), self.key()];
        keys.sort();
        let [from, to] = keys.map(|key| (!self.one_in(4)).then_some(key));
        Bounds::new(from, to)
    }
}

/// A transaction within one group. Below cluster version 7 the node logs it as `plan`.
pub(super) fn edit_call(plan: EditPlan) -> Call {
    Call::Execute(Execute::new(plan.into()).with_across_groups(false))
}

fn key(prng: &mut Prng, tag: &str) -> Bytes {
    format!("e/{}{{{tag}}}", pick(prng, &PATHS)).into()
}

fn pick<T: Copy>(prng: &mut Prng, choices: &[T]) -> T {
    choices[usize::try_from(prng.below(choices.len() as u64)).unwrap_or(0)]
}

/// Their shards are 510, 511, 512 and 1,023. So a short walk crosses the end of a shard, of a group,
/// or of all shards.
pub(super) const TAGS: [&str; 4] = ["hot", "rek", "top", "tur"];
/// The tag follows the path, so each directory has keys in several groups.
const PATHS: [&str; 5] = ["", "a", "a/", "a/b/", "c/"];
