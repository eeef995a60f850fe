//! Operations that report success without doing their work.

use alloc::vec::Vec;

use nori_env::ObjectId;

use super::{Scope, SimDisk};

/// A rule that makes matching operations report success without doing their work. Unlike fail
/// points, lies survive crashes and restarts, because the device itself is faulty.
///
/// ```
/// use nori_env::{BlockStore, ObjectKind};
/// use norikv_testkit::{Lie, Scope, SimDisk};
///
/// let disk = SimDisk::new(Default::default());
/// disk.lie(Lie::empty_sync().on(Scope::Kind(ObjectKind::Log)).always());
/// disk.lie(Lie::misdirected_write(7).after(3));
/// disk.tell_truth();
/// # assert_eq!(disk.counters().faults().map(|(_, fired)| fired).sum::<u64>(), 0);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lie {
    /// How the disk misbehaves.
    pub kind: LieKind,
    /// The affected objects.
    pub scope: Scope,
    /// How many matching operations work correctly before the first lie.
    pub skip: u64,
    /// How many matching operations are affected after that.
    pub times: u64,
}

/// The kinds of [`Lie`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LieKind {
    /// A sync makes neither the bytes nor the name durable. A later honest sync makes them durable,
    /// but a power cut before then may lose any of them.
    EmptySync,
    /// An append is never written: its range stays zero or stale for ever.
    LostWrite,
    /// An append is written to another location in the same or another object, where it is durable
    /// immediately. Its own range stays zero or stale. If there is no other location, the write is
    /// lost.
    MisdirectedWrite {
        /// Seed for choosing the location.
        seed: u64,
    },
}

/// All pending lies.
#[derive(Debug, Clone, Default)]
pub(super) struct Lies(Vec<Lie>);

impl Lie {
    /// The next sync does nothing.
    #[must_use]
    pub const fn empty_sync() -> Self {
        Self::next(LieKind::EmptySync)
    }

    /// The next append is lost.
    #[must_use]
    pub const fn lost_write() -> Self {
        Self::next(LieKind::LostWrite)
    }

    /// The next append lands elsewhere.
    #[must_use]
    pub const fn misdirected_write(seed: u64) -> Self {
        Self::next(LieKind::MisdirectedWrite { seed })
    }

    const fn next(kind: LieKind) -> Self {
        Self {
            kind,
            scope: Scope::Any,
            skip: 0,
            times: 1,
        }
    }

    /// Restricts the lie to the objects in `scope`.
    #[must_use]
    pub const fn on(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    /// Delays the lie until `skip` matching operations have worked correctly.
    #[must_use]
    pub const fn after(self, skip: u64) -> Self {
        Self { skip, ..self }
    }

    /// Applies the lie to `times` consecutive matching operations.
    #[must_use]
    pub const fn times(self, times: u64) -> Self {
        Self { times, ..self }
    }

    /// Applies the lie until [`SimDisk::tell_truth`] is called.
    #[must_use]
    pub const fn always(self) -> Self {
        self.times(u64::MAX)
    }
}

impl LieKind {
    const fn is_about_sync(self) -> bool {
        matches!(self, Self::EmptySync)
    }
}

impl SimDisk {
    /// Makes future syncs or appends report success without doing their work.
    pub fn lie(&self, lie: Lie) {
        self.state.lock().lies.0.push(lie);
    }

    /// Removes all lies. Lost writes stay lost; the next sync makes unsynced writes durable.
    pub fn tell_truth(&self) {
        self.state.lock().lies = Lies::default();
    }
}

impl Lies {
    /// The lie that applies to a sync or append of `id`, if there is one; counts the operation.
    pub(super) fn intercept(&mut self, sync: bool, id: ObjectId) -> Option<LieKind> {
        if self.0.is_empty() {
            return None;
        }
        let mut applied = None;
        for lie in &mut self.0 {
            if lie.kind.is_about_sync() != sync || !lie.scope.covers(id) {
                continue;
            }
            if lie.skip > 0 {
                lie.skip -= 1;
            } else if applied.is_none() && lie.times > 0 {
                lie.times -= u64::from(lie.times < u64::MAX);
                applied = Some(lie.kind);
            }
        }
        self.0.retain(|lie| lie.times > 0);
        applied
    }
}
