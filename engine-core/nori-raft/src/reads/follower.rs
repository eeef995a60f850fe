//! Reads at a replica that does not lead (dissertation §6.4).
//!
//! **Invariant: a read is served here only at an index that the leader confirmed for a read index
//! request (a *question*) sent after the read arrived.** The leader treats a question like a local
//! read. One question is in flight at a time, and it covers every read that arrived before it.
//! Later reads wait for the next question. An unanswered question is sent again under a new number,
//! and then also covers the reads that arrived since. Numbers start over when a replica restarts,
//! so a question also carries a random nonce that is chosen at each start.

use alloc::collections::VecDeque;

use norikv_types::{LogIndex, Mono, NodeId, Prng};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{Config, Outbox, Output, ReadId, ReadIndex, Refusal};

/// Reads that wait for the leader's response.
#[derive(Debug)]
pub(crate) struct FollowerReads {
    /// Drawn when the replica started.
    nonce: u64,
    /// Number of the newest question; 0: none.
    asked: u64,
    /// The newest one that received a response.
    answered: u64,
    asked_at: Mono,
    /// Ordered by arrival, so question numbers never decrease.
    waiting: VecDeque<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    read: ReadId,
    /// The number of the first question that is sent after the read arrived.
    number: u64,
    /// Whether the leader's lease is enough for it.
    lease: bool,
}

impl FollowerReads {
    pub(crate) fn new(config: &Config, now: Mono) -> Self {
        Self {
            nonce: Prng::new(config.seed ^ now.as_nanos()).next_u64(),
            asked: 0,
            answered: 0,
            asked_at: now,
            waiting: VecDeque::new(),
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Frees the buffer for reads, which is empty.
    pub(crate) fn trim(&mut self) {
        self.waiting.shrink_to_fit();
    }

    /// When to ask again, if no response comes.
    pub(crate) fn deadline(&self, config: &Config) -> Option<Mono> {
        (!self.is_idle()).then(|| self.asked_at + config.heartbeat_interval)
    }

    /// The read waits for the next question. `lease`: the leader's lease is enough for it.
    pub(crate) fn add(&mut self, read: ReadId, lease: bool) {
        let number = self.asked + 1;
        #[cfg(feature = "mutants")]
        let number = mutants::join_question(self.asked).unwrap_or(number);
        self.waiting.push_back(Waiting {
            read,
            number,
            lease,
        });
    }

    /// The question to send to the leader now, if one is due.
    pub(crate) fn question(&mut self, config: &Config, now: Mono) -> Option<ReadIndex> {
        let under_way = self.asked > self.answered;
        if self.is_idle() || (under_way && now < self.asked_at + config.heartbeat_interval) {
            return None;
        }
        self.asked += 1;
        self.asked_at = now;
        Some(ReadIndex {
            nonce: self.nonce,
            number: self.asked,
            lease: self.waiting.iter().all(|waiting| waiting.lease),
        })
    }

    /// The leader responded to `question`: serves the reads that came before it.
    pub(crate) fn answered(&mut self, question: ReadIndex, index: LogIndex, outbox: &mut Outbox) {
        if question.nonce != self.nonce {
            return;
        }
        self.answered = self.answered.max(question.number);
        let is_served = |waiting: &mut Waiting| waiting.number <= question.number;
        while let Some(Waiting { read, .. }) = self.waiting.pop_front_if(is_served) {
            outbox.push(Output::ReadReady { read, index });
        }
    }

    /// The leader changed to `leader`, so no response will come: rejects the reads that wait for
    /// one.
    pub(crate) fn refuse_all(&mut self, leader: Option<NodeId>, outbox: &mut Outbox) {
        for Waiting { read, .. } in self.waiting.drain(..) {
            outbox.push(Output::ReadRefused {
                read,
                reason: Refusal::NotLeader,
                leader,
            });
        }
    }
}
