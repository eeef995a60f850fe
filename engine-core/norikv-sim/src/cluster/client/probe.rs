//! The end of every run: idle time, then a read and a write of every group.
//!
//! **Invariant: all reads are answered before the first write is sent.** A write would wake a group
//! that no longer answers reads, and hide the fault.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Call, Consistency, Get, Put};
use norikv_types::GroupId;

use super::Caller;
use crate::cluster::{Simulation, Violation};

impl Simulation {
    /// Lets the cluster idle until its groups sleep. Then every group must answer a read and a
    /// write.
    pub(crate) fn must_serve_after_idling(&mut self) {
        let asleep = self.now + Duration::from_millis(self.config.quiesce_after_ms);
        self.run_until(asleep + IDLE);
        self.probe("read after idle time", |key| {
            Call::Get(Get::new(key, Consistency::Linearizable))
        });
        self.must_take_writes("after idle time");
    }

    /// Every group must take a write. `when` describes the situation.
    pub(crate) fn must_take_writes(&mut self, when: &str) {
        self.probe(&format!("write {when}"), |key| {
            Call::Put(Put::new(key, Bytes::new()))
        });
    }

    /// Sends a call to every group, and repeats it like a client: links still lose messages.
    fn probe(&mut self, what: &str, call: fn(Bytes) -> Call) {
        let keys = self.key_of_each_group();
        self.clients.probed.clear();
        let began = self.now;
        let mut resend_at = began;
        while self.violation.is_none() {
            let groups = keys.keys().copied();
            let silent: Vec<GroupId> = groups
                .filter(|group| !self.clients.probed.contains(group))
                .collect();
            let Some(first) = silent.first() else {
                return;
            };
            let waited = self.now.since(began);
            if waited > TIMEOUT {
                return self.record_violation(Violation::NotConverged {
                    after_ms: u64::try_from(waited.as_millis()).unwrap_or(u64::MAX),
                    what: format!("{first} does not respond to a {what}"),
                });
            }
            if self.now >= resend_at {
                resend_at = self.now + RESEND_INTERVAL;
                for group in silent {
                    let (call, host) = (call(keys[&group].clone()), self.pick_host());
                    let writes = call.is_write().then_some(group);
                    self.send_call(Caller::Probe(group), host, call, writes);
                }
            }
            self.run_until(self.now + POLL_INTERVAL);
        }
    }

    /// A key in each group that no client or watcher uses.
    pub(crate) fn key_of_each_group(&self) -> BTreeMap<GroupId, Bytes> {
        let mut keys = BTreeMap::new();
        let mut number = 0;
        while keys.len() < self.config.groups as usize {
            let key = Bytes::from(format!("probe/{number}"));
            keys.entry(self.group_of(&key)).or_insert(key);
            number += 1;
        }
        keys
    }
}

/// The idle time after the groups may sleep. The last watch and several heartbeats end in it.
const IDLE: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_secs(10);
const RESEND_INTERVAL: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests;
