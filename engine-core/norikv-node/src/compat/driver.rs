//! The released workers and tasks. Today's are in [`host`](crate::host), which documents them.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_raft as raft;
use norikv_placement::ClusterMap;
use norikv_types::{GroupId, LogIndex, NodeId};

use super::storage::Upgraded;
use super::{Frozen, freeze};
pub use crate::host::{ApplyTask, JobTask, PersistTask, SnapshotTask, Stored};
use crate::{
    Answer, Directory, Event, Failure, Input, Lane, Maintenance, NodeConfig, Output, PortError,
    Query, ReadToken, ReplicatedLog, RequestId, Storage, host,
};

frozen_enum! {
    #[deprecated(note = "use `host::Task`")]
    Task => host::Task;
    Log(inner: PersistTask),
    Apply(inner: ApplyTask),
    Read(inner: ReadTask),
    Snapshot(inner: SnapshotTask),
    Job(inner: JobTask),
    Settle(inner: Directory),
    Map(inner: Box<ClusterMap>),
    Send { to: NodeId, lane: Lane, frame: Bytes },
    Datagram { to: NodeId, packet: Bytes },
    Reply { request: RequestId, result: Result<Answer, Failure> },
    Event(inner: Event),
}

frozen_enum! {
    #[deprecated(note = "use `host::ReadTask`")]
    ReadTask => host::ReadTask;
    Query { read: ReadToken, query: Query },
    Entries {
        group: GroupId, reader: raft::Reader, from: LogIndex, up_to: LogIndex, bytes_max: u64,
    },
}

#[deprecated(note = "use `host::PersistTask`")]
pub type LogTask = PersistTask;

#[deprecated(note = "use `host::LogWorker`")]
#[derive(Debug)]
pub struct LogWorker(host::LogWorker);

#[deprecated(note = "use `host::ApplyWorker`")]
#[derive(Debug)]
pub struct ApplyWorker(host::ApplyWorker);

#[deprecated(note = "use `host::ReadWorker`")]
#[derive(Debug, Clone)]
pub struct ReadWorker(host::ReadWorker);

#[deprecated(note = "use `host::SnapshotWorker`")]
#[derive(Debug)]
pub struct SnapshotWorker(host::SnapshotWorker);

#[deprecated(note = "use `host::JobWorker`")]
#[derive(Debug)]
pub struct JobWorker(host::JobWorker);

#[deprecated(note = "use `host::route`")]
#[must_use]
pub fn route(output: Output) -> Task {
    freeze(host::route(output.upgrade()))
}

/// # Errors
/// Those of [`host::begin`].
#[deprecated(note = "use `host::begin`")]
pub fn begin(
    log: &dyn ReplicatedLog,
    storage: &dyn Storage,
    config: &NodeConfig,
) -> Result<(), PortError> {
    host::begin(log, &Upgraded(storage), &config.clone().upgrade())
}

/// # Errors
/// Those of [`host::restore`].
#[deprecated(note = "use `host::restore`")]
pub fn restore(
    log: &dyn ReplicatedLog,
    storage: &dyn Storage,
    groups: impl IntoIterator<Item = GroupId>,
) -> Result<BTreeMap<GroupId, Stored>, PortError> {
    host::restore(log, &Upgraded(storage), groups)
}

impl Stored {
    /// The former name of [`first_members`](Self::first_members).
    #[deprecated(note = "use `first_members`")]
    #[must_use]
    pub fn founders<'a>(
        &self,
        config: &NodeConfig,
        group: GroupId,
        plan: &'a [NodeId],
    ) -> &'a [NodeId] {
        self.first_members(&config.clone().upgrade(), group, plan)
    }
}

impl LogWorker {
    #[must_use]
    pub fn new(log: Arc<dyn ReplicatedLog>) -> Self {
        Self(host::LogWorker::new(log))
    }

    pub fn run(&mut self, tasks: &[PersistTask]) -> Vec<Input> {
        released(self.0.run(tasks))
    }
}

impl ApplyWorker {
    #[must_use]
    pub fn new(storage: Arc<dyn Storage>) -> Self {
        Self(host::ApplyWorker::new(Arc::new(Upgraded(storage))))
    }

    pub fn run(&mut self, task: &ApplyTask) -> Option<Input> {
        match self.0.run(task) {
            // A released host cannot take entries back.
            Some(crate::io::Input::NotApplied { error, .. }) => Some(Input::StorageFailed(error)),
            // The results have come through the released storage port.
            answer => freeze(answer),
        }
    }

    pub fn pressure(&mut self) -> Option<Input> {
        self.0.pressure().and_then(Input::downgrade)
    }
}

impl ReadWorker {
    #[must_use]
    pub fn new(storage: Arc<dyn Storage>, log: Arc<dyn ReplicatedLog>) -> Self {
        Self(host::ReadWorker::new(Arc::new(Upgraded(storage)), log))
    }

    #[must_use]
    pub fn run_in_memory(&self, task: &ReadTask) -> Option<Input> {
        freeze(self.0.run_in_memory(&task.clone().upgrade()))
    }

    #[must_use]
    pub fn run(&self, task: &ReadTask) -> Input {
        freeze(self.0.run(&task.clone().upgrade()))
    }
}

impl SnapshotWorker {
    #[must_use]
    pub fn new(storage: Arc<dyn Storage>) -> Self {
        Self(host::SnapshotWorker::new(Arc::new(Upgraded(storage))))
    }

    pub fn run(&mut self, task: &SnapshotTask) -> Option<Input> {
        self.0.run(task).and_then(Input::downgrade)
    }
}

impl JobWorker {
    #[must_use]
    pub fn new(
        storage: Arc<dyn Storage>,
        log: Arc<dyn ReplicatedLog>,
        groups: impl IntoIterator<Item = GroupId>,
    ) -> Self {
        let storage = Arc::new(Upgraded(storage));
        Self(host::JobWorker::new(storage, log, groups))
    }

    pub fn run(&mut self, task: &JobTask) -> Vec<Input> {
        released(self.0.run(task))
    }

    pub fn step(&mut self, budget_bytes: u64) -> (Maintenance, Vec<Input>) {
        let (state, inputs) = self.0.step(budget_bytes);
        (state, released(inputs))
    }
}

/// The inputs that a released host knows.
fn released(inputs: Vec<crate::io::Input>) -> Vec<Input> {
    inputs.into_iter().filter_map(Input::downgrade).collect()
}
