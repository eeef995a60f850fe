//! The node's meters.

use alloc::collections::BTreeMap;
use core::time::Duration;

use nori_observe::{Counter, Error, Gauge, Histogram, Meter};
use nori_raft as raft;
use norikv_protocol::namespace::Action;
use norikv_protocol::{Call, Failure, Member, MemberState, Response};
use norikv_types::{ErrorKind, GroupId, LogIndex};

use crate::{Event, FrameRejection};

/// The kind of a call, as a label of metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CallKind {
    Put,
    Delete,
    Get,
    Scan,
    Increment,
    Transaction,
    Watch,
    Admin,
}

/// Handles of everything that a node counts.
#[derive(Debug)]
pub(crate) struct NodeMetrics {
    requests: BTreeMap<(CallKind, &'static str), Counter>,
    durations: BTreeMap<CallKind, Histogram>,
    pub(crate) raft: raft::Metrics,
    pub(crate) calls: Gauge,
    pub(crate) admission_queued: Gauge,
    pub(crate) admission_wait: Histogram,
    pub(crate) admission_rejected: Counter,
    pub(crate) lock_queue_rejected: Counter,
    pub(crate) writes_paced: Counter,
    pub(crate) storage_behind: Gauge,
    pub(crate) forwarded: Counter,
    pub(crate) groups_asleep: Gauge,
    pub(crate) groups_unavailable: Gauge,
    pub(crate) halted: Gauge,
    pub(crate) disk_full: Gauge,
    pub(crate) disk_reserve: Gauge,
    pub(crate) disk_stalled: Gauge,
    store_damaged: Gauge,
    pub(crate) link_cut: Gauge,
    pub(crate) repairs_stalled: Gauge,
    pub(crate) divergent_groups: Gauge,
    pub(crate) verified_groups: Counter,
    pub(crate) verified_bytes: Counter,
    pub(crate) clock_ahead: Gauge,
    pub(crate) transaction_attempts: Counter,
    pub(crate) transaction_conflicts: Counter,
    pub(crate) locks_recovered: Counter,
    pub(crate) lock_age: Gauge,
    pub(crate) cuts: Counter,
    pub(crate) cut_pause: Counter,
    pub(crate) pauses: Counter,
    pub(crate) read_retries: Counter,
    pub(crate) pins: Gauge,
    pub(crate) pinned_bytes: Gauge,
    pub(crate) pins_evicted: Counter,
    committed: BTreeMap<GroupId, LogIndex>,
    snapshots_resumed: Counter,
    frames_rejected: BTreeMap<&'static str, Counter>,
    misuse: Counter,
    pub(crate) scrub_rounds: Counter,
    members: BTreeMap<MemberState, Gauge>,
}

impl NodeMetrics {
    pub(crate) fn register(meter: &Meter) -> Result<Self, Error> {
        let mut requests = BTreeMap::new();
        let mut durations = BTreeMap::new();
        for kind in CallKind::ALL {
            let word = kind.word();
            for outcome in OUTCOMES {
                if outcome == ErrorKind::SnapshotLost.code() && kind != CallKind::Scan {
                    continue;
                }
                let labels = [("kind", word), ("outcome", outcome)];
                let help = "Client requests to this node, by outcome.";
                requests.insert(
                    (kind, outcome),
                    meter.counter("norikv_requests", help, &labels)?,
                );
            }
            let help = "Client request latency.";
            let labels = [("kind", word)];
            durations.insert(kind, meter.timer("norikv_request_seconds", help, &labels)?);
        }
        let mut frames_rejected = BTreeMap::new();
        for reason in REJECTIONS {
            let help = "Frames from peers that were dropped.";
            let labels = [("reason", reason)];
            let counter = meter.counter("norikv_frames_refused", help, &labels)?;
            frames_rejected.insert(reason, counter);
        }
        let mut members = BTreeMap::new();
        for state in MemberState::ALL {
            members.insert(state, nori_swim::members_gauge(meter, state.word())?);
        }
        let counter = |name, help| meter.counter(name, help, &[]);
        let gauge = |name, help| meter.gauge(name, help, &[]);
        Ok(Self {
            requests,
            durations,
            raft: raft::Metrics::register(meter)?,
            calls: gauge(
                "norikv_calls",
                "Requests in progress, including forwarded ones.",
            )?,
            admission_queued: gauge("norikv_admission_queued", "Requests waiting for admission.")?,
            admission_wait: meter.timer(
                "norikv_admission_wait_seconds",
                "Queueing delay of requests that were not admitted immediately.",
                &[],
            )?,
            admission_rejected: counter(
                "norikv_admission_rejected",
                "Requests that admission control rejected.",
            )?,
            lock_queue_rejected: counter(
                "norikv_lock_queue_rejected",
                "Transactions that were rejected because too many others waited for their keys.",
            )?,
            writes_paced: counter(
                "norikv_writes_paced",
                "Large writes that waited here because a replica's storage was behind.",
            )?,
            storage_behind: gauge(
                "norikv_storage_behind",
                "1 while this node's flushes or compactions are behind its writes.",
            )?,
            forwarded: counter("norikv_forwarded", "Requests forwarded to another node.")?,
            groups_asleep: gauge(
                "norikv_groups_asleep",
                "Idle groups that are quiesced on this node.",
            )?,
            groups_unavailable: gauge(
                "norikv_groups_unavailable",
                "Groups that no node can serve, as far as this node knows.",
            )?,
            halted: gauge(
                "norikv_halted",
                "1 if the node halted after a disk failure.",
            )?,
            disk_full: gauge(
                "norikv_disk_full",
                "1 while this node's free space is below its reserve, so its groups reject new data.",
            )?,
            disk_reserve: gauge(
                "norikv_disk_reserve_bytes",
                "Free bytes that the node reserves for deletes, flushes and compactions.",
            )?,
            repairs_stalled: gauge(
                "norikv_repairs_stalled",
                "Corrupt groups that this node cannot repair because there is no intact copy or no free space.",
            )?,
            divergent_groups: gauge(
                "norikv_divergent_groups",
                "Groups on this node whose replicas were found to differ.",
            )?,
            verified_groups: counter(
                "norikv_verified_groups",
                "Complete comparisons of all replicas of a group on this node.",
            )?,
            verified_bytes: counter(
                "norikv_verified_bytes",
                "Bytes of keys and values that this node has read to compare replicas.",
            )?,
            link_cut: gauge(
                "norikv_link_cut",
                "1 while this node receives nothing from a member that other nodes can reach.",
            )?,
            disk_stalled: gauge(
                "norikv_disk_stalled",
                "1 while disk I/O on this node is stalled.",
            )?,
            store_damaged: gauge(
                "norikv_store_damaged",
                "1 while this node has a corrupt table that has not been repaired yet.",
            )?,
            clock_ahead: gauge(
                "norikv_clock_ahead_seconds",
                "How far this node's clock is ahead of the majority's time; 0 if within one second.",
            )?,
            transaction_attempts: counter(
                "norikv_transaction_attempts",
                "Cross-group transaction attempts that this node coordinated.",
            )?,
            transaction_conflicts: counter(
                "norikv_transaction_conflicts",
                "Cross-group transaction attempts that hit a lock or a write pause.",
            )?,
            locks_recovered: counter(
                "norikv_locks_recovered",
                "Locks that were resolved without their coordinator.",
            )?,
            lock_age: gauge(
                "norikv_lock_age_seconds",
                "Age of the oldest lock in the groups that this node leads.",
            )?,
            cuts: counter("norikv_cuts", "Consistent cuts taken for backups.")?,
            cut_pause: counter(
                "norikv_cut_pause_milliseconds",
                "How long this node has had writes paused for consistent reads and cuts.",
            )?,
            pauses: counter(
                "norikv_read_pauses",
                "Times that this node has had writes paused for consistent reads and cuts.",
            )?,
            read_retries: counter(
                "norikv_read_retries",
                "Tries of consistent reads that had to be repeated, mostly because their keys had changed.",
            )?,
            pins: gauge(
                "norikv_read_pins",
                "Snapshots that this node keeps for scans.",
            )?,
            pinned_bytes: gauge(
                "norikv_read_pinned_bytes",
                "The most disk space that one pinned snapshot keeps from being freed.",
            )?,
            pins_evicted: counter(
                "norikv_read_pins_evicted",
                "Snapshots of unfinished scans that were dropped for lack of disk space, or at the limit of pins.",
            )?,
            committed: BTreeMap::new(),
            snapshots_resumed: counter(
                "norikv_snapshots_resumed",
                "Snapshot transfers that were resumed.",
            )?,
            frames_rejected,
            scrub_rounds: counter(
                "norikv_log_scrubs",
                "Completed scans of the log for corruption.",
            )?,
            misuse: counter(
                "norikv_protocol_misuse",
                "Messages from peers that violate the protocol.",
            )?,
            members,
        })
    }

    pub(crate) fn answered(
        &self,
        kind: CallKind,
        took: Duration,
        result: &Result<Response, Failure>,
    ) {
        let outcome = match result {
            Ok(_) => "ok",
            Err(failure) => failure.kind.code(),
        };
        debug_assert!(CallKind::ALL.contains(&kind), "every kind has metrics");
        if let Some(counter) = self.requests.get(&(kind, outcome)) {
            counter.add(1);
        }
        if let Some(histogram) = self.durations.get(&kind) {
            histogram.record(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX));
        }
    }

    pub(super) fn observe(&mut self, event: &Event) {
        match event {
            Event::Raft {
                group,
                event: raft::Event::CommitAdvanced { commit_index },
            } => {
                let known = self.committed.entry(*group).or_insert(*commit_index);
                self.raft
                    .commits
                    .add(commit_index.0.saturating_sub(known.0));
                *known = (*known).max(*commit_index);
            }
            Event::Raft { event, .. } => self.raft.count(event),
            Event::SnapshotSent { ok: true, .. } => self.raft.snapshots_sent.add(1),
            Event::SnapshotSent { ok: false, .. } => self.raft.snapshots_failed.add(1),
            Event::SnapshotResumed { .. } => self.snapshots_resumed.add(1),
            Event::SnapshotInstalled { .. } => self.raft.snapshots_installed.add(1),
            Event::FrameRefused { reason, .. } => {
                if let Some(counter) = self.frames_rejected.get(reason.word()) {
                    counter.add(1);
                }
            }
            Event::Misuse { .. } => self.misuse.add(1),
            Event::StorageDamaged(_) => self.store_damaged.set(1),
            Event::StorageRepaired => self.store_damaged.set(0),
            Event::Member(_)
            | Event::Settled(_)
            | Event::MapFounded
            | Event::DiskStalled
            | Event::DiskResumed
            | Event::MapLearnt { .. }
            | Event::Dismissed
            | Event::ClockOutvoted { .. }
            | Event::Split { .. }
            | Event::RolledBack { .. }
            | Event::AwaitsPeers(_)
            | Event::BootstrapBlocked(_)
            | Event::ReplicaFilling { .. }
            | Event::ReplicaFilled { .. }
            | Event::PeerRefused(_)
            | Event::Applied { .. }
            | Event::Released { .. }
            | Event::ReplicaBegun { .. }
            | Event::ReplicaRemoved { .. }
            | Event::ReplicaRejoins { .. }
            | Event::ReplicasDiffer(_)
            | Event::ReplicasAgree { .. }
            | Event::ReplicaLost { .. }
            | Event::Halted(_) => {}
        }
    }

    /// Sets the commit index from which a new replica's commits are counted.
    pub(crate) fn starts_at(&mut self, group: GroupId, commit_index: LogIndex) {
        self.committed.insert(group, commit_index);
    }

    pub(crate) fn members(&self, members: &[Member]) {
        for (state, gauge) in &self.members {
            let count = members
                .iter()
                .filter(|member| member.state == *state)
                .count();
            gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
        }
    }
}

impl CallKind {
    const ALL: [Self; 8] = [
        Self::Put,
        Self::Delete,
        Self::Get,
        Self::Scan,
        Self::Increment,
        Self::Transaction,
        Self::Watch,
        Self::Admin,
    ];

    pub(crate) fn of(call: &Call) -> Self {
        match call {
            Call::Put(_) => Self::Put,
            Call::Delete(_) | Call::DeleteRange(_) => Self::Delete,
            Call::Get(_) | Call::GetGroup(_) => Self::Get,
            Call::Scan(_)
            | Call::SnapshotScan(_)
            | Call::SnapshotLease(_)
            | Call::ScanShards(_)
            | Call::Count(_)
            | Call::Cut(_) => Self::Scan,
            Call::Increment(_) => Self::Increment,
            Call::Execute(_) => Self::Transaction,
            // Both wait by design, so they must not count as slow requests.
            Call::Watch(_) | Call::Turn(_) => Self::Watch,
            Call::Namespace(request) => match &request.action {
                Action::Poll(_) => Self::Watch,
                Action::Read(read) | Action::SerializableRead(read) if read.is_point() => Self::Get,
                Action::Read(_) | Action::SerializableRead(_) => Self::Scan,
                Action::Write(_) | Action::Renew(_) => Self::Transaction,
            },
            Call::Admin(_)
            | Call::Map
            | Call::ChangeMap(_)
            | Call::Leaders
            | Call::SetLeaders(_)
            | Call::ListNamespaces(_)
            | Call::Branches(_)
            | Call::StartBranch(_) => Self::Admin,
        }
    }

    const fn word(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Delete => "delete",
            Self::Get => "get",
            Self::Scan => "scan",
            Self::Increment => "increment",
            Self::Transaction => "transaction",
            Self::Watch => "watch",
            Self::Admin => "admin",
        }
    }
}

const OUTCOMES: [&str; 18] = [
    "ok",
    ErrorKind::Invalid.code(),
    ErrorKind::TooLarge.code(),
    ErrorKind::PreconditionFailed.code(),
    ErrorKind::IdempotencyMismatch.code(),
    ErrorKind::NotLeader.code(),
    ErrorKind::NoLeader.code(),
    ErrorKind::Overloaded.code(),
    ErrorKind::TimedOut.code(),
    ErrorKind::Corrupt.code(),
    ErrorKind::NoSpace.code(),
    ErrorKind::Internal.code(),
    ErrorKind::NotANumber.code(),
    ErrorKind::Overflow.code(),
    ErrorKind::SeveralGroups.code(),
    ErrorKind::Compacted.code(),
    ErrorKind::IdempotencyExpired.code(),
    ErrorKind::SnapshotLost.code(),
];

const REJECTIONS: [&str; 5] = [
    FrameRejection::Malformed.word(),
    FrameRejection::Version.word(),
    FrameRejection::Cluster.word(),
    FrameRejection::Address.word(),
    FrameRejection::Stranger.word(),
];
