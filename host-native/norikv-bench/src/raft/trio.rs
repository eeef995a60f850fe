//! The interface of a measured Raft library.

use anyhow::Result;

/// Three replicas of a group in one thread, each with an in-memory log. The first replica is the
/// leader.
pub(super) trait Trio {
    /// Takes the payloads that are proposed next, and converts them to the library's type.
    fn prepare(&mut self, payloads: Vec<Vec<u8>>);

    /// Proposes the next `batch` payloads and runs the group until the leader has applied them.
    /// Each payload is copied into the log of every replica, and copied out again when it is
    /// applied.
    fn propose(&mut self, batch: usize);

    /// Advances the time by a heartbeat interval and runs the group until nothing is left to do.
    fn heartbeat(&mut self);

    /// Removes the applied entries from the logs, as a host does after a flush.
    fn compact(&mut self);

    /// Bytes of the group that belong to the harness, not to the library.
    fn host_bytes(&self) -> usize;

    /// Messages sent so far.
    fn messages(&self) -> u64;

    /// For each replica: payloads applied and their digest.
    fn applied(&self) -> [(u64, u64); 3];
}

/// Three replicas with an inbox each.
pub(super) trait Mailed {
    /// Whether replica `at` has pending messages.
    fn has_mail(&self, at: usize) -> bool;

    /// Delivers all pending messages to replica `at`.
    fn deliver(&mut self, at: usize);

    /// Processes all outputs of a replica, and reports the results to it.
    fn carry_out_all(&mut self, at: usize);

    /// Runs the group until nothing is left to do, beginning with replica `first`. With either
    /// library, only replicas that have messages are visited.
    fn work(&mut self, first: usize) {
        self.carry_out_all(first);
        while (0..3).any(|at| self.has_mail(at)) {
            for at in 0..3 {
                if self.has_mail(at) {
                    self.deliver(at);
                    self.carry_out_all(at);
                }
            }
        }
    }
}

/// A library.
#[derive(Debug, Clone, Copy)]
pub(super) struct Library {
    pub(super) name: &'static str,
    pub(super) version: &'static str,
    /// Builds a group and elects its leader; the arguments are a seed and the bytes of each log.
    pub(super) build: fn(u64, usize) -> Result<Box<dyn Trio>>,
}

/// The libraries of this build, ours first.
pub(super) const LIBRARIES: &[Library] = &[
    Library {
        name: "nori-raft",
        version: env!("CARGO_PKG_VERSION"),
        build: super::nori::build,
    },
    #[cfg(feature = "raft-rs")]
    Library {
        name: "raft-rs",
        version: "0.7.0",
        build: super::raft_rs::build,
    },
];
