//! Reads at a replica that does not lead (dissertation §6.4).
//!
//! **Invariant: a read is served here only at an index that the leader confirmed for a question
//! sent after the read arrived.** The leader treats a question like a read of its own. One question
//! is under way at a time and stands for every read that came before it; later reads wait for the
//! next one. A question that got no answer is asked again under a new number, and then also stands
//! for the reads that came since. Numbers begin again when a replica restarts, so a question also
//! carries a nonce that is drawn at each start.

use alloc::collections::VecDeque;

use norikv_types::{LogIndex, Mono, Mutant, NodeId, Prng, breaks};

use crate::protocol::{Body, Config, Output, ReadId, ReadIndex, Refusal};
use crate::raft::Raft;

/// Reads that wait for the leader's answer.
#[derive(Debug)]
pub(crate) struct FollowerReads {
    /// Drawn when the replica started.
    nonce: u64,
    /// Number of the newest question; 0: none.
    asked: u64,
    /// The newest one that was answered.
    answered: u64,
    asked_at: Mono,
    /// In order of arrival; the numbers never fall along it.
    waiting: VecDeque<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    read: ReadId,
    /// The first question that came after it.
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

    /// When to ask again, if no answer comes.
    pub(crate) fn deadline(&self, config: &Config) -> Option<Mono> {
        (!self.is_idle()).then(|| self.asked_at + config.heartbeat_interval)
    }

    fn add(&mut self, read: ReadId, lease: bool) {
        self.waiting.push_back(Waiting {
            read,
            number: self.asked + u64::from(!breaks(Mutant::FollowerJoinsQuestion)),
            lease,
        });
    }

    /// What to ask now.
    fn question(&mut self, config: &Config, now: Mono) -> Option<ReadIndex> {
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

    /// A question was answered: the next read that it answers.
    fn served(&mut self, number: u64) -> Option<ReadId> {
        self.answered = self.answered.max(number);
        self.waiting
            .pop_front_if(|waiting| waiting.number <= number)
            .map(|waiting| waiting.read)
    }
}

impl Raft {
    /// Lets `read` wait until the leader has confirmed an index.
    pub(crate) fn follower_read(&mut self, read: ReadId, lease: bool) {
        if self.leader.is_none() {
            return self.refuse_read(read, Refusal::NotLeader);
        }
        if breaks(Mutant::FollowerDoesNotAsk) {
            let index = self.commit_index;
            return self.outbox.push(Output::ReadReady { read, index });
        }
        self.follower_reads.add(read, lease);
    }

    pub(crate) fn request_read_index(&mut self) {
        if let Some(leader) = self.leader
            && let Some(question) = self.follower_reads.question(&self.config, self.now)
        {
            self.send(leader, Body::ReadIndex(question));
        }
    }

    /// The answer of the leader of this term, checked.
    pub(crate) fn receive_read_index_reply(
        &mut self,
        from: NodeId,
        question: ReadIndex,
        index: LogIndex,
    ) {
        // No read waits for an earlier leader: they were refused when it changed.
        if self.leader != Some(from) || question.nonce != self.follower_reads.nonce {
            return;
        }
        while let Some(read) = self.follower_reads.served(question.number) {
            self.outbox.push(Output::ReadReady { read, index });
        }
    }

    /// The leader changed, so no answer will come: refuses the reads that wait for one.
    pub(crate) fn refuse_follower_reads(&mut self) {
        while let Some(waiting) = self.follower_reads.waiting.pop_front() {
            self.refuse_read(waiting.read, Refusal::NotLeader);
        }
    }

    pub(crate) fn refuse_read(&mut self, read: ReadId, reason: Refusal) {
        self.outbox.push(Output::ReadRefused {
            read,
            reason,
            leader: self.leader,
        });
    }
}
