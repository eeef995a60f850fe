//! A host that was written against a release keeps working.
#![expect(deprecated, reason = "the released interface is under test")]

use std::sync::Arc;
use std::time::Duration;

use nori_observe::Meter;
use nori_raft::{Persist, Role, WriteId};
use norikv_node::adapters::{LsmStorage, WalLog};
use norikv_node::driver::{
    ApplyWorker, LogTask, LogWorker, ReadWorker, Task, begin, restore, route,
};
use norikv_node::{
    Answer, Call, Consistency, Directory, Expect, Failure, Input, LogRecord, Node, NodeConfig,
    Output, PersistRef, ReplicatedLog, RequestId, Standing, Storage,
};
use norikv_placement::Placement;
use norikv_testkit::{DiskOptions, SimDisk, SimEntropy, VirtualClock};
use norikv_types::{GroupId, Mono, NodeId, Term, WallMs};

/// One node, whose workers run inline.
struct Host {
    node: Node,
    now: Mono,
    log: LogWorker,
    apply: ApplyWorker,
    read: ReadWorker,
}

impl Host {
    fn new() -> Self {
        let nodes = vec![NodeId(1)];
        let disk = || Arc::new(SimDisk::new(DiskOptions::default()));
        let entropy = || Arc::new(SimEntropy::new(1));
        let log = WalLog::open(disk(), entropy(), nori_wal::Options::default());
        let log: Arc<dyn ReplicatedLog> = Arc::new(log.unwrap());
        let (clock, options) = (Arc::new(VirtualClock::new(WallMs(0))), Default::default());
        let placement = Placement::new(&nodes, 1, 1).unwrap();
        let storage = LsmStorage::open(disk(), clock, entropy(), options, placement);
        let storage: Arc<dyn Storage> = Arc::new(storage.unwrap());
        let config = NodeConfig {
            replication: 1,
            ..NodeConfig::new(NodeId(1), nodes, 7).with_groups(1)
        };
        begin(&*log, &*storage, &config).unwrap();
        let restored = restore(&*log, &*storage, Node::groups_of(&config).unwrap()).unwrap();
        Self {
            node: Node::new(config, restored, &Meter::new(), Mono::ZERO).unwrap(),
            now: Mono::ZERO,
            log: LogWorker::new(Arc::clone(&log)),
            apply: ApplyWorker::new(Arc::clone(&storage)),
            read: ReadWorker::new(storage, log),
        }
    }

    /// Carries out one output, or lets time pass. Returns the result of a call.
    fn step(&mut self) -> Option<Result<Answer, Failure>> {
        let inputs = match self.node.poll_output().map(route) {
            Some(Task::Reply { result, .. }) => return Some(result),
            Some(Task::Log(task)) => self.log.run(&[task]),
            Some(Task::Apply(task)) => Vec::from_iter(self.apply.run(&task)),
            Some(Task::Read(task)) => vec![self.read.run(&task)],
            Some(Task::Settle(_)) => vec![Input::Settled],
            Some(_) => Vec::new(),
            None => {
                self.now = self.now.max(self.node.poll_timeout().unwrap());
                vec![Input::Timeout]
            }
        };
        for input in inputs {
            self.node.handle_input(self.now, input);
        }
        None
    }

    fn call(&mut self, call: Call) -> Result<Answer, Failure> {
        let (request, deadline) = (RequestId(1), self.now + Duration::from_secs(5));
        let input = Input::Call {
            request,
            call,
            deadline,
        };
        self.node.handle_input(self.now, input);
        (0..10_000).find_map(|_| self.step()).expect("an answer")
    }
}

#[test]
fn released_node_and_workers_store_and_read_a_value() {
    let mut host = Host::new();
    assert_eq!(host.node.config().directory.standing, Standing::Undecided);
    assert!((0..10_000).any(|_| host.step().is_none() && host.node.ready()));
    assert_eq!(host.node.config().directory.standing, Standing::Founder);

    let put = Call::Put {
        key: "key".into(),
        value: "value".into(),
        expect: Expect::Absent,
        idempotency: None,
        ttl_ms: None,
    };
    let Ok(Answer::Written { version }) = host.call(put.clone()) else {
        panic!("the key is absent");
    };
    assert_eq!(host.call(put).unwrap_err().actual, Some(version));
    let get = Call::Get {
        key: "key".into(),
        consistency: Consistency::Linearizable,
    };
    let value = Answer::Value {
        value: "value".into(),
        version,
        expires_at: None,
    };
    assert_eq!(host.call(get), Ok(value));
    let replica = host.node.status().groups.remove(0).replica.unwrap();
    assert_eq!(replica.role, Role::Leader);
}

#[test]
fn released_node_keeps_its_cluster_at_the_released_version() {
    let mut host = Host::new();
    assert!((0..10_000).any(|_| host.step().is_none() && host.node.map().is_some()));
    assert_eq!(host.node.map().unwrap().version, 2);
}

#[test]
fn former_names_work_in_literals_and_patterns() {
    let (number, term) = (1, Term(1));
    let persist = Persist {
        write: WriteId { number, term },
        hard_state: None,
        reset: None,
        rewrites: Vec::new().into(),
        entries: Vec::new().into(),
    };
    let group = GroupId(3);
    let Task::Log(LogTask { group, persist }) = route(Output::Persist { group, persist }) else {
        panic!("a persist is for the log worker");
    };
    let record: PersistRef<'_> = LogRecord {
        group,
        hard_state: None,
        reset: None,
        rewrites: &persist.rewrites,
        entries: &persist.entries,
    };
    assert_eq!(record.group, GroupId(3));
    assert!(matches!(Directory::default().standing, Standing::Undecided));
}
