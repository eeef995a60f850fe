//! Checks what clients get while a disk or a link half works.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::health::Condition;
use norikv_protocol::{Call, Consistency, Get, Put};
use norikv_types::{GroupId, Mono, NodeId};

use super::Script;
use crate::cluster::Violation;
use crate::cluster::system::Caller;

impl Script<'_> {
    /// Every key must serve at each of `hosts` within [`OUTAGE_MAX`] of a fault that `began`.
    pub(super) fn must_serve_again(&mut self, hosts: &[usize], began: Mono) {
        if let Some((node, group)) = self.find_outage(hosts, began + OUTAGE_MAX) {
            self.record_violation(Violation::Outage { node, group });
        }
    }

    /// Waits until the fault is [`OUTAGE_MAX`] old. Then every key must serve at every node, unless the
    /// health model reports a problem.
    pub(super) fn must_tell_the_truth(&mut self, began: Mono) {
        self.world.run_until(began + OUTAGE_MAX);
        let is_well = self.health().iter().all(|own| {
            own.condition() == Condition::Serves && own.missing().is_empty() && !own.is_impaired()
        });
        if is_well
            && let Some((node, group)) = self.find_outage(&self.members(), self.now() + RETRIES_MAX)
        {
            self.record_violation(Violation::OutageUnreported { node, group });
        }
    }

    /// A write and a read of each group.
    pub(super) fn probe_calls(&self) -> Vec<(GroupId, Call)> {
        let mut calls = Vec::new();
        for (group, key) in self.key_of_each_group() {
            calls.push((group, Call::Put(Put::new(key.clone(), Bytes::new()))));
            calls.push((group, Call::Get(Get::new(key, Consistency::Linearizable))));
        }
        calls
    }

    /// Repeats the probes at each of `hosts` like a client. Returns one that has not passed by the
    /// `deadline`.
    pub(super) fn find_outage(
        &mut self,
        hosts: &[usize],
        deadline: Mono,
    ) -> Option<(NodeId, GroupId)> {
        let (calls, mut open) = (self.probe_calls(), Vec::new());
        for host in hosts {
            open.extend((0..calls.len()).map(|nth| (*host, nth, Vec::new())));
        }
        while self.violation().is_none() && self.now() < deadline && !open.is_empty() {
            for (host, nth, attempts) in &mut open {
                let (group, call) = calls[*nth].clone();
                let writes = call.is_write().then_some(group);
                attempts.push(self.send_call(Caller::Script, *host, call, writes));
            }
            self.world
                .run_until(deadline.min(self.now() + RESEND_INTERVAL));
            open.retain(|(.., attempts)| {
                !attempts.iter().any(|request| self.has_succeeded(*request))
            });
        }
        let (host, nth, _) = open.first()?;
        Some((self.host(*host).id, calls[*nth].0))
    }
}

/// The longest outage of a key after one disk or link has failed.
pub(super) const OUTAGE_MAX: Duration = Duration::from_secs(10);
/// Links still lose messages.
const RETRIES_MAX: Duration = Duration::from_secs(5);
const RESEND_INTERVAL: Duration = Duration::from_millis(250);
