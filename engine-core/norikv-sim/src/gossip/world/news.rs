//! Tracks how many members have learned of each death and each metadata change.

use norikv_types::Mono;

use super::World;
use crate::gossip::views::Truth;
use nori_swim::{Incarnation, MemberState};

/// A member's permanent death, and how far the news has spread.
#[derive(Debug)]
pub(super) struct Death {
    pub(super) subject: usize,
    pub(super) at: Mono,
    suspected: bool,
    declared_faulty: bool,
    /// The number of running members that saw the member as live and have not learned of its death
    /// yet.
    pub(super) unaware: u32,
}

/// A member's metadata change, and how far it has spread.
#[derive(Debug)]
pub(super) struct Broadcast {
    subject: usize,
    /// The incarnation that carries the new metadata.
    incarnation: Incarnation,
    at: Mono,
    /// The number of running members that should receive the change.
    listeners: u32,
    /// The number of listeners that received it by gossip.
    reached: u32,
    /// The number of listeners that received it by a full table sync.
    reached_by_sync: u32,
}

/// A state change that one member reported for another.
#[derive(Debug, Clone, Copy)]
pub(super) struct StateChange {
    pub(super) observer: usize,
    pub(super) subject: usize,
    pub(super) before: Option<(Incarnation, MemberState)>,
    pub(super) current: (Incarnation, MemberState),
    /// Whether the observer learned of the change by a full table sync rather than by gossip.
    pub(super) by_sync: bool,
}

impl World {
    pub(super) fn died(&mut self, subject: usize) {
        self.deaths.push(Death {
            subject,
            at: self.now,
            suspected: false,
            declared_faulty: false,
            unaware: self.views.live_view_count(subject),
        });
    }

    pub(super) fn announced(&mut self, subject: usize, incarnation: Incarnation) {
        let listeners = self.views.live_view_count(subject);
        self.figures.broadcasts += 1;
        self.figures.listeners += u64::from(listeners);
        self.broadcasts.push(Broadcast {
            subject,
            incarnation,
            at: self.now,
            listeners,
            reached: 0,
            reached_by_sync: 0,
        });
    }

    pub(super) fn note_death(&mut self, reported: &StateChange) {
        let StateChange {
            observer,
            subject,
            before,
            current: (_, state),
            ..
        } = *reported;
        let was_live = before.is_some_and(|(_, state)| state.is_live());
        let counts = self.views.truth(observer) == Truth::Up;
        let mut deaths = self.deaths.iter_mut();
        let Some(death) = deaths.find(|death| death.subject == subject) else {
            return;
        };
        let after = self.now.since(death.at);
        if state == MemberState::Suspect && !death.suspected {
            death.suspected = true;
            self.figures.first_suspect.add(after);
        }
        if state == MemberState::Faulty && !death.declared_faulty {
            death.declared_faulty = true;
            self.figures.first_faulty.add(after);
        }
        match (was_live && counts, state.is_live()) {
            (true, false) => {
                death.unaware = death.unaware.saturating_sub(1);
                self.figures.all_know.add(after);
                if death.unaware == 0 {
                    self.figures.last_knows.add(after);
                }
            }
            (false, true) if counts => death.unaware += 1,
            _ => {}
        }
    }

    pub(super) fn note_broadcast(&mut self, reported: &StateChange) {
        let knew = reported.before.map(|(incarnation, _)| incarnation);
        for broadcast in &mut self.broadcasts {
            let new =
                knew < Some(broadcast.incarnation) && broadcast.incarnation <= reported.current.0;
            if broadcast.subject != reported.subject || !new {
                continue;
            }
            if reported.by_sync {
                broadcast.reached_by_sync += 1;
                continue;
            }
            broadcast.reached += 1;
            let after = self.now.since(broadcast.at);
            if broadcast.reached == (broadcast.listeners * 99).div_ceil(100) {
                self.figures.broadcast_most.add(after);
            }
            if broadcast.reached == broadcast.listeners {
                self.figures.broadcast_all.add(after);
            }
        }
        let under_way = |broadcast: &Broadcast| {
            broadcast.reached + broadcast.reached_by_sync < broadcast.listeners
        };
        let figures = &mut self.figures;
        self.broadcasts.retain(|broadcast| {
            if !under_way(broadcast) {
                figures.missed += u64::from(broadcast.reached_by_sync);
            }
            under_way(broadcast)
        });
    }

    /// At the end of the run, counts every listener that gossip has not reached as missed.
    pub(super) fn end_broadcasts(&mut self) {
        for broadcast in self.broadcasts.drain(..) {
            let missed = broadcast.listeners.saturating_sub(broadcast.reached);
            self.figures.missed += u64::from(missed);
            self.figures.unaware += u64::from(missed.saturating_sub(broadcast.reached_by_sync));
        }
    }
}
