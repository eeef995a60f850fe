//! The configuration of a storage run.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use nori_env::Owner;
use nori_lsm::{DEFAULT_KEYSPACE, KeyspaceOptions, Log, Options, SyncPolicy, TableOptions};
use norikv_testkit::DiskOptions;
use norikv_types::Prng;
use serde::{Deserialize, Serialize};

use super::fault::{self, StorageFault};
use super::write::Append;

/// The complete configuration of a storage run, as stored in a scenario file. The same
/// configuration always gives the same run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StorageConfig {
    /// Seeds every random choice.
    pub seed: u64,
    /// The number of operations in the workload.
    pub operations: u32,
    /// Half-open ranges of operation numbers to skip. The other operations do not change.
    pub omitted: Vec<(u32, u32)>,
    /// How many keys there are; at most 65,536.
    pub keys: u32,
    /// Longest value in bytes.
    pub value_bytes_max: u32,
    /// The maximum number of writes in a batch.
    pub batch_max: u32,
    /// Longest pause between two operations, in microseconds.
    pub pause_max_us: u64,
    /// How likely each kind of operation is.
    pub weights: OperationWeights,
    /// The kinds of writes that are used in addition to puts and deletes.
    pub kinds: WriteKinds,
    /// The sync policy.
    pub sync: SyncKind,
    /// The engine's size options.
    pub engine: EngineSizes,
    /// How the disk behaves when nothing is wrong.
    pub disk: DiskShape,
    /// The faults, in order.
    pub faults: Vec<StorageFault>,
    /// A batch whose first write the model records wrongly, to test that the checks can fail.
    pub misremember: Option<u64>,
}

/// The relative probability of each kind of operation. A weight of 0 disables the kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct OperationWeights {
    /// A batch of puts and deletes.
    pub write: u32,
    /// A read of one key, from the current state or from a snapshot.
    pub get: u32,
    /// A range scan from one or both ends, from the current state or from a snapshot.
    pub scan: u32,
    /// A snapshot is taken, or an old one dropped.
    pub snapshot: u32,
    /// A long-lived iterator is opened or advanced.
    pub iterate: u32,
    /// The memtable is rotated.
    pub rotate: u32,
    /// Everything is flushed.
    pub flush: u32,
    /// A background job is started, stepped or dropped.
    pub job: u32,
    /// All background work is completed, and the objects on the disk are counted.
    pub settle: u32,
    /// The store is reopened, with or without a clean close.
    pub reopen: u32,
    /// A compare-and-set.
    pub compare: u32,
    /// A transaction.
    pub transact: u32,
    /// A checkpoint or a backup is made, opened and read.
    pub copy: u32,
}

/// The kinds of writes that are used in addition to puts and deletes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WriteKinds {
    /// Range deletions.
    pub ranges: bool,
    /// Merge operands, which are appended to the value.
    pub operands: bool,
    /// Values that expire.
    pub ending: bool,
}

/// The sync policy, which determines how long a write waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyncKind {
    /// Each write waits for its own sync.
    Always,
    /// Each write waits for a sync, which it may share with other writes.
    Group,
    /// Writes do not wait. A sync follows after this many milliseconds.
    Interval(u32),
    /// Writes never wait for a sync.
    Never,
}

impl SyncKind {
    pub(super) const fn policy(self) -> SyncPolicy {
        match self {
            Self::Always => SyncPolicy::Always,
            Self::Group => SyncPolicy::Group,
            Self::Interval(ms) => SyncPolicy::Interval(Duration::from_millis(ms as u64)),
            Self::Never => SyncPolicy::Never,
        }
    }
}

/// The engine's size options. They are small so that a little data exercises every component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct EngineSizes {
    /// The size at which a memtable is rotated.
    pub memtable_bytes: u64,
    /// The number of rotated memtables at which writes stall.
    pub memtables_waiting_max: u32,
    /// The number of level 0 runs that triggers a compaction.
    pub fresh_runs_min: u32,
    /// The number of level 0 runs at which writes stall.
    pub fresh_runs_max: u32,
    /// The size of level 1 that triggers a compaction.
    pub level_base_bytes: u64,
    /// The size ratio between adjacent levels.
    pub level_ratio: u32,
    /// The size at which compaction starts a new table.
    pub table_bytes: u64,
    /// The size of a table block.
    pub block_bytes: u32,
    /// The size of the block cache.
    pub cache_bytes: u64,
    /// The size at which the manifest is rewritten.
    pub manifest_bytes: u64,
    /// Values of at least this size are stored in value files.
    pub value_separation: Option<u32>,
    /// The size of a log segment.
    pub log_segment_bytes: u64,
    /// How long a failed job waits until it is tried again, in milliseconds.
    pub retry_ms: u64,
}

/// How the disk behaves when nothing is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DiskShape {
    /// The granularity of torn writes in bytes. It must be a power of two.
    pub unit: u32,
    /// Whether a torn write can damage only the bytes in its own range.
    pub power_safe_overwrite: bool,
    /// Whether objects can be recycled.
    pub recycle: bool,
}

impl StorageConfig {
    /// Generates the standard run for a seed, with random sizes and faults. Each run enables only
    /// some fault kinds, because faults mask each other when all are enabled.
    #[must_use]
    pub fn standard(seed: u64) -> Self {
        let prng = &mut Prng::new(seed ^ 0x5354_4f52_4147_4501);
        let operations = 2_000;
        let keys = 1 << (2 + draw(prng, 6));
        let config = Self {
            seed,
            operations,
            omitted: Vec::new(),
            keys,
            value_bytes_max: pick(prng, [16, 60, 200, 1_000]),
            batch_max: pick(prng, [1, 2, 6]),
            pause_max_us: pick(prng, [100, 10_000, 100_000]),
            weights: OperationWeights::draw(prng),
            engine: EngineSizes::draw(prng),
            disk: DiskShape {
                unit: pick(prng, [512, 512, 4_096]),
                power_safe_overwrite: draw(prng, 3) > 0,
                recycle: draw(prng, 2) > 0,
            },
            kinds: WriteKinds::default(),
            sync: SyncKind::Group,
            faults: Vec::new(),
            misremember: None,
        };
        let mut faults = fault::draw_all(prng, operations);
        if seed.is_multiple_of(16) {
            fault::rot_log_then_die(&mut faults, &mut Prng::new(seed), operations);
        }
        let more = &mut Prng::new(seed ^ 0x4d4f_5245);
        let kinds = WriteKinds {
            ranges: draw(more, 2) > 0,
            operands: draw(more, 2) > 0,
            ending: draw(more, 2) > 0,
        };
        let interval_ms = 1 + draw(more, 500);
        let sync = pick(
            more,
            [
                SyncKind::Group,
                SyncKind::Group,
                SyncKind::Always,
                SyncKind::Interval(interval_ms),
                SyncKind::Never,
            ],
        );
        let weights = OperationWeights {
            compare: OperationWeights::rare(more, 60),
            transact: OperationWeights::rare(more, 60),
            copy: OperationWeights::rare(more, 3),
            ..config.weights
        };
        let value_separation = pick(more, [None, None, Some(1), Some(40), Some(200)]);
        if value_separation.is_some() {
            fault::target_value_files(&mut faults);
        }
        Self {
            faults,
            kinds,
            sync,
            weights,
            engine: EngineSizes {
                value_separation,
                ..config.engine
            },
            ..config
        }
    }

    pub(super) fn disk_options(&self) -> DiskOptions {
        DiskOptions {
            unit: self.disk.unit,
            psow: self.disk.power_safe_overwrite,
            recycle: self.disk.recycle,
            ..DiskOptions::default()
        }
    }

    pub(super) fn lsm_options(&self, log: Log) -> Options {
        let sizes = &self.engine;
        let appending = KeyspaceOptions {
            merge_operator: Some(Arc::new(Append)),
            ..KeyspaceOptions::default()
        };
        Options {
            log,
            memtable_bytes: sizes.memtable_bytes,
            memtables_waiting_max: sizes.memtables_waiting_max.max(1),
            fresh_runs_min: sizes.fresh_runs_min.max(1),
            fresh_runs_max: sizes.fresh_runs_max.max(sizes.fresh_runs_min.max(1) + 1),
            level_base_bytes: sizes.level_base_bytes.max(1),
            level_ratio: sizes.level_ratio.max(2),
            table_bytes: sizes.table_bytes,
            cache_bytes: sizes.cache_bytes,
            table: TableOptions {
                block_bytes: sizes.block_bytes,
                ..TableOptions::default()
            },
            manifest_bytes: sizes.manifest_bytes,
            value_separation: sizes.value_separation,
            log_segment_bytes: sizes.log_segment_bytes,
            batch_bytes_max: self.batch_bytes_max(),
            retry: Duration::from_millis(sizes.retry_ms),
            owner: Some(Owner(1)),
            sync: self.sync.policy(),
            keyspaces: [(DEFAULT_KEYSPACE.into(), appending)].into(),
            ..Options::default()
        }
    }

    /// The longest batch that the workload writes, with room to spare.
    pub(super) fn batch_bytes_max(&self) -> u32 {
        2 * (self.batch_max + 1) * (self.value_bytes_max + 64) + 64
    }

    /// Whether operation `number` is executed.
    pub(super) fn includes(&self, number: u32) -> bool {
        let mut omitted = self.omitted.iter();
        !omitted.any(|(from, to)| (*from..*to).contains(&number))
    }
}

impl OperationWeights {
    fn draw(prng: &mut Prng) -> Self {
        let rare = Self::rare;
        Self {
            write: 200 + draw(prng, 600),
            get: draw(prng, 400),
            scan: draw(prng, 40),
            snapshot: rare(prng, 30),
            iterate: rare(prng, 60),
            rotate: rare(prng, 40),
            flush: rare(prng, 6),
            job: draw(prng, 500),
            settle: rare(prng, 3),
            reopen: rare(prng, 6),
            ..Self::NONE
        }
    }

    /// Returns 0 half of the time, and otherwise a random number up to `max`.
    fn rare(prng: &mut Prng, max: u32) -> u32 {
        match draw(prng, 2) {
            0 => 0,
            _ => draw(prng, max + 1),
        }
    }

    /// All weights are 0.
    const NONE: Self = Self {
        write: 0,
        get: 0,
        scan: 0,
        snapshot: 0,
        iterate: 0,
        rotate: 0,
        flush: 0,
        job: 0,
        settle: 0,
        reopen: 0,
        compare: 0,
        transact: 0,
        copy: 0,
    };

    pub(super) const fn list(&self) -> [u32; 13] {
        [
            self.write,
            self.get,
            self.scan,
            self.snapshot,
            self.iterate,
            self.rotate,
            self.flush,
            self.job,
            self.settle,
            self.reopen,
            self.compare,
            self.transact,
            self.copy,
        ]
    }
}

impl EngineSizes {
    fn draw(prng: &mut Prng) -> Self {
        let bits = |prng: &mut Prng, low: u32, span: u32| 1_u64 << (low + draw(prng, span));
        let fresh_runs_min = 1 + draw(prng, 4);
        Self {
            memtable_bytes: bits(prng, 9, 7),
            memtables_waiting_max: 1 + draw(prng, 4),
            fresh_runs_min,
            fresh_runs_max: fresh_runs_min + 1 + draw(prng, 6),
            level_base_bytes: bits(prng, 11, 6),
            level_ratio: 2 + draw(prng, 4),
            table_bytes: bits(prng, 9, 6),
            block_bytes: pick(prng, [128, 512, 4_096]),
            cache_bytes: pick(prng, [0, 4 << 10, 1 << 20]),
            manifest_bytes: bits(prng, 9, 6),
            value_separation: None,
            log_segment_bytes: bits(prng, 12, 5),
            retry_ms: pick(prng, [1, 50, 250]),
        }
    }
}

impl Default for StorageConfig {
    /// A thousand operations with seed 0 and no faults.
    fn default() -> Self {
        Self {
            seed: 0,
            operations: 1_000,
            omitted: Vec::new(),
            keys: 64,
            value_bytes_max: 60,
            batch_max: 4,
            pause_max_us: 1_000,
            weights: OperationWeights::default(),
            kinds: WriteKinds::default(),
            sync: SyncKind::Group,
            engine: EngineSizes::default(),
            disk: DiskShape::default(),
            faults: Vec::new(),
            misremember: None,
        }
    }
}

impl Default for WriteKinds {
    /// Enables all kinds.
    fn default() -> Self {
        Self {
            ranges: true,
            operands: true,
            ending: true,
        }
    }
}

impl Default for OperationWeights {
    /// A little of everything.
    fn default() -> Self {
        Self {
            write: 400,
            get: 200,
            scan: 20,
            snapshot: 15,
            iterate: 30,
            rotate: 10,
            flush: 2,
            job: 250,
            settle: 1,
            reopen: 2,
            compare: 10,
            transact: 10,
            copy: 1,
        }
    }
}

impl Default for EngineSizes {
    /// A memtable of 2 KiB, with the other sizes scaled to match.
    fn default() -> Self {
        Self {
            memtable_bytes: 2 << 10,
            memtables_waiting_max: 2,
            fresh_runs_min: 2,
            fresh_runs_max: 4,
            level_base_bytes: 4 << 10,
            level_ratio: 2,
            table_bytes: 1 << 10,
            block_bytes: 512,
            cache_bytes: 1 << 20,
            manifest_bytes: 4 << 10,
            value_separation: None,
            log_segment_bytes: 16 << 10,
            retry_ms: 50,
        }
    }
}

impl Default for DiskShape {
    /// Units of 512 bytes, power-safe overwrite, recycling.
    fn default() -> Self {
        Self {
            unit: 512,
            power_safe_overwrite: true,
            recycle: true,
        }
    }
}

pub(super) fn draw(prng: &mut Prng, bound: u32) -> u32 {
    u32::try_from(prng.below(u64::from(bound))).unwrap_or(0)
}

pub(super) fn pick<T: Copy, const N: usize>(prng: &mut Prng, items: [T; N]) -> T {
    items[usize::try_from(prng.below(N as u64)).unwrap_or(0)]
}
