//! Each rule about replicas that come and go detects its violation.

mod kinds;
mod operations;

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use nori_raft::{
    Body, Change, Configuration, Entry, HardState, MembershipChange, Message, Payload, Persist,
    Restored, Role, SnapshotMeta, WriteId,
};
use norikv_types::{GroupId, LogIndex, NodeId, Term, Version};

use super::Invariants;
use crate::cluster::Violation;
use crate::cluster::host::RecoveredGroup;

const GROUP: GroupId = GroupId(0);

fn ids(ids: &[u64]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

fn at(index: u64) -> Version {
    Version {
        term: Term(1),
        index: LogIndex(index),
    }
}

fn found(exists: bool, founders: &[u64]) -> RecoveredGroup {
    RecoveredGroup {
        group: GROUP,
        log: None,
        exists,
        founders: ids(founders),
        restored: Restored::fresh(),
    }
}

/// Nodes 1 to 3 found the group; 4 and 5 hold nothing of it.
fn begun() -> Invariants {
    let mut invariants = Invariants::default();
    for node in 1..=5 {
        let founds = node <= 3;
        let found = if founds {
            found(true, &[1, 2, 3])
        } else {
            found(false, &[])
        };
        assert_eq!(invariants.restarted(NodeId(node), &found), Ok(()));
    }
    invariants
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry {
        term: Term(1),
        index: LogIndex(index),
        payload,
    }
}

fn voters(index: u64, voters: &[u64]) -> Entry {
    let configuration = Configuration::new(ids(voters)).expect("voters");
    entry(index, Payload::Configuration(configuration.into()))
}

fn term_1() -> HardState {
    HardState {
        term: Term(1),
        voted_for: Some(NodeId(1)),
        commit_index: LogIndex(0),
    }
}

/// Makes an entry durable on the node.
fn persist_entry(invariants: &mut Invariants, node: u64, entry: Entry) -> Result<(), Violation> {
    let write = WriteId {
        number: entry.index.0,
        term: entry.term,
    };
    let persist = Persist {
        write,
        hard_state: Some(term_1()),
        reset: None,
        entries: vec![entry].into(),
        rewrites: vec![].into(),
    };
    invariants.persist(NodeId(node), GROUP, &persist)?;
    invariants.durable(NodeId(node), GROUP, write);
    Ok(())
}

/// Erases a removed replica's log; this is durable only if `durable`.
fn erase_log(invariants: &mut Invariants, node: u64, durable: bool) -> Result<(), Violation> {
    let write = WriteId {
        number: 0,
        term: Term(0),
    };
    let persist = Persist {
        write,
        hard_state: Some(HardState::default()),
        reset: Some(SnapshotMeta::default()),
        entries: vec![].into(),
        rewrites: vec![].into(),
    };
    invariants.persist(NodeId(node), GROUP, &persist)?;
    if durable {
        invariants.durable(NodeId(node), GROUP, write);
    }
    Ok(())
}

fn sends_message(invariants: &mut Invariants, node: u64) -> Result<(), Violation> {
    let message = Message {
        term: Term(1),
        body: Body::VoteReply { granted: false },
    };
    invariants.said(NodeId(node), NodeId(1), GROUP, &message)
}

/// Node 4 has replaced node 3, and the log of node 3 does not show it yet.
fn moved() -> Invariants {
    let mut invariants = begun();
    for node in [1, 2, 3] {
        persist_entry(&mut invariants, node, entry(1, Payload::Noop)).expect("it follows");
    }
    for node in [1, 2] {
        persist_entry(&mut invariants, node, voters(2, &[1, 2, 3, 4])).expect("it follows");
        persist_entry(&mut invariants, node, voters(3, &[1, 2, 4])).expect("it follows");
    }
    let entries = [
        entry(1, Payload::Noop),
        voters(2, &[1, 2, 3, 4]),
        voters(3, &[1, 2, 4]),
    ];
    assert_eq!(invariants.apply(NodeId(1), GROUP, &entries), Ok(()));
    invariants
}

#[test]
fn replica_is_removed_only_if_a_committed_configuration_excludes_it() {
    let removed = |node| Violation::RemovedMember {
        node: NodeId(node),
        group: GROUP,
    };
    assert_eq!(begun().removed(NodeId(3), GROUP), Err(removed(3)));
    let mut invariants = moved();
    assert_eq!(invariants.removed(NodeId(2), GROUP), Err(removed(2)));
    assert_eq!(invariants.removed(NodeId(3), GROUP), Ok(()));
    assert_eq!(invariants.removed(NodeId(3), GROUP), Err(removed(3)));
}

/// The invitation arrived when the node was no member any more.
#[test]
fn replica_created_after_its_removal_may_be_removed_unless_added_again() {
    let mut invariants = moved();
    invariants.begun(NodeId(5), GROUP).expect("there is none");
    assert_eq!(invariants.removed(NodeId(5), GROUP), Ok(()));
    // Configurations from before a replica began do not remove a node that was added later.
    let mut invariants = moved();
    invariants.begun(NodeId(5), GROUP).expect("there is none");
    persist_entry(&mut invariants, 1, voters(4, &[1, 2, 4, 5])).expect("it leads");
    let added = [voters(4, &[1, 2, 4, 5])];
    assert_eq!(invariants.apply(NodeId(1), GROUP, &added), Ok(()));
    let removed = Violation::RemovedMember {
        node: NodeId(5),
        group: GROUP,
    };
    assert_eq!(invariants.removed(NodeId(5), GROUP), Err(removed));
}

/// A learner's copy does not count while its group has too few voters.
#[test]
fn voter_counts_as_demoted_once_any_log_lists_it_as_learner() {
    let mut invariants = moved();
    assert_eq!(invariants.demoted(3), BTreeSet::new());
    let change = MembershipChange::Auto(vec![Change::AddLearner(NodeId(4))]);
    let before = Configuration::new(ids(&[1, 2, 4])).expect("voters");
    let after = before.change(&change).expect("a voter may learn");
    let demotes = entry(4, Payload::Configuration(after.into()));
    persist_entry(&mut invariants, 2, demotes).expect("it leads");
    assert_eq!(invariants.demoted(3), BTreeSet::from([NodeId(4)]));
    assert_eq!(
        invariants.demoted(2),
        BTreeSet::new(),
        "two voters are enough"
    );
    invariants.lost(NodeId(2));
    assert_eq!(invariants.demoted(3), BTreeSet::new(), "no log has it");
}

#[test]
fn only_a_removed_replica_forgets_its_term_and_its_vote() {
    let forgot = |invariants: &mut Invariants| {
        let forgot = erase_log(invariants, 3, true);
        matches!(forgot, Err(Violation::HardStateWentBack { .. }))
    };
    assert!(forgot(&mut moved()), "it is there");
    let mut invariants = moved();
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    assert_eq!(erase_log(&mut invariants, 3, true), Ok(()));
}

#[test]
fn replica_is_created_only_after_the_previous_one_is_erased() {
    let over = Err(Violation::BegunOverPast {
        node: NodeId(3),
        group: GROUP,
    });
    let mut invariants = moved();
    assert_eq!(invariants.begun(NodeId(3), GROUP), over, "it is there");
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    invariants.cleared(NodeId(3), GROUP);
    assert_eq!(invariants.begun(NodeId(3), GROUP), over, "its log is left");
    erase_log(&mut invariants, 3, false).expect("it is removed");
    assert_eq!(invariants.begun(NodeId(3), GROUP), over, "not durably gone");
    let mut invariants = moved();
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    invariants.cleared(NodeId(3), GROUP);
    erase_log(&mut invariants, 3, true).expect("it is removed");
    assert_eq!(invariants.begun(NodeId(3), GROUP), Ok(()));
    assert_eq!(
        persist_entry(&mut invariants, 3, entry(1, Payload::Noop)),
        Ok(())
    );
}

#[test]
fn node_without_replica_must_not_send_messages() {
    let without = |node| {
        Err(Violation::SaidTooEarly {
            node: NodeId(node),
            group: GROUP,
            what: "a message from a nonexistent replica",
        })
    };
    let mut invariants = moved();
    assert_eq!(sends_message(&mut invariants, 5), without(5));
    assert_eq!(sends_message(&mut invariants, 3), Ok(()));
    invariants.lost(NodeId(3));
    assert_eq!(sends_message(&mut invariants, 3), without(3));
    // Messages from before the removal may still be sent until the log is erased.
    let mut invariants = moved();
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    assert_eq!(sends_message(&mut invariants, 3), Ok(()));
    erase_log(&mut invariants, 3, true).expect("it is removed");
    let restarted = invariants.restarted(NodeId(3), &found(false, &[]));
    assert_eq!(restarted, Ok(()));
    assert_eq!(sends_message(&mut invariants, 3), without(3));
}

#[test]
fn durable_entries_may_be_lost_only_by_disk_loss_or_replica_removal() {
    let gone = found(false, &[]);
    let lost = moved().restarted(NodeId(3), &gone);
    assert!(matches!(lost, Err(Violation::DurableLost { .. })));
    let mut invariants = moved();
    invariants.lost(NodeId(3));
    assert_eq!(invariants.restarted(NodeId(3), &gone), Ok(()));
    // The new disks may start an empty replica only if it does not vote.
    for is_in_doubt in [false, true] {
        let (mut invariants, mut empty) = (moved(), found(true, &[]));
        empty.restored.amnesia = is_in_doubt;
        invariants.lost(NodeId(3));
        assert_eq!(invariants.restarted(NodeId(3), &empty).is_ok(), is_in_doubt);
    }
    // Until the removal has reached the log, durable entries must not disappear.
    let mut invariants = moved();
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    let lost = invariants.restarted(NodeId(3), &gone);
    assert!(matches!(lost, Err(Violation::DurableLost { .. })));
    let mut invariants = moved();
    invariants.removed(NodeId(3), GROUP).expect("it is removed");
    erase_log(&mut invariants, 3, false).expect("it is removed");
    assert_eq!(invariants.restarted(NodeId(3), &gone), Ok(()));
}

#[test]
fn acknowledged_write_must_be_durable_on_a_majority_of_the_newest_configuration() {
    let early = Err(Violation::AcknowledgedTooEarly {
        group: GROUP,
        version: at(4),
    });
    let mut invariants = moved();
    let write = || entry(4, Payload::Noop);
    persist_entry(&mut invariants, 2, write()).expect("it follows");
    assert_eq!(invariants.acknowledged(GROUP, at(4)), early);
    // Nodes 2 and 3 are a majority only of the old configuration, which is still in node 3's log.
    for index in 2..=3 {
        persist_entry(&mut invariants, 3, entry(index, Payload::Noop)).ok();
    }
    persist_entry(&mut invariants, 3, write()).ok();
    assert_eq!(invariants.acknowledged(GROUP, at(4)), early);
    persist_entry(&mut invariants, 1, write()).expect("it follows");
    assert_eq!(invariants.acknowledged(GROUP, at(4)), Ok(()));
    // Copies on a lost disk still count, until a new replica begins there.
    invariants.lost(NodeId(2));
    assert_eq!(invariants.acknowledged(GROUP, at(4)), Ok(()));
    invariants.begun(NodeId(2), GROUP).expect("nothing is left");
    assert_eq!(invariants.acknowledged(GROUP, at(4)), early);
}

#[test]
fn removed_node_does_not_count_as_leader() {
    let mut invariants = begun();
    let up = || ids(&[1, 2, 3, 4, 5]).into_iter();
    for node in [1, 2] {
        let message = Message {
            term: Term(1),
            body: Body::VoteReply { granted: true },
        };
        let said =
            |invariants: &mut Invariants| invariants.said(NodeId(node), NodeId(3), GROUP, &message);
        let hard_state = HardState {
            voted_for: Some(NodeId(3)),
            ..term_1()
        };
        let write = WriteId {
            number: 1,
            term: Term(1),
        };
        let persist = Persist {
            write,
            hard_state: Some(hard_state),
            reset: None,
            entries: vec![].into(),
            rewrites: vec![].into(),
        };
        let invariants = &mut invariants;
        let persisted = invariants.persist(NodeId(node), GROUP, &persist);
        assert_eq!(persisted, Ok(()));
        invariants.durable(NodeId(node), GROUP, write);
        assert_eq!(said(invariants), Ok(()));
    }
    let persist = Persist {
        write: WriteId {
            number: 1,
            term: Term(1),
        },
        hard_state: Some(HardState {
            voted_for: Some(NodeId(3)),
            ..term_1()
        }),
        reset: None,
        entries: vec![entry(1, Payload::Noop)].into(),
        rewrites: vec![].into(),
    };
    let node = NodeId(3);
    assert_eq!(invariants.persist(node, GROUP, &persist), Ok(()));
    invariants.durable(node, GROUP, persist.write);
    let leads = invariants.role_changed(node, GROUP, Role::Leader, Term(1));
    assert_eq!(leads, Ok(()));
    for other in [1, 2] {
        let copied = Persist {
            hard_state: None,
            write: WriteId {
                number: 2,
                term: Term(1),
            },
            ..persist.clone()
        };
        let copy = invariants.persist(NodeId(other), GROUP, &copied);
        assert_eq!(copy, Ok(()));
        invariants.durable(NodeId(other), GROUP, copied.write);
    }
    let committed = invariants.commit_advanced(node, GROUP, LogIndex(1));
    assert_eq!(committed, Ok(()));
    assert!(invariants.is_led(GROUP, up()));
    let entries = [entry(1, Payload::Noop), voters(2, &[1, 2])];
    let applied = invariants.apply(NodeId(1), GROUP, &entries);
    assert_eq!(applied, Ok(()));
    assert!(!invariants.is_led(GROUP, up()));
}
