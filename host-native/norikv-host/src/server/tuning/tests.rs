use norikv_types::NodeId;

use super::*;

fn tuned(file: &str) -> (NodeConfig, StorageOptions) {
    let mut node = NodeConfig::new(NodeId(1), vec![NodeId(1)], 7);
    let mut storage = StorageOptions::default();
    apply(&toml::from_str(file).unwrap(), &mut node, &mut storage);
    (node, storage)
}

#[test]
fn tuning_keys_are_applied() {
    let (node, storage) = tuned(
        "memtable_bytes = 1\nwal_segment_bytes = 2\nkeep_log_bytes = 3\nsnapshot_streams = 4\n\
         heartbeat_ms = 5\nquiesce_after_ms = 6\nelection_timeout_ms = [7, 8]\nlease_reads = false\n\
         replace_after_ms = 9\nsnapshot_bytes_per_second = 10",
    );
    assert_eq!((storage.memtable_bytes, storage.segment_bytes), (1, 2));
    assert_eq!((node.keep_log_bytes, node.snapshot.streams_max), (3, 4));
    assert_eq!(node.snapshot.bytes_per_second, 10);
    assert_eq!(node.replace_after, Duration::from_millis(9));
    let raft = node.raft;
    assert_eq!(raft.heartbeat_interval, Duration::from_millis(5));
    assert_eq!(raft.quiesce_after, Some(Duration::from_millis(6)));
    assert_eq!(raft.election_timeout_min, Duration::from_millis(7));
    assert_eq!(raft.election_timeout_max, Duration::from_millis(8));
    assert!(!raft.lease_reads);
}

#[test]
fn empty_tuning_keeps_the_defaults() {
    let (node, _) = tuned("");
    assert!(node.raft.lease_reads);
    assert_eq!(node.raft.quiesce_after, Some(Duration::from_secs(1)));
    assert_eq!(tuned("quiesce_after_ms = 0").0.raft.quiesce_after, None);
}
