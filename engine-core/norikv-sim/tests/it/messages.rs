//! How the messages between nodes grow with the cluster. `--nocapture` prints the counts.

use norikv_sim::MessageCounts;

#[test]
fn only_scans_and_idle_traffic_grow_with_the_cluster() {
    for nodes in [3, 9, 27] {
        let counts = MessageCounts::of(nodes);
        println!("{nodes} nodes: {counts:.1?}");
        let peers = f64::from(nodes - 1);
        // To the leader, to two followers, and back. Groups that are awake add their heartbeats.
        assert!(counts.put < 9.0 && counts.get < 8.0);
        assert!(counts.scan < 10.0 * peers);
        assert!(counts.idle < 10.0 * peers);
        // One pull and one response per second and peer, however many watches there are.
        assert!(counts.idle_with_watches < counts.idle + 2.5 * peers);
    }
}
