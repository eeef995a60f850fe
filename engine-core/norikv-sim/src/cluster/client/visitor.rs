//! The operations of the page's visitor. They enter the history like those of any client.

use alloc::string::ToString;
use alloc::vec::Vec;

use norikv_protocol::Answer;
use norikv_testkit::ValueId;
use norikv_types::{Applied, GroupId, Version};

use super::{Active, CallResult, Caller, Client, PendingCall};
use crate::cluster::playback::{ClientCall, Visit};
use crate::cluster::workload::{Op, key_bytes};
use crate::cluster::{Action, Happened, Simulation};

impl Simulation {
    /// Each operation gets a client of its own, so that the visitor need not wait for an answer.
    pub(crate) fn begin_visit(&mut self, host: usize, action: Action) {
        self.clients.clients.push(Client {
            active: None,
            script: [action].into(),
            visits: Some(host),
        });
        self.step_client(self.clients.clients.len() - 1);
    }

    pub(super) fn end_visit(&mut self, client: usize, active: &Active, answer: Option<&Answer>) {
        if self.clients.clients[client].visits.is_none() {
            return;
        }
        let visit = match (answer, active.op) {
            (Some(&Answer::Written { version }), Op::Put { key, value, .. }) => {
                self.written(value.0, self.group_of(&key_bytes(key)), version)
            }
            (Some(Answer::Value { value, .. }), _) => {
                let value = ValueId::parse(value, self.config.clients.value_bytes_max);
                Visit::Read(value.map(|value| value.0))
            }
            (Some(_), _) => Visit::Read(None),
            (None, _) if active.maybe_applied => Visit::Unknown,
            (None, _) => Visit::Refused,
        };
        self.events
            .push_for_playback(self.now, || Happened::Visited(visit));
    }

    /// Reports the answer to a write of `number` to a named key, or to a transfer of that amount.
    pub(super) fn end_named_visit(&mut self, call: &PendingCall, number: u32, result: &CallResult) {
        let happened = match (result, call.writes) {
            (CallResult::Answered(Ok(Answer::Written { version })), Some(group)) => {
                Happened::Visited(self.written(number.into(), group, *version))
            }
            (CallResult::Answered(Ok(Answer::Executed(executed))), _) => Happened::Transferred {
                amount: number,
                succeeded: executed.succeeded,
            },
            _ => return,
        };
        self.events.push_for_playback(self.now, || happened);
    }

    /// Reports why a call of the visitor failed, if it did. A visitor never tries again.
    pub(super) fn report_failure(&mut self, call: &PendingCall, result: &CallResult) {
        let (reason, applied) = match result {
            CallResult::Answered(Ok(_)) => return,
            CallResult::Answered(Err(failure)) => (failure.message.as_str(), failure.applied),
            CallResult::NotConnected => ("the node was down", Applied::No),
            CallResult::NoResponse => ("the node did not respond", Applied::Unknown),
        };
        let is_write = call.writes.is_some() || matches!(call.caller, Caller::Named(_));
        self.events
            .push_for_playback(self.now, || Happened::VisitFailed {
                maybe_applied: is_write && applied != Applied::No,
                reason: reason.to_string(),
            });
    }

    /// The writes to `group` and the visitor's calls that have not reached their node yet.
    pub(crate) fn calls_in_flight(&self, group: GroupId) -> Vec<ClientCall> {
        let calls = self.clients.pending.values().filter_map(|call| {
            let is_visitor = self.is_visitor(call.caller);
            let is_write = matches!(call.caller, Caller::Client(_)) && call.writes == Some(group);
            (call.arrives > self.now && (is_visitor || is_write)).then(|| ClientCall {
                to: self.hosts[call.host].id,
                sent: call.sent,
                arrives: call.arrives,
                is_visitor,
            })
        });
        calls.collect()
    }

    /// The answers on their way to the visitor.
    pub(crate) fn answers_in_flight(&self) -> Vec<ClientCall> {
        let answers = self.clients.pending.values().filter_map(|call| {
            let (sent, arrives) = call.answer.filter(|_| self.is_visitor(call.caller))?;
            Some(ClientCall {
                to: self.hosts[call.host].id,
                sent,
                arrives,
                is_visitor: true,
            })
        });
        answers.collect()
    }

    pub(super) fn is_visitor(&self, caller: Caller) -> bool {
        match caller {
            Caller::Client(client) => self.clients.clients[client].visits.is_some(),
            caller => matches!(caller, Caller::Named(_)),
        }
    }

    fn written(&self, value: u64, group: GroupId, version: Version) -> Visit {
        let nodes = self.hosts.iter().map(|host| host.id);
        let holders = nodes.filter(|node| {
            self.invariants.is_present(*node, group)
                && self.invariants.is_durable(*node, group, version)
        });
        Visit::Written {
            value,
            group,
            version,
            holders: holders.collect(),
        }
    }
}
