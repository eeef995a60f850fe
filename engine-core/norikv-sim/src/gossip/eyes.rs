//! Tracks each member's view of every other member, based on the events that members emit.
//!
//! **Invariant: `wrong` counts the views of running members that differ from the truth.**

use alloc::vec;
use alloc::vec::Vec;

use nori_swim::{Incarnation, MemberState};

/// The matrix of views: the state in which each observer sees each subject.
#[derive(Debug)]
pub(super) struct Eyes {
    members: usize,
    /// What `observer` last reported about `subject`, at `observer * members + subject`.
    told: Vec<Option<(Incarnation, MemberState)>>,
    /// The true state of each member.
    truth: Vec<Truth>,
    wrong: u64,
}

/// The true state of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Truth {
    /// The member is running. Others should see it as alive, and its own views are checked.
    Up,
    /// The member has stopped or left. Others should not see it as live, and its own views are
    /// ignored.
    Down,
    /// The member has not started yet. Others need not know it.
    Unborn,
}

impl Eyes {
    pub(super) fn new(members: u32) -> Self {
        let members = usize::try_from(members).unwrap_or(0);
        Self {
            members,
            told: vec![None; members * members],
            truth: vec![Truth::Unborn; members],
            wrong: 0,
        }
    }

    /// Marks all members as running and as seeing each other alive.
    pub(super) fn form(&mut self) {
        self.truth.fill(Truth::Up);
        self.told.fill(Some((Incarnation(0), MemberState::Alive)));
        self.wrong = 0;
    }

    /// What `observer` last reported about `subject`.
    pub(super) fn told(
        &self,
        observer: usize,
        subject: usize,
    ) -> Option<(Incarnation, MemberState)> {
        self.told[observer * self.members + subject]
    }

    /// Records the state that `observer` reports for `subject`.
    pub(super) fn tell(
        &mut self,
        observer: usize,
        subject: usize,
        said: (Incarnation, MemberState),
    ) {
        self.wrong -= u64::from(self.is_wrong(observer, subject));
        self.told[observer * self.members + subject] = Some(said);
        self.wrong += u64::from(self.is_wrong(observer, subject));
    }

    /// The true state of `member`.
    pub(super) fn truth(&self, member: usize) -> Truth {
        self.truth[member]
    }

    /// Changes the true state of `member`. A restarted member has no views.
    pub(super) fn set_truth(&mut self, member: usize, truth: Truth) {
        for other in 0..self.members {
            self.wrong -= u64::from(self.is_wrong(member, other));
            self.wrong -= u64::from(self.is_wrong(other, member));
        }
        let begins = truth == Truth::Up;
        self.truth[member] = truth;
        for other in 0..self.members {
            if begins {
                self.told[member * self.members + other] = None;
            }
            self.wrong += u64::from(self.is_wrong(member, other));
            self.wrong += u64::from(self.is_wrong(other, member));
        }
    }

    /// The number of wrong views.
    pub(super) const fn wrong(&self) -> u64 {
        self.wrong
    }

    /// The number of views that are checked.
    pub(super) fn pairs(&self) -> u64 {
        let up = self.truth.iter().filter(|truth| **truth == Truth::Up);
        let up = up.count() as u64;
        up * (self.members as u64).saturating_sub(1)
    }

    /// The observer and subject of the first wrong view.
    pub(super) fn first_wrong(&self) -> Option<(usize, usize)> {
        let all = (0..self.members).flat_map(|observer| {
            let subjects = 0..self.members;
            subjects.map(move |subject| (observer, subject))
        });
        all.into_iter()
            .find(|(observer, subject)| self.is_wrong(*observer, *subject))
    }

    /// The number of running members that see `subject` as live.
    pub(super) fn believers(&self, subject: usize) -> u32 {
        let live = |observer: &usize| {
            self.truth[*observer] == Truth::Up
                && *observer != subject
                && self
                    .told(*observer, subject)
                    .is_some_and(|(_, state)| state.is_live())
        };
        u32::try_from((0..self.members).filter(live).count()).unwrap_or(u32::MAX)
    }

    fn is_wrong(&self, observer: usize, subject: usize) -> bool {
        if observer == subject || self.truth[observer] != Truth::Up {
            return false;
        }
        let told = self.told(observer, subject).map(|(_, state)| state);
        match self.truth[subject] {
            Truth::Up => told != Some(MemberState::Alive),
            Truth::Down => told.is_some_and(MemberState::is_live),
            Truth::Unborn => false,
        }
    }
}
