//! The list of thresholds.

/// Each threshold's name, and the lowest and highest value that a seed gives it. Search for the
/// name to find the constant, its production value and its meaning.
///
/// The engine must be correct, and make progress, with the lowest value. `node_sessions` and
/// `node_session_bytes` decide the outcome of a retried write; clients can also notice
/// `node_history_bytes` and `node_stream_buffer_bytes`, which decide when a watch is compacted.
pub(super) const RANGES: [(&str, u32, u32); 85] = [
    // nori-lsm
    ("lsm_neighbour_steps", 1, 4),
    ("lsm_reclaim_grace_ms", 100, 4_000),
    ("lsm_large_log_bytes", 16_384, 262_144),
    ("lsm_sampled_key_bytes", 64, 1_024),
    ("lsm_stalled_step_bytes", 256, 16_384),
    ("lsm_small_tables", 2, 4),
    ("lsm_scrub_piece_bytes", 1_024, 16_384),
    ("lsm_deletes_per_step", 1, 2),
    ("lsm_value_readers", 1, 4),
    ("lsm_gap_bytes", 128, 2_048),
    ("lsm_heat_samples", 4, 64),
    ("lsm_heat_one_in", 1, 8),
    ("lsm_pinned_bytes", 64, 4_096),
    ("lsm_gap_entries", 2, 8),
    ("lsm_skip_steps", 1, 4),
    ("lsm_covered_steps", 1, 2),
    ("lsm_quick_flush_bytes", 512, 16_384),
    ("lsm_log_slack_bytes", 1_024, 32_768),
    ("lsm_copy_chunk_bytes", 512, 8_192),
    ("lsm_memtable_ranges", 2, 16),
    ("lsm_shared_value_bytes", 8, 256),
    // nori-sstable
    ("table_cache_shard_bytes", 2_048, 32_768),
    ("table_append_bytes", 256, 8_192),
    ("table_read_ahead_bytes", 128, 2_048),
    ("table_value_append_bytes", 256, 8_192),
    ("table_value_read_ahead_bytes", 128, 2_048),
    ("table_value_verify_bytes", 256, 4_096),
    // nori-wal
    ("wal_mark_distance_bytes", 256, 8_192),
    ("wal_first_read_bytes", 128, 2_048),
    ("wal_read_bytes", 2_048, 16_384),
    ("wal_early_sync_bytes", 1_024, 32_768),
    ("wal_merge_bytes", 4_096, 65_536),
    ("wal_merge_segments", 2, 3),
    // nori-raft
    ("raft_piece_bytes", 64, 4_096),
    ("raft_spare_buffers", 1, 2),
    ("raft_probe_bytes", 128, 2_048),
    // nori-raft-wal
    ("log_state_interval_bytes", 2_048, 32_768),
    ("log_span_bytes", 256, 8_192),
    ("log_run_entries", 2, 16),
    ("log_sparse_bytes", 256, 8_192),
    // norikv-node
    ("node_apply_batch_bytes", 64, 4_096),
    ("node_sessions", 8, 128),
    ("node_history_bytes", 2_048, 65_536),
    ("node_eviction_bytes", 128, 1_024),
    ("node_evicted_prefixes", 1, 4),
    ("node_evicted_prefix_bytes", 1, 8),
    ("node_evicted_generation_entries", 8, 256),
    ("node_unflushed_positions", 8, 32),
    ("node_index_step_keys", 2, 16),
    ("node_repair_piece_bytes", 1_024, 8_192),
    ("node_spool_chunks", 1, 4),
    ("node_session_bytes", 2_048, 16_384),
    ("node_index_steps_per_seek", 1, 2),
    ("node_timer_page_bytes", 16, 256),
    ("node_walk_bytes", 64, 2_048),
    ("node_unapplied_bytes", 2_048, 65_536),
    ("node_large_commit_record_bytes", 32, 512),
    ("node_promotion_lag", 8, 32),
    ("node_moves", 1, 2),
    ("node_absence_catch_up_ms", 500, 8_000),
    ("node_reclaim_round_ms", 500, 2_000),
    ("node_log_report_bytes", 1_024, 32_768),
    ("node_expiry_entry_keys", 1, 16),
    ("node_tight_scan_limit", 1, 8),
    ("node_scan_prefixes", 1, 4),
    ("node_forwarded_tokens", 64, 256),
    ("node_lock_queue_length", 1, 4),
    ("node_departed_waiters", 1, 4),
    ("node_small_write_bytes", 32, 256),
    ("node_small_response_bytes", 8, 256),
    ("node_response_bytes", 256, 4_194_304),
    ("node_stream_buffer_bytes", 1_024, 32_768),
    ("node_stream_filter_versions", 2, 4),
    ("node_stream_update_bytes", 1, 32),
    ("node_subscription_lifetime_ms", 3_000, 8_000),
    ("node_frame_bytes", 128, 4_096),
    ("node_read_step_records", 1, 16),
    ("node_shortcut_stride", 2, 3),
    ("node_deletion_record_run", 1, 2),
    ("node_tenant_permits", 1, 1),
    ("node_sweep_changes", 1, 16),
    ("node_surveyed_timers", 1, 4),
    ("node_outcome_bytes", 1, 4),
    ("node_tenant_pins", 8, 32),
    ("node_listed_key_bytes", 8, 256),
];

/// The index of `name` in [`RANGES`].
pub(super) const fn row(name: &str) -> Option<usize> {
    let mut row = 0;
    while row < RANGES.len() {
        // `==` on strings is not available in constants.
        if RANGES[row].0.eq_ignore_ascii_case(name) {
            return Some(row);
        }
        row += 1;
    }
    None
}
