//! Tracks how many members have learned of each death and each metadata change.

use norikv_types::Mono;

use super::World;
use crate::gossip::eyes::Truth;
use nori_swim::{Incarnation, MemberState};

/// A member's permanent death, and how far the news has spread.
#[derive(Debug)]
pub(super) struct Death {
    pub(super) subject: usize,
    pub(super) at: Mono,
    suspected: bool,
    convicted: bool,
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
    rescued: u32,
}

/// A state change that one member reported for another.
#[derive(Debug, Clone, Copy)]
pub(super) struct Told {
    pub(super) observer: usize,
    pub(super) subject: usize,
    pub(super) before: Option<(Incarnation, MemberState)>,
    pub(super) said: (Incarnation, MemberState),
    /// Whether the observer learned of the change by a full table sync rather than by gossip.
    pub(super) by_table: bool,
}

impl World<'_> {
    pub(super) fn died(&mut self, subject: usize) {
        self.deaths.push(Death {
            subject,
            at: self.now,
            suspected: false,
            convicted: false,
            unaware: self.eyes.believers(subject),
        });
    }

    pub(super) fn announced(&mut self, subject: usize, incarnation: Incarnation) {
        let listeners = self.eyes.believers(subject);
        self.figures.broadcasts += 1;
        self.figures.listeners += u64::from(listeners);
        self.broadcasts.push(Broadcast {
            subject,
            incarnation,
            at: self.now,
            listeners,
            reached: 0,
            rescued: 0,
        });
    }

    pub(super) fn note_death(&mut self, told: &Told) {
        let Told {
            observer,
            subject,
            before,
            said: (_, state),
            ..
        } = *told;
        let was_live = before.is_some_and(|(_, state)| state.is_live());
        let counts = self.eyes.truth(observer) == Truth::Up;
        let mut deaths = self.deaths.iter_mut();
        let Some(death) = deaths.find(|death| death.subject == subject) else {
            return;
        };
        let after = self.now.since(death.at);
        if state == MemberState::Suspect && !death.suspected {
            death.suspected = true;
            self.figures.first_suspect.add(after);
        }
        if state == MemberState::Faulty && !death.convicted {
            death.convicted = true;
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

    pub(super) fn note_broadcast(&mut self, told: &Told) {
        let knew = told.before.map(|(incarnation, _)| incarnation);
        for news in &mut self.broadcasts {
            let new = knew < Some(news.incarnation) && news.incarnation <= told.said.0;
            if news.subject != told.subject || !new {
                continue;
            }
            if told.by_table {
                news.rescued += 1;
                continue;
            }
            news.reached += 1;
            let after = self.now.since(news.at);
            if news.reached == (news.listeners * 99).div_ceil(100) {
                self.figures.broadcast_most.add(after);
            }
            if news.reached == news.listeners {
                self.figures.broadcast_all.add(after);
            }
        }
        let under_way = |news: &Broadcast| news.reached + news.rescued < news.listeners;
        let figures = &mut self.figures;
        self.broadcasts.retain(|news| {
            if !under_way(news) {
                figures.missed += u64::from(news.rescued);
            }
            under_way(news)
        });
    }

    /// At the end of the run, counts every listener that gossip has not reached as missed.
    pub(super) fn end_broadcasts(&mut self) {
        for news in self.broadcasts.drain(..) {
            let missed = news.listeners.saturating_sub(news.reached);
            self.figures.missed += u64::from(missed);
            self.figures.unaware += u64::from(missed.saturating_sub(news.rescued));
        }
    }
}
