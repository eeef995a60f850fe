//! Types that hosts may match without `..` and `_`: a new field or variant would break them.

use std::time::Duration;

use bytes::Bytes;
use nori_swim::{Config, Incarnation, Input, Swim};
use norikv_types::{Mono, NodeId};

#[test]
fn config_and_input_stay_exhaustive() {
    let config = Config {
        id: NodeId(1),
        incarnation: Incarnation(0),
        cluster: 7,
        metadata: Bytes::new(),
        probe_interval: Duration::from_secs(1),
        probe_timeout: Duration::from_millis(500),
        indirect_probes: 3,
        gossip_interval: Duration::from_millis(200),
        gossip_fanout: 3,
        retransmit_multiplier: 3,
        suspicion_multiplier: 4,
        suspicion_max_factor: 6,
        suspicion_confirmations: 3,
        health_max: 8,
        sync_interval: Duration::from_secs(30),
        recover_interval: Duration::from_secs(5),
        join_interval: Duration::from_secs(1),
        packet_bytes_max: 1_100,
        seed: 1,
    };
    assert_eq!(config, Config::new(NodeId(1), 7, 1));
    let mut swim = Swim::new(config, Mono::ZERO).unwrap();
    let input = Input::Join { seeds: vec![] };
    let name = match &input {
        Input::Packet { .. } => "packet",
        Input::Join { .. } => "join",
        Input::Leave => "leave",
        Input::Timeout => "timeout",
    };
    assert_eq!(name, "join");
    swim.handle_input(Mono::ZERO, input).unwrap();
}
