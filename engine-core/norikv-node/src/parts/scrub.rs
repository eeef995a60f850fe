//! Reads the node's log again, to find damage that would otherwise go unnoticed.
//!
//! **Invariant: in each round every committed entry that the log keeps is read once**, a bounded
//! piece at a time. An unreadable entry is reported to its group's Raft, which restores it from
//! memory or from peers. Uncommitted entries are left out: they may still be truncated.

use nori_raft::{self as raft, Stretch};
use norikv_types::{GroupId, LogIndex, Mono};

use crate::node::Node;
use crate::{Output, PortError, ScrubOptions};

/// The position of the scrub.
#[derive(Debug)]
pub(crate) struct Scrub {
    /// When to read the next piece; `None` while one is read, or if scrubbing is off.
    due: Option<Mono>,
    group: GroupId,
    /// The next entry of that group.
    next: LogIndex,
}

impl Scrub {
    pub(crate) fn new(options: &ScrubOptions, now: Mono) -> Self {
        Self {
            due: options.interval.map(|interval| now + interval),
            group: GroupId(0),
            next: LogIndex(0),
        }
    }

    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.due
    }

    /// Moves on to the group after `group`.
    const fn pass(&mut self, group: GroupId) {
        self.group = GroupId(group.0.saturating_add(1));
        self.next = LogIndex(0);
    }
}

impl Node {
    /// Requests the next piece of the log, if it is due.
    pub(crate) fn scrub(&mut self) {
        if self.scrub.due.is_none_or(|due| due > self.cx.now) {
            return;
        }
        while let Some(replica) = self.replicas.at_or_after(self.scrub.group) {
            let (id, first) = (replica.id, replica.retention.released().next());
            let from = if id == self.scrub.group {
                self.scrub.next.max(first)
            } else {
                first
            };
            let up_to = replica.raft.commit_index();
            // Skip a log with known damage: it is being repaired.
            if from > up_to || replica.raft.is_damaged() {
                self.scrub.pass(id);
                continue;
            }
            self.scrub.due = None;
            self.cx.outbox.push_back(Output::ScrubLog {
                group: id,
                from,
                up_to,
                bytes_max: self.cx.config.scrub.bytes,
            });
            return;
        }
        self.cx.metrics.scrub_rounds.add(1);
        (self.scrub.group, self.scrub.next) = (GroupId(0), LogIndex(0));
        self.scrub_later();
    }

    /// Advances the scrub past a piece, or reports its first entry as damaged.
    pub(crate) fn handle_scrubbed(
        &mut self,
        group: GroupId,
        from: LogIndex,
        result: Result<Option<LogIndex>, PortError>,
    ) {
        self.scrub.group = group;
        match result {
            Ok(Some(last)) => self.scrub.next = last.next(),
            // Released meanwhile, or not durable yet.
            Ok(None) => self.scrub.pass(group),
            Err(_unreadable) => {
                self.scrub.next = from.next();
                let up_to = from;
                self.replicas.input(
                    &mut self.cx,
                    group,
                    raft::Input::Damaged(Stretch { from, up_to }),
                );
            }
        }
        self.scrub_later();
    }

    fn scrub_later(&mut self) {
        let interval = self.cx.config.scrub.interval;
        self.scrub.due = interval.map(|interval| self.cx.now + interval);
    }
}
