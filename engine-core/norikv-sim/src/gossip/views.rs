//! Tracks each member's view of every other member, based on the events that members emit.
//!
//! **Invariant: `wrong` counts the views of running members that differ from the truth.**

use alloc::vec;
use alloc::vec::Vec;

use nori_swim::{Incarnation, MemberState};

/// The matrix of views: the state in which each observer sees each subject.
#[derive(Debug)]
pub(super) struct Views {
    members: usize,
    /// What `observer` last reported about `subject`, at `observer * members + subject`.
    reported: Vec<Option<(Incarnation, MemberState)>>,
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
    NotStarted,
}

impl Views {
    pub(super) fn new(members: u32) -> Self {
        let members = usize::try_from(members).unwrap_or(0);
        Self {
            members,
            reported: vec![None; members * members],
            truth: vec![Truth::NotStarted; members],
            wrong: 0,
        }
    }

    /// Marks all members as running and as seeing each other alive.
    pub(super) fn form(&mut self) {
        self.truth.fill(Truth::Up);
        self.reported
            .fill(Some((Incarnation(0), MemberState::Alive)));
        self.wrong = 0;
    }

    /// What `observer` last reported about `subject`.
    pub(super) fn reported(
        &self,
        observer: usize,
        subject: usize,
    ) -> Option<(Incarnation, MemberState)> {
        self.reported[observer * self.members + subject]
    }

    /// Records the state that `observer` reports for `subject`.
    pub(super) fn record_report(
        &mut self,
        observer: usize,
        subject: usize,
        current: (Incarnation, MemberState),
    ) {
        self.wrong -= u64::from(self.is_wrong(observer, subject));
        self.reported[observer * self.members + subject] = Some(current);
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
                self.reported[member * self.members + other] = None;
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
    pub(super) fn live_view_count(&self, subject: usize) -> u32 {
        let live = |observer: &usize| {
            self.truth[*observer] == Truth::Up
                && *observer != subject
                && self
                    .reported(*observer, subject)
                    .is_some_and(|(_, state)| state.is_live())
        };
        u32::try_from((0..self.members).filter(live).count()).unwrap_or(u32::MAX)
    }

    fn is_wrong(&self, observer: usize, subject: usize) -> bool {
        if observer == subject || self.truth[observer] != Truth::Up {
            return false;
        }
        let reported = self.reported(observer, subject).map(|(_, state)| state);
        match self.truth[subject] {
            Truth::Up => reported != Some(MemberState::Alive),
            Truth::Down => reported.is_some_and(MemberState::is_live),
            Truth::NotStarted => false,
        }
    }
}
