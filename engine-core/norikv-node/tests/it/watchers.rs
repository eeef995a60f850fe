//! What a write costs when many clients watch.

use std::time::Duration;

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_protocol::{Answer, Call, Watch, WatchPage};
use norikv_types::{GroupId, LogIndex, NodeId};

use crate::cluster::{Cluster, HELLO};

/// Begins `count` watches of a prefix at a node, from the beginning of the log on.
fn watch(cluster: &mut Cluster, at: NodeId, prefix: &str, count: u32) -> Vec<RequestId> {
    let call = Call::Watch(Watch::new(
        Bytes::copy_from_slice(prefix.as_bytes()),
        (0..8).map(|group| (GroupId(group), LogIndex(1))).collect(),
        100,
    ));
    let watches = (0..count).map(|_| cluster.begin(at, call.clone(), Duration::from_secs(10)));
    watches.collect()
}

fn page(cluster: &mut Cluster, request: RequestId) -> WatchPage {
    match cluster.finish(request) {
        Ok(Answer::Watched(page)) => page,
        other => panic!("{other:?}"),
    }
}

#[test]
fn write_wakes_only_matching_watches() {
    for at in 1..=3 {
        let mut cluster = Cluster::new(3, 1);
        cluster.until_ready();
        let at = NodeId(at);
        let others = watch(&mut cluster, at, "nobody writes here", 2_000);
        let concerned = watch(&mut cluster, at, "hel", 3);
        cluster.run_for(Duration::from_millis(100));
        let before = cluster.servers[&at].lookups;
        for n in 0..20 {
            cluster.put(at, "world", &format!("{n}"));
        }
        assert_eq!(cluster.servers[&at].lookups, before, "nobody had to look");
        cluster.put(at, "hello", "1");
        // A follower learns with the next heartbeat that the write is committed.
        cluster.run_for(Duration::from_millis(200));
        assert_eq!(cluster.servers[&at].lookups, before + 3);
        for request in concerned {
            let page = page(&mut cluster, request);
            let [event] = &page.events[..] else {
                panic!("{page:?}");
            };
            assert_eq!(event.key, "hello");
        }
        // The cursors of watches without events go on to the applied positions.
        let groups = cluster.status(at).groups;
        let applied = groups
            .iter()
            .map(|own| (own.group, own.replica.as_ref().unwrap().applied_index));
        let applied: Vec<_> = applied.collect();
        assert!(applied[HELLO.0 as usize].1 > LogIndex(1));
        for request in others {
            let page = page(&mut cluster, request);
            assert_eq!((page.events, &page.cursor), (vec![], &applied));
        }
    }
}
