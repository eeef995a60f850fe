//! Implements [`Storage`](crate::ports::Storage) with `nori-lsm`. The LSM has no write-ahead log of its own, because the
//! Raft log serves that purpose.
//!
//! **Invariant: an entry's changes and the applied (term, index) are in one memtable**, so they
//! reach the disk in one flush. A crash always leaves the state after
//! some entry, and the log is replayed from there.

mod apply;
mod checkpoints;
mod chunk;
mod condition;
mod damage;
mod digest;
mod errors;
mod expiry_filter;
mod export;
mod group_states;
mod hints;
mod histories;
mod history;
mod history_copies;
mod indexer;
mod inspection;
mod locked;
mod lsm_view;
#[cfg(feature = "mutants")]
mod mutants;
mod namespace_reads;
mod origin;
mod positions;
mod query;
mod repair;
mod scrub;
mod spool;
mod staging;
mod stopped;
mod verification;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::Range;

use bytes::Bytes;
use nori_env::sync::{AtomicBool, Mutex, Ordering};
use nori_env::{BlockStore, Clock, Entropy, ObjectId, ObjectKind};
use nori_lsm::{
    BATCH_BYTES_MAX, CompactionProgress, DEFAULT_KEYSPACE, Job, JobKind, JobState, Log, Lsm,
    PressureLevel, SeqNo, Stats,
};
use nori_raft::{Configuration, Entry};
use norikv_placement::{Placement, SHARD_COUNT};
use norikv_protocol::WatchPage;
use norikv_types::{GroupId, LogIndex, ShardId, Threshold, Version, WallMs};

use crate::command::Decided;
use crate::group_map::GroupMap;
use crate::ports::{
    ApplyStorage, Compacted, Damage, EventQuery, GroupStorage, MaintenanceStorage, Query,
    QueryResult, ReadStorage, RepairRequest, RepairResponse, RepairStorage, SnapshotStorage,
    VerifyRequest, VerifyResponse,
};
use crate::state_machine::namespace::KnownCounts;
use crate::state_machine::{
    Discards, GroupRecord, GroupState, KEY_BYTES_MAX, LockTable, RESPONSE_BYTES_MAX, Sessions,
    StateView as _, VALUE_BYTES_MAX, configuration_key, data_range, decode_configuration,
    encode_group, for_each_lookup, group_key, index_mark_key, index_range, metadata_range,
    needs_index, only, reads_only_cached,
};
use crate::{Beginning, DirectoryId, Export, Maintenance, Origin, PortError, Pressure, Staging};

use self::apply::Spare;
use self::checkpoints::Checkpoints;
use self::condition::Condition;
use self::errors::{from_io, from_lsm};
use self::expiry_filter::ExpiryFilter;
use self::export::LsmExport;
use self::group_states::GroupStates;
use self::histories::Histories;
use self::indexer::{GroupIndex, Sweep};
use self::lsm_view::LsmView;
use self::positions::Positions;
use self::scrub::Scrub;
use self::staging::LsmStaging;
use self::verification::Pins;

/// The replicated state of a node's groups in one LSM. Clones are handles on the same store.
#[derive(Debug, Clone)]
pub struct LsmStorage {
    inner: Arc<Inner>,
}

/// The state that handles, exports and stagings share.
struct Inner {
    lsm: Lsm,
    store: Arc<dyn BlockStore>,
    entropy: Arc<dyn Entropy>,
    table_bytes: u64,
    /// For background work. No entry may depend on it.
    clock: Arc<dyn Clock>,
    placement: Placement,
    expiry_filter: Arc<ExpiryFilter>,
    replicas: GroupMap<GroupMemory>,
    states: Arc<GroupStates>,
    /// Held during each step of the index. Locked before the state of a group's index.
    sweep: Mutex<Option<Sweep>>,
    histories: Histories,
    counts: KnownCounts,
    spare: Mutex<Spare>,
    /// The background work under way: a job, and perhaps a flush that has interrupted it.
    jobs: Mutex<Vec<Job>>,
    /// The last compaction that an operator asked for.
    compaction: Mutex<Option<CompactionProgress>>,
    /// The stored list of damaged files.
    corrupt_tables: Mutex<Vec<u64>>,
    /// Whether any group was frozen or unreadable since the store was opened.
    had_unusable_group: AtomicBool,
    checkpoints: Arc<Checkpoints>,
    scrub: Mutex<Scrub>,
    pins: Pins,
}

/// The in-memory state of one group.
#[derive(Debug)]
struct GroupMemory {
    positions: Mutex<Positions>,
    sessions: Mutex<Sessions>,
    locks: Mutex<LockTable>,
    index: GroupIndex,
    condition: Mutex<Condition>,
    /// The last entry that may have a record in each corrupt table.
    table_ages: Mutex<BTreeMap<CorruptTable, LogIndex>>,
    /// A copy of the stored origin, once that was read. It is locked while that changes.
    origin: Mutex<Option<Origin>>,
    /// Whether the group's own records were unreadable at the start, and nothing has replaced them or
    /// applied an entry since. No Raft has then seen the applied index, so a snapshot may lower it.
    is_suspended: AtomicBool,
}

/// The table of a hole, and its [`unchanged_since`](nori_lsm::Hole::unchanged_since).
type CorruptTable = (Option<ObjectId>, Option<SeqNo>);

impl LsmStorage {
    /// Opens the LSM in `store`, or makes a new one, for the groups of `placement`. The number of
    /// groups must never change: it decides which keys belong to which group.
    ///
    /// Removes snapshots that were received but not installed.
    ///
    /// # Errors
    /// `Fenced` when another process has the store; `Corrupt` when the manifest is corrupt or
    /// a table is missing; I/O. Stored data is left unchanged.
    ///
    /// # Panics
    /// When a value in `options` is out of range.
    pub fn open(
        store: Arc<dyn BlockStore>,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        options: nori_lsm::Options,
        placement: Placement,
    ) -> Result<Self, PortError> {
        // The LSM needs no write-ahead log: the Raft log serves that purpose.
        let mut options = nori_lsm::Options {
            log: Log::External,
            ..options
        };
        let expiry_filter = Arc::new(ExpiryFilter::new(placement.clone()));
        let keyspace = options.keyspaces.entry(DEFAULT_KEYSPACE.into());
        keyspace.or_default().compaction_filter = Some(Arc::<ExpiryFilter>::clone(&expiry_filter));
        let table_bytes = options.table_bytes;
        let lsm = Lsm::open_replica(
            Arc::clone(&store),
            Arc::clone(&clock),
            Arc::clone(&entropy),
            options,
        )
        .map_err(from_lsm)?;
        damage::check_no_table_is_missing(&lsm)?;
        for id in store.list().map_err(from_io)? {
            if id.kind == ObjectKind::Incoming {
                store.delete(id).map_err(from_io)?;
            }
        }
        let corrupt_tables = Mutex::new(damage::recall(&lsm));
        lsm.survey_damage().map_err(from_lsm)?;
        let view = LsmView::new(&lsm);
        let groups = placement.groups().count() as u64;
        let sessions_max = sessions_max(groups);
        let history_bytes = HISTORY_BYTES
            .get()
            .max(groups * HISTORY_BYTES.get() / HISTORY_SHARES_MAX);
        let all = placement.groups().chain([GroupId::MAP]);
        let replicas = all
            .map(|group| {
                let (record, condition) = Condition::read(&view, group)?;
                expiry_filter.flushed(group, record.timestamp);
                // After an error, the first apply or read of the group meets it again.
                let locks = LockTable::load(&view, group, record.applied.index);
                let can_start = matches!(condition, Condition::Known(_))
                    && view.get(&configuration_key(group)).is_ok();
                let replica = GroupMemory {
                    is_suspended: AtomicBool::new(!can_start),
                    locks: Mutex::new(locks.unwrap_or_default()),
                    positions: Mutex::new(Positions::opened(record)),
                    sessions: Mutex::new(Sessions::new(sessions_max)),
                    index: GroupIndex::open(&view, (group, &placement.shards(group)), record)?,
                    condition: Mutex::new(condition),
                    table_ages: Mutex::default(),
                    origin: Mutex::new(None),
                };
                Ok((group, replica))
            })
            .collect::<Result<GroupMap<_>, PortError>>()?;
        let applied = replicas
            .iter()
            .map(|(group, replica)| (*group, replica.oldest_cursor()));
        let histories = Histories::new(applied, history_bytes);
        let states = Arc::new(GroupStates::new(replicas.iter().map(|(group, replica)| {
            let (record, is_indexed) =
                (replica.positions.lock().last(), replica.index.is_complete());
            (*group, GroupState { record, is_indexed })
        })));
        let checkpoints = Arc::new(Checkpoints::open(&lsm));
        lsm.set_trailer({
            let (states, checkpoints) = (Arc::clone(&states), Arc::clone(&checkpoints));
            move || {
                let mut trailer = states.trailer();
                checkpoints.add_to(&mut trailer, &states);
                trailer
            }
        });
        let has_unusable_group = replicas
            .iter()
            .any(|(group, replica)| replica.check_usable(*group).is_err());
        let scrub = Mutex::new(Scrub::resume(&lsm, clock.now()));
        crate::stored::lsm::drop_old_indexes(&lsm, &LsmView::new(&lsm));
        Ok(Self {
            inner: Arc::new(Inner {
                lsm,
                store,
                entropy,
                table_bytes,
                clock,
                placement,
                expiry_filter,
                replicas,
                states,
                sweep: Mutex::new(None),
                histories,
                spare: Mutex::default(),
                jobs: Mutex::default(),
                compaction: Mutex::new(None),
                corrupt_tables,
                had_unusable_group: AtomicBool::new(has_unusable_group),
                checkpoints,
                scrub,
                counts: KnownCounts::default(),
                pins: Pins::default(),
            }),
        })
    }

    /// Makes each group remember only its last `count` idempotency keys, so that a short test sees
    /// keys being forgotten. The number must be the same at every start and on every replica.
    #[must_use]
    pub fn remembering(self, count: u32) -> Self {
        for replica in self.inner.replicas.values() {
            *replica.sessions.lock() = Sessions::new(count);
        }
        self
    }

    /// The LSM's statistics.
    #[must_use]
    pub fn stats(&self) -> Stats {
        self.inner.lsm.stats()
    }
}

// The ports require `Debug`, so a derived one would link that of the whole LSM into every program.
impl fmt::Debug for Inner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inner")
            .field("groups", &self.replicas.len())
            .finish_non_exhaustive()
    }
}

impl Inner {
    fn shards(&self, group: GroupId) -> Range<ShardId> {
        self.placement.shards(group)
    }

    /// Every key that `group` may have: its metadata, then its data.
    fn ranges(&self, group: GroupId) -> [Range<Bytes>; 2] {
        [metadata_range(group), data_range(&self.shards(group))]
    }

    /// The store as it is now, with the states of `groups`, which ascend.
    fn view<'a>(&'a self, groups: &'a [GroupId]) -> LsmView<'a> {
        LsmView::of_groups(&self.lsm, &self.states, groups)
    }

    fn replica(&self, group: GroupId) -> &GroupMemory {
        &self.replicas[group]
    }

    fn export(&self, group: GroupId) -> Result<LsmExport, PortError> {
        let groups = [group];
        let view = self.view(&groups);
        self.replica(group).check_usable(group)?;
        if let Some(hole) = self.holes_in(group, &self.holes()).pop() {
            return Err(from_lsm(hole.error));
        }
        let record = view.group(group)?.record;
        #[cfg(feature = "mutants")]
        let record = mutants::older_record(&view, group).unwrap_or(record);
        Ok(LsmExport::new(&view, group, record, self.ranges(group)))
    }

    /// Replaces `ranges` and the index's marks of `groups` with `entries`, durably. The groups then have
    /// `record` and `discards`.
    fn replace(
        &self,
        groups: &[GroupId],
        ranges: impl IntoIterator<Item = Range<Bytes>>,
        entries: &mut dyn FnMut() -> Result<Option<(Bytes, Bytes)>, nori_lsm::Error>,
        record: GroupRecord,
        discards: Discards,
    ) -> Result<(), nori_lsm::Error> {
        let replicas = || groups.iter().map(|group| (*group, self.replica(*group)));
        let before = Vec::from_iter(replicas().map(|(_, replica)| replica.index.suspend()));
        let indexed = groups
            .iter()
            .filter(|group| needs_index(&self.shards(**group)));
        let marks = indexed.map(|group| only(&index_mark_key(*group)));
        let ranges = Vec::from_iter(ranges.into_iter().chain(marks));
        self.lsm.rotate();
        replicas().for_each(|(group, _)| self.states.begin_replacement(group));
        // Until the tables are read again, each read takes the locks from its own view.
        replicas().for_each(|(_, replica)| *replica.locks.lock() = LockTable::default());
        let replaced = loop {
            match self.lsm.replace_ranges(&ranges, entries) {
                // A job that it stepped before it took any entry has met damage.
                Err(error) if self.lsm.set_aside(&error) => {}
                replaced => break replaced,
            }
        };
        let stored = replaced.is_ok().then_some(record);
        for ((group, replica), before) in replicas().zip(before) {
            let was_empty = self.is_empty(group);
            self.states.end_replacement(group, stored);
            if let Some(record) = stored {
                replica.positions.lock().installed(record);
                *replica.condition.lock() = Condition::Known(discards);
                replica.table_ages.lock().clear();
                replica.is_suspended.store(false, Ordering::Relaxed);
            }
            self.resume_index(group, before, stored.map(|_| was_empty));
        }
        replaced?;
        for (group, replica) in replicas() {
            replica.sessions.lock().forget();
            self.reload_locks(group);
            self.histories
                .update(group, |history| history.reset(replica.oldest_cursor()));
        }
        Ok(())
    }
}

/// The key and the value under which `group` stores `record`.
fn record_item(group: GroupId, record: GroupRecord) -> (Bytes, Bytes) {
    (
        Bytes::copy_from_slice(&group_key(group)),
        encode_group(record),
    )
}

/// How many idempotency keys each of `groups` groups remembers.
fn sessions_max(groups: u64) -> u32 {
    u32::try_from(SESSIONS / groups)
        .unwrap_or(u32::MAX)
        .max(256)
        .min(SESSIONS_OF_GROUP_MAX.get())
}

impl GroupStorage for LsmStorage {
    fn applied(&self, group: GroupId) -> Result<Version, PortError> {
        let replica = self.inner.replica(group);
        replica.discards()?;
        Ok(replica.positions.lock().last().applied)
    }

    fn configuration(&self, group: GroupId) -> Result<Option<Configuration>, PortError> {
        let key = configuration_key(group);
        let stored = LsmView::new(&self.inner.lsm).get(&key)?;
        stored
            .map(|stored| decode_configuration(&key, &stored))
            .transpose()
    }

    fn replicated_time(&self, group: GroupId) -> Result<WallMs, PortError> {
        Ok(self.inner.replica(group).positions.lock().last().timestamp)
    }

    fn origin(&self, group: GroupId) -> Result<Origin, PortError> {
        let mut known = self.inner.replica(group).origin.lock();
        match *known {
            Some(origin) => Ok(origin),
            None => Ok(*known.insert(origin::read(&self.inner.lsm, group)?)),
        }
    }

    fn clear(&self, group: GroupId, origin: Origin) -> Result<(), PortError> {
        let [metadata, data] = self.inner.ranges(group);
        let ranges = [origin::origin_range(group), metadata, data];
        let mut entry = origin::encode(origin).map(|value| (origin::origin_key(group), value));
        let (replica, record) = (self.inner.replica(group), GroupRecord::default());
        let mut known = replica.origin.lock();
        self.inner
            .replace(
                &[group],
                ranges,
                &mut || Ok(entry.take()),
                record,
                Discards::default(),
            )
            .map_err(from_lsm)?;
        *known = Some(origin);
        self.inner.expiry_filter.forget(group);
        Ok(())
    }

    fn begin(&self, groups: &[GroupId], beginning: Beginning) -> Result<(), PortError> {
        let record = GroupRecord {
            applied: beginning.at,
            timestamp: beginning.time,
        };
        let ranges = groups.iter().copied().map(metadata_range);
        let mut records = groups.iter().map(|group| record_item(*group, record));
        self.inner
            .replace(
                groups,
                ranges,
                &mut || Ok(records.next()),
                record,
                Discards::default(),
            )
            .map_err(from_lsm)?;
        for group in groups {
            self.inner.expiry_filter.flushed(*group, record.timestamp);
        }
        Ok(())
    }

    fn pressure(&self) -> Pressure {
        match self.inner.lsm.pressure().level {
            PressureLevel::Free => Pressure::None,
            PressureLevel::High => Pressure::Slow,
            PressureLevel::Stalled => Pressure::Stop,
        }
    }
}

impl ApplyStorage for LsmStorage {
    /// Entries that together change more than 2 MiB go in several batches, each with its own
    /// applied (term, index).
    ///
    /// # Errors
    /// See [`ApplyStorage::apply`]. If there are several batches, those before the failed one stay
    /// applied, and a retry skips them.
    fn apply(&self, group: GroupId, entries: &[Entry]) -> Result<Vec<Decided>, PortError> {
        let mut decided = Vec::with_capacity(entries.len());
        let mut rest = entries.iter().peekable();
        while rest.peek().is_some() {
            let applied = self.inner.apply_some(group, &mut rest, &mut decided);
            if applied.is_err() {
                // The cached sessions and locks may include writes that were not stored.
                self.inner.replica(group).sessions.lock().forget();
                self.inner.reload_locks(group);
            }
            applied?;
        }
        Ok(decided)
    }

    fn applies_in_memory(&self, group: GroupId, entries: &[Entry]) -> bool {
        let sessions = self.inner.replica(group).sessions.lock();
        let is_cached = |key: &[u8]| self.inner.lsm.is_cached(key);
        let is_warm = |entry| reads_only_cached(group, entry, &sessions, is_cached);
        let knows_locks = self.inner.replica(group).locks.lock().is_loaded();
        knows_locks && self.pressure() == Pressure::None && entries.iter().all(is_warm)
    }

    fn cold_keys(&self, group: GroupId, entries: &[Entry]) -> Vec<Bytes> {
        let mut cold = Vec::new();
        for entry in entries {
            for_each_lookup(group, entry, |key| {
                if !self.inner.lsm.is_cached(key) {
                    cold.push(Bytes::copy_from_slice(key));
                }
            });
        }
        cold
    }

    fn prefetch(&self, key: &[u8]) {
        // The apply meets any error again, and reports it.
        let _cached = self.inner.lsm.get(key);
    }
}

impl ReadStorage for LsmStorage {
    fn query(&self, query: &Query) -> Result<QueryResult, PortError> {
        self.inner.query(query)
    }

    fn query_in_memory(&self, query: &Query) -> Option<QueryResult> {
        self.inner.query_in_memory(query)
    }

    fn clear_caches(&self) {
        self.inner.lsm.clear_caches();
    }

    fn events(&self, query: &EventQuery) -> Result<WatchPage, Compacted> {
        self.inner.events(query)
    }

    fn save_history(&self, directory: DirectoryId) -> Option<Vec<u8>> {
        self.inner.save_histories(directory)
    }

    fn restore_history(&self, directory: DirectoryId, saved: &[u8]) {
        self.inner.restore_histories(directory, saved);
    }
}

impl SnapshotStorage for LsmStorage {
    fn export(&self, group: GroupId) -> Result<Box<dyn Export>, PortError> {
        Ok(Box::new(self.inner.export(group)?))
    }

    fn export_with_history(&self, group: GroupId) -> Result<Box<dyn Export>, PortError> {
        // Without an apply in between, the history ends exactly at the export.
        let _no_apply = self.inner.replica(group).index.state.lock();
        let export = self.inner.export(group)?;
        let history = self.inner.copy_history(group).unwrap_or_default();
        Ok(Box::new(export.with_history(history.into())))
    }

    fn stage(&self, group: GroupId) -> Result<Box<dyn Staging>, PortError> {
        Ok(Box::new(LsmStaging::new(Arc::clone(&self.inner), group)))
    }

    fn skip_to(&self, group: GroupId, at: Version) -> Result<(), PortError> {
        let record = GroupRecord {
            applied: at,
            timestamp: self.replicated_time(group)?,
        };
        let (only_key, mut entry) = (only(&group_key(group)), Some(record_item(group, record)));
        // This flushes the group's earlier writes first.
        self.inner
            .replace(
                &[group],
                [only_key],
                &mut || Ok(entry.take()),
                record,
                self.inner.replica(group).discards()?,
            )
            .map_err(from_lsm)
    }
}

impl RepairStorage for LsmStorage {
    fn repair(&self, group: GroupId, request: &RepairRequest) -> Result<RepairResponse, PortError> {
        self.inner.repair(group, &request.0)
    }

    fn verify(&self, request: &VerifyRequest) -> Result<VerifyResponse, PortError> {
        self.inner.verify(&request.0).map(VerifyResponse)
    }
}

impl MaintenanceStorage for LsmStorage {
    fn flush(&self) {
        self.inner.lsm.rotate();
    }

    fn flushed(&self, group: GroupId) -> LogIndex {
        let flushed = self.inner.lsm.flushed_seqno();
        // The lock is held so that this cannot undo a rewind of the group's time.
        let mut positions = self.inner.replica(group).positions.lock();
        let record = positions.flushed(flushed);
        self.inner.expiry_filter.flushed(group, record.timestamp);
        record.applied.index
    }

    fn flush_mark(&self) -> u64 {
        self.inner.lsm.flushed_seqno().0
    }

    fn maintain(&self, budget_bytes: u64) -> Result<Maintenance, PortError> {
        #[cfg(feature = "mutants")]
        mutants::halt_on_damage(self.damage())?;
        let lsm = &self.inner.lsm;
        let mut kept = self.inner.jobs.lock();
        lsm.survey_damage().map_err(from_lsm)?;
        self.inner.scrub_manifest_if_due();
        // A write could wait for the job that is kept here.
        if kept.is_empty() {
            self.inner.repair_locally()?;
        }
        // Behind a long compaction the memtables would fill up, and every write would stall for their flush.
        if matches!(&kept[..], [job] if job.kind() != JobKind::Flush)
            && lsm.pressure().memtables_waiting >= 2
        {
            kept.extend(lsm.next_job());
        }
        let Some(mut job) = kept.pop().or_else(|| lsm.next_job()) else {
            return Ok(Maintenance::Idle);
        };
        match job.step(budget_bytes) {
            Ok(JobState::More) => kept.push(job),
            // Nothing waits for a scrub. After an error its next pass reads the piece again.
            _ if job.kind() == JobKind::Scrub => self.inner.note_scrubbed_piece(),
            Err(error) if !lsm.set_aside(&error) => return Err(from_lsm(error)),
            Ok(JobState::Done) | Err(_) => {}
        }
        Ok(Maintenance::More)
    }

    fn wants_maintenance(&self) -> bool {
        let pressure = self.inner.lsm.pressure();
        pressure.memtables_waiting > 0 || pressure.level != PressureLevel::Free
    }

    fn damage(&self) -> Option<Damage> {
        self.inner.damage()
    }

    fn scrub_began(&self) -> Option<WallMs> {
        Some(self.inner.lsm.scrubbed().position?.began)
    }

    fn take_rewritten(&self) -> Option<PortError> {
        self.inner.scrub.lock().rewritten.take()
    }

    fn build_indexes(&self) -> Result<Maintenance, PortError> {
        if self.inner.unindexed().next().is_none() {
            return Ok(Maintenance::Idle);
        }
        // A write could wait for the background work that the caller has yet to do.
        // A repair would drop the index again.
        let is_damaged = || !self.inner.lsm.damaged_tables().is_empty();
        if self.wants_maintenance() || is_damaged() {
            return Ok(Maintenance::Idle);
        }
        match self.inner.step_index() {
            Err(error) if !is_damaged() => Err(error),
            _ => Ok(Maintenance::More),
        }
    }

    fn unindexed_count(&self) -> usize {
        self.inner.unindexed().count()
    }

    fn expiring(&self, now: WallMs) -> Vec<(GroupId, WallMs)> {
        let ranges = self.inner.lsm.expiring_ranges(now);
        self.inner.expiry_filter.groups_behind(&ranges)
    }

    fn compact(&self) -> Result<(), PortError> {
        let progress = self.inner.lsm.request_compaction().map_err(from_lsm)?;
        *self.inner.compaction.lock() = Some(progress);
        Ok(())
    }

    fn compaction_backlog(&self) -> Option<u64> {
        let progress = self.inner.compaction.lock().clone()?;
        (!progress.is_done()).then(|| progress.remaining_bytes())
    }

    fn stored_bytes(&self) -> u64 {
        let stats = self.stats();
        let tables: u64 = stats.levels.iter().map(|level| level.bytes).sum();
        tables + stats.values.referenced_bytes
    }

    fn group_bytes(&self, group: GroupId) -> u64 {
        let size = |range| self.inner.lsm.approximate_size(range).unwrap_or(0);
        let [metadata, data] = self.inner.ranges(group).map(size);
        // Its entries lie among those of all groups.
        let all_data = size(data_range(&(ShardId(0)..ShardId(SHARD_COUNT))));
        let index = u128::from(size(index_range())) * u128::from(data)
            / u128::from(all_data.max(data).max(1));
        metadata + data + u64::try_from(index).unwrap_or(0)
    }
}

/// A batch is written once its changes reach this many bytes.
const BATCH_BYTES: Threshold<u64> = Threshold::new("node_apply_batch_bytes", 3 << 19);
/// How many idempotency keys of one tenant all groups remember. Each group's share has a
/// minimum and a maximum.
const SESSIONS: u64 = 131_072;
const SESSIONS_OF_GROUP_MAX: Threshold<u32> = Threshold::new("node_sessions", 16_384);
/// Bytes of events that all groups keep for watchers.
const HISTORY_BYTES: Threshold<u64> = Threshold::new("node_history_bytes", 16 << 20);
/// With more groups than this, the budget grows in proportion.
const HISTORY_SHARES_MAX: u64 = 256;

const _: () = {
    // The last entry of a batch adds the data of its command and its remembered answer.
    let entry = VALUE_BYTES_MAX + KEY_BYTES_MAX + RESPONSE_BYTES_MAX + (64 << 10);
    // It may also delete the slots of two rings of sessions.
    let slots = 2 * SESSIONS_OF_GROUP_MAX.production() * 34;
    assert!(BATCH_BYTES.production() + ((entry + slots) as u64) < BATCH_BYTES_MAX as u64);
    assert!(VALUE_BYTES_MAX + 64 < nori_lsm::VALUE_BYTES_MAX);
    assert!(KEY_BYTES_MAX + 64 < nori_lsm::KEY_BYTES_MAX);
    assert!(RESPONSE_BYTES_MAX + (64 << 10) < nori_lsm::VALUE_BYTES_MAX);
};

#[cfg(test)]
mod tests;
