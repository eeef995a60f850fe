//! The operations of the page's visitor. They enter the history like those of any client.

use alloc::vec::Vec;

use norikv_protocol::Answer;
use norikv_testkit::ValueId;
use norikv_types::GroupId;

use super::{Active, Caller, Client};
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
                let group = self.group_of(&key_bytes(key));
                let nodes = self.hosts.iter().map(|host| host.id);
                let holders =
                    nodes.filter(|node| self.invariants.is_durable(*node, group, version));
                Visit::Written {
                    value: value.0,
                    group,
                    version,
                    holders: holders.collect(),
                }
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

    /// The writes to `group` and the visitor's calls that have not reached their node yet.
    pub(crate) fn calls_in_flight(&self, group: GroupId) -> Vec<ClientCall> {
        let calls = self.clients.pending.values().filter_map(|call| {
            let Caller::Client(client) = call.caller else {
                return None;
            };
            let is_visitor = self.clients.clients[client].visits.is_some();
            let is_shown = call.arrives > self.now && (is_visitor || call.writes == Some(group));
            is_shown.then(|| ClientCall {
                to: self.hosts[call.host].id,
                sent: call.sent,
                arrives: call.arrives,
                is_visitor,
            })
        });
        calls.collect()
    }
}
