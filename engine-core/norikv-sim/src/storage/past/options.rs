//! Draws the options of one opening. A store must read whatever it wrote under any of them.

use nori_env::Owner;
use nori_lsm::{
    Compaction, Compression, FilterKind, Log, Options, PrefixExtractor, SyncPolicy, TableOptions,
};
use norikv_types::Prng;

use crate::storage::config::{self, pick};

/// The result omits FIFO compaction and the sync policies that do not wait, which may lose writes.
pub(super) fn draw(prng: &mut Prng) -> Options {
    let fresh_runs_min = 1 + config::draw(prng, 4);
    let compactions = [
        Compaction::Adaptive,
        Compaction::Adaptive,
        Compaction::Leveled,
        Compaction::Tiered { last: false },
        Compaction::Tiered { last: true },
    ];
    Options {
        log: match config::draw(prng, 3) {
            0 => Log::External,
            _ => Log::Inside,
        },
        memtable_bytes: power_of_two(prng, 11, 16),
        memtables_waiting_max: 1 + config::draw(prng, 3),
        fresh_runs_min,
        fresh_runs_max: fresh_runs_min + 1 + config::draw(prng, 6),
        level_base_bytes: power_of_two(prng, 11, 15),
        level_ratio: 2 + config::draw(prng, 4),
        table_bytes: power_of_two(prng, 10, 14),
        cache_bytes: pick(prng, [0, 16 << 10, 1 << 20]),
        compaction: pick(prng, compactions),
        table: draw_table(prng),
        value_separation: pick(prng, [None, None, Some(1), Some(40)]),
        manifest_bytes: power_of_two(prng, 10, 15),
        sync: pick(prng, [SyncPolicy::Group, SyncPolicy::Always]),
        log_segment_bytes: power_of_two(prng, 13, 16),
        log_compress_min: pick(prng, [None, Some(32)]),
        // Each log segment has room for a batch of this size.
        batch_bytes_max: 64 << 10,
        owner: Some(Owner(1)),
        scrub_bytes_per_second: pick(prng, [0, 64 << 10]),
        ..Options::default()
    }
}

fn draw_table(prng: &mut Prng) -> TableOptions {
    let directory = PrefixExtractor::Separator {
        byte: b'/',
        skip: 0,
    };
    TableOptions {
        block_bytes: pick(prng, [128, 512, 4_096]),
        index_block_bytes: pick(prng, [64, 4_096]),
        restart_interval: pick(prng, [1, 4, 16]),
        // Weak filters have the false positives that large tables have.
        bits_per_key: pick(prng, [0, 2, 10]),
        filter: pick(prng, [FilterKind::Bloom, FilterKind::Fuse]),
        partition_filters: pick(prng, [false, true]),
        prefix_extractor: pick(
            prng,
            [None, Some(PrefixExtractor::Fixed(3)), Some(directory)],
        ),
        hash_index: pick(prng, [false, true]),
        compression: pick(prng, [Compression::None, Compression::Lz4]),
    }
}

fn power_of_two(prng: &mut Prng, lowest: u32, highest: u32) -> u64 {
    1 << (lowest + config::draw(prng, highest - lowest + 1))
}
