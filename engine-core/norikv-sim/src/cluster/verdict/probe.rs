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

use crate::cluster::system::Caller;
use crate::cluster::{Simulation, Violation};

impl Simulation {
    /// Lets the cluster idle until its groups sleep. Then every group must answer a read and a
    /// write.
    pub(crate) fn must_serve_after_idling(&mut self) {
        let asleep =
            self.cluster.now() + Duration::from_millis(self.cluster.config().quiesce_after_ms);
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
        let keys = self.cluster.key_of_each_group();
        let mut silent = BTreeMap::from_iter(keys.keys().map(|group| (*group, Vec::new())));
        let began = self.cluster.now();
        let mut resend_at = began;
        while self.cluster.violation().is_none() {
            silent.retain(|_, attempts| {
                !attempts
                    .iter()
                    .any(|request| self.cluster.has_succeeded(*request))
            });
            let Some(first) = silent.keys().next() else {
                return;
            };
            let waited = self.cluster.now().since(began);
            if waited > TIMEOUT {
                return self.cluster.record_violation(Violation::NotConverged {
                    after_ms: u64::try_from(waited.as_millis()).unwrap_or(u64::MAX),
                    what: format!("{first} does not respond to a {what}"),
                });
            }
            if self.cluster.now() >= resend_at {
                resend_at = self.cluster.now() + RESEND_INTERVAL;
                for (&group, attempts) in &mut silent {
                    let (call, host) = (call(keys[&group].clone()), self.cluster.pick_host());
                    let writes = call.is_write().then_some(group);
                    attempts.push(self.cluster.send_call(Caller::Script, host, call, writes));
                }
            }
            self.run_until(self.cluster.now() + POLL_INTERVAL);
        }
    }
}

/// The idle time after the groups may sleep. The last watch and several heartbeats end in it.
const IDLE: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_secs(10);
const RESEND_INTERVAL: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests;
