//! How a client handles the results of its calls.
//!
//! **Invariant: an operation completes exactly once.** It is answered, or definitely refused, or
//! its outcome stays unknown forever.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_node::RequestId;
use norikv_node::compat::downgrade_result;
use norikv_protocol::{Answer, Failure};
use norikv_types::{Applied, ErrorKind, Remedy, Version};

use super::{CallResult, Caller, PendingCall};
use crate::cluster::invariant::fresh;
use crate::cluster::view::Happened;
use crate::cluster::workload::{Op, PREFIX, Space, key_number};
use crate::cluster::{Simulation, Violation};

impl Simulation {
    pub(super) fn on_call_result(
        &mut self,
        request: RequestId,
        pending: &PendingCall,
        call_result: CallResult,
    ) {
        if let Caller::Watcher(nth) = pending.caller {
            (self.planned().on_watcher_result)(self, nth, request, call_result);
            return;
        }
        if let Caller::Task(id) = pending.caller {
            (self.planned().on_task_result)(self, id, call_result);
            return;
        }
        if let Caller::Operator(group, moves) = pending.caller {
            self.on_operator_result(group, moves, &call_result);
            return;
        }
        if pending.caller == Caller::Incident {
            self.operator.results.insert(request, call_result);
            return;
        }
        if let Caller::Probe(group) = pending.caller {
            if matches!(call_result, CallResult::Answered(Ok(_))) {
                self.clients.probed.insert(group);
            }
            return;
        }
        if self.is_visitor(pending.caller) {
            self.report_failure(pending, &call_result);
        }
        if let Caller::Named(number) = pending.caller {
            return self.end_named_visit(pending, number, &call_result);
        }
        let Caller::Client(client) = pending.caller else {
            let node = self.hosts[pending.host].id;
            self.events.push(self.now, || Happened::Visitor {
                request,
                node,
                result: downgrade_result(match call_result {
                    CallResult::Answered(result) => result,
                    CallResult::NotConnected => Err(Failure::refused(
                        ErrorKind::NoLeader,
                        "no process listens there",
                    )),
                    CallResult::NoResponse => Err(Failure::new(
                        ErrorKind::TimedOut,
                        Applied::Unknown,
                        "no answer",
                    )),
                }),
            });
            return;
        };
        // Ignore the result of an abandoned attempt.
        match &mut self.clients.clients[client].active {
            Some(active) if active.in_flight == Some(request) => active.in_flight = None,
            _ => return,
        }
        match call_result {
            CallResult::Answered(Ok(answer)) => self.answered(client, &answer),
            CallResult::Answered(Err(failure)) => self.failed(client, &failure),
            CallResult::NotConnected => self.retry(client),
            CallResult::NoResponse => {
                self.mark_maybe_applied(client);
                self.retry(client);
            }
        }
    }

    fn answered(&mut self, client: usize, answer: &Answer) {
        let Some(active) = self.clients.clients[client].active.take() else {
            return;
        };
        self.end_visit(client, &active, Some(answer));
        let value_bytes_max = self.config.clients.value_bytes_max;
        // This comes first, so that the scene of a violation has the answer in its history.
        let written = active.op.answered(
            &mut self.clients.histories,
            &active.operations,
            answer,
            value_bytes_max,
            self.now,
        );
        let seen: Vec<(Option<u32>, Version)> = match (answer, active.op) {
            (_, Op::Transact { .. }) => Vec::new(),
            (
                Answer::Written { version }
                | Answer::Value { version, .. }
                | Answer::Counted { version, .. },
                op,
            ) => alloc::vec![(op.key(), *version)],
            (Answer::Page(page), _) => page
                .items
                .iter()
                .map(|item| (key_number(&item.key), item.version))
                .collect(),
            _ => Vec::new(),
        };
        if let (Answer::Written { version } | Answer::Counted { version, .. }, Some(key)) =
            (answer, active.op.key())
        {
            let last = self.clients.acknowledged.entry(key).or_default();
            *last = (*last).max(*version);
        }
        if let (Answer::Page(page), Op::Scan { .. }) = (answer, active.op) {
            self.check_scan(PREFIX, page);
        }
        for (key, version) in seen {
            if let Some(key) = key {
                if let Err(violation) = fresh::check(key, version, &active.floor) {
                    self.record_in_history(violation, key, self.now);
                }
                self.clients.versions.insert(key, version);
            }
        }
        let side = &mut self.clients;
        side.counters.answered += 1;
        match (answer, active.op) {
            (Answer::Absent, Op::Look { .. }) => side.counters.ended += 1,
            (Answer::Counted { .. }, _) => side.counters.added += 1,
            (Answer::Transacted { .. }, Op::Transact { tag, .. }) => {
                side.counters.transacted += 1;
                if let Some(value) = active.op.seen_first(answer, value_bytes_max) {
                    side.first_seen.insert(tag, value);
                }
            }
            (Answer::Value { .. }, Op::Look { key, .. }) if side.all_expired => {
                let key_number = Space::Expiring.first_key() + key;
                self.record_in_history(Violation::Outlived { key }, key_number, self.now);
            }
            _ => {}
        }
        if let Err(unknown) = written {
            let group = active.op.key().map(|key| self.group_of_key(key));
            self.check_answer(group, Err(Violation::UnknownValue { key: unknown.key }));
        }
        self.schedule_next_operation(client);
    }

    fn failed(&mut self, client: usize, failure: &Failure) {
        let Some(active) = &mut self.clients.clients[client].active else {
            return;
        };
        if failure.applied != Applied::No && active.op.is_write() {
            active.maybe_applied = true;
        }
        match failure.kind {
            ErrorKind::PreconditionFailed => {
                let (maybe_applied, mut stale) = (active.maybe_applied, None);
                if let (Some(key), Some(actual)) = (active.op.key(), failure.actual) {
                    stale = fresh::check(key, actual, &active.floor)
                        .err()
                        .zip(Some(key));
                }
                let operations = core::mem::take(&mut active.operations);
                let op = active.op;
                self.clients.clients[client].active = None;
                if maybe_applied {
                    // An earlier attempt may still take effect, whatever the result of this one.
                    self.clients.counters.unknown += 1;
                } else {
                    self.clients.counters.answered += 1;
                    let histories = &mut self.clients.histories;
                    op.conflicted(histories, &operations, failure, self.now);
                }
                if let Some((violation, key)) = stale {
                    self.record_in_history(violation, key, self.now);
                }
                self.schedule_next_operation(client);
            }
            ErrorKind::IdempotencyExpired => {
                self.clients.counters.expired += 1;
                self.give_up(client);
            }
            // `reply` has checked that the cluster is too old.
            ErrorKind::SeveralGroups => self.give_up(client),
            // A node may report corruption if a fault has permanently damaged a disk.
            ErrorKind::Corrupt if self.any_damage() => self.retry(client),
            kind if kind.remedy() == Remedy::Fix || kind == ErrorKind::Corrupt => {
                self.record_violation(Violation::UnexpectedFailure {
                    kind,
                    message: failure.message.clone(),
                });
            }
            _ => self.retry(client),
        }
    }

    fn mark_maybe_applied(&mut self, client: usize) {
        if let Some(active) = &mut self.clients.clients[client].active {
            active.maybe_applied |= active.op.is_write();
        }
    }

    /// Schedules a retry, or abandons the operation if no attempts are left.
    fn retry(&mut self, client: usize) {
        let Some(active) = &mut self.clients.clients[client].active else {
            return;
        };
        if active.attempts < active.attempts_max {
            let at = self.now + Duration::from_millis(5 + self.clients.prng.below(100));
            self.wake(client, at);
            return;
        }
        self.give_up(client);
    }

    fn give_up(&mut self, client: usize) {
        let Some(active) = self.clients.clients[client].active.take() else {
            return;
        };
        self.end_visit(client, &active, None);
        if active.maybe_applied {
            self.clients.counters.unknown += 1;
        } else {
            self.clients.counters.refused += 1;
            for id in active.operations {
                self.clients.histories.refused(active.op.space(), id);
            }
        }
        self.schedule_next_operation(client);
    }

    fn schedule_next_operation(&mut self, client: usize) {
        let side = &mut self.clients;
        let idle = side.clients[client].script.is_empty();
        let think = if idle && side.free {
            Duration::from_millis(self.config.clients.think_max_ms)
        } else {
            Duration::from_millis(1)
        };
        let pause = side.prng.duration(Duration::ZERO, think);
        self.wake(client, self.now + pause);
    }
}
