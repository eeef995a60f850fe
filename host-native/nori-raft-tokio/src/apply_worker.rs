//! Applies entries to the state machine, and takes and installs its snapshots.
//!
//! **Invariant: a reader sees the state only between two commands.**

use std::fs::File;
use std::mem;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use nori_raft::{Entries, NodeId, Payload, SnapshotMeta};
use tokio::sync::RwLock;

use crate::disk::snapshot::{self, Header, Incoming};
use crate::proposal::{Operation, Proposal};
use crate::strict::Strict;
use crate::worker::{Report, Reports};
use crate::{Config, Error, ErrorKind, StateMachine};

pub(crate) struct ApplyWorker<M> {
    config: Config,
    machine: SharedMachine<M>,
    header: Header,
    /// The position of the snapshot on disk.
    stored: SnapshotMeta,
    /// Bytes of entries until the next snapshot.
    bytes_left: u64,
}

/// The state machine. A change takes it out, so a failed change leaves nothing to read.
pub(crate) type SharedMachine<M> = Arc<RwLock<Option<M>>>;

pub(crate) enum ApplyTask {
    Apply(Entries),
    Export(NodeId),
    Install(Incoming),
}

impl<M: StateMachine> ApplyWorker<M> {
    pub(crate) const fn new(config: Config, machine: SharedMachine<M>, header: Header) -> Self {
        Self {
            config,
            machine,
            stored: header.last,
            header,
            bytes_left: 0,
        }
    }

    pub(crate) fn run(
        mut self,
        tasks: &Receiver<ApplyTask>,
        reports: &Reports<M::Response>,
    ) -> Result<(), Error> {
        self.note_snapshot();
        for task in tasks {
            _ = reports.send(match task {
                ApplyTask::Apply(entries) => self.change(|this, it| this.apply(it, &entries))?,
                ApplyTask::Install(file) => self.change(|this, it| this.install(it, file))?,
                ApplyTask::Export(to) => self.export(to)?,
            });
            if self.bytes_left == 0 {
                _ = reports.send(self.take_snapshot()?);
            }
        }
        Ok(())
    }

    fn change<T>(
        &mut self,
        change: impl FnOnce(&mut Self, &mut M) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let shared = Arc::clone(&self.machine);
        let mut slot = shared.blocking_write();
        let mut machine = slot.take().expect("a failed change ends the worker");
        let result = change(self, &mut machine)?;
        *slot = Some(machine);
        Ok(result)
    }

    fn apply(&mut self, machine: &mut M, entries: &Entries) -> Result<Report<M::Response>, Error> {
        let Header { last, roster } = &mut self.header;
        let (mut outcomes, mut has_roster_changed) = (Vec::new(), false);
        for entry in entries {
            let (term, index) = (entry.term, entry.index);
            let unknown = |error: String| {
                let detail = format!(
                    "cannot decode entry {index}: {error}; restart this member with a program \
                     that can decode the command in its original format"
                );
                Error::new(ErrorKind::StateMachine, detail)
            };
            match &entry.payload {
                Payload::Command(bytes) => {
                    let (Proposal { id, operation }, strict): (_, Strict) =
                        postcard::from_bytes(bytes).map_err(|it| unknown(it.to_string()))?;
                    has_roster_changed |= !matches!(operation, Operation::Command(_));
                    let outcome = match operation {
                        Operation::Command(bytes) => {
                            let command = strict.decode(bytes).map_err(unknown)?;
                            Ok(Some(machine.apply(command)))
                        }
                        Operation::Add(peer) => roster.add(&peer).map(|()| None),
                        Operation::Remove(id) => roster.remove(id).map(|()| None),
                    };
                    outcomes.push((id, outcome));
                }
                Payload::Configuration(configuration) => {
                    roster.configuration = Some((**configuration).clone());
                    has_roster_changed = true;
                }
                Payload::Noop | Payload::Elided => {}
            }
            *last = SnapshotMeta { index, term };
            self.bytes_left = self.bytes_left.saturating_sub(entry.size());
        }
        Ok(Report::Applied {
            last: *last,
            outcomes,
            roster: has_roster_changed.then(|| roster.clone()),
        })
    }

    fn install(&mut self, machine: &mut M, file: Incoming) -> Result<Report<M::Response>, Error> {
        file.install(&self.config.dir)?;
        self.header = snapshot::load(&self.config.dir, machine)?;
        self.note_snapshot();
        Ok(Report::Installed(self.header.clone()))
    }

    fn take_snapshot(&mut self) -> Result<Report<M::Response>, Error> {
        let slot = self.machine.blocking_read();
        let machine = slot.as_ref().expect("a failed change ends the worker");
        snapshot::store(&self.config.dir, &self.header, machine)?;
        drop(slot);
        Ok(Report::SnapshotTaken {
            previous: self.note_snapshot(),
        })
    }

    /// Records that the snapshot on disk holds the current state. Returns the previous position.
    fn note_snapshot(&mut self) -> SnapshotMeta {
        // A large state waits longer, so snapshots cost no more than the log (dissertation §5.1.2).
        self.bytes_left = snapshot::size(&self.config.dir)
            .max(self.config.snapshot_after_bytes)
            .max(1);
        mem::replace(&mut self.stored, self.header.last)
    }

    /// The open file stays readable when a newer snapshot replaces it.
    fn export(&self, to: NodeId) -> Result<Report<M::Response>, Error> {
        let path = snapshot::path(&self.config.dir);
        let file = File::open(&path).map_err(|error| Error::io(&path, error))?;
        Ok(Report::Exported {
            to,
            last: self.stored,
            file,
        })
    }
}
