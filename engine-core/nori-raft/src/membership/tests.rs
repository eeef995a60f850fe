use alloc::vec;

use norikv_types::{Mutant, Term};

use super::*;

fn of(last: u64) -> Configuration {
    Configuration::new((1..=last).map(NodeId)).unwrap()
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry {
        term: Term(1),
        index: LogIndex(index),
        payload,
    }
}

#[test]
fn newest_configuration_is_active_until_truncated() {
    let mut membership = Membership::new(of(1), None, LogIndex(0), &[]);
    assert_eq!(
        (membership.current(), membership.index()),
        (&of(1), LogIndex(0))
    );
    membership.push(LogIndex(3), of(2));
    membership.push(LogIndex(5), of(3));
    assert_eq!(membership.current(), &of(3));
    assert!(membership.is_uncommitted());
    assert!(!membership.truncate(LogIndex(6)));
    assert!(membership.truncate(LogIndex(5)));
    assert_eq!(membership.current(), &of(2));
    assert!(membership.commit(LogIndex(4)));
    assert!(!membership.is_uncommitted());
    assert_eq!(
        (membership.current(), membership.index()),
        (&of(2), LogIndex(3))
    );
    assert!(!membership.commit(LogIndex(9)));
}

#[test]
fn restart_restores_the_applied_configuration_and_later_ones_from_the_log() {
    let entries = vec![
        entry(1, Payload::Configuration(of(1).into())),
        entry(2, Payload::Configuration(of(2).into())),
        entry(3, Payload::Noop),
        entry(4, Payload::Configuration(of(4).into())),
    ];
    let mut membership = Membership::new(of(9), Some(of(2)), LogIndex(2), &entries);
    assert_eq!(membership.current(), &of(4));
    membership.truncate(LogIndex(3));
    assert_eq!(membership.current(), &of(2));
    let nothing = Membership::new(of(9), None, LogIndex(0), &[]);
    assert_eq!(nothing.current(), &of(9));
}

#[test]
fn snapshot_installs_its_configuration_and_keeps_later_ones_with_the_log() {
    let mut membership = Membership::new(of(1), None, LogIndex(0), &[]);
    membership.push(LogIndex(3), of(2));
    membership.push(LogIndex(8), of(3));
    membership.install(LogIndex(5), Some(of(4)), true);
    assert_eq!(membership.current(), &of(3));
    membership.truncate(LogIndex(8));
    assert_eq!(membership.current(), &of(4));
    membership.push(LogIndex(9), of(5));
    membership.install(LogIndex(20), Some(of(6)), false);
    assert_eq!(
        (membership.current(), membership.index()),
        (&of(6), LogIndex(20))
    );

    let _planted = Mutant::SnapshotForgetsMembers.plant();
    membership.install(LogIndex(30), Some(of(7)), false);
    assert_eq!(membership.current(), &of(6));
}

#[test]
fn mutant_keeps_the_old_configuration_until_commit() {
    let _planted = Mutant::ConfigurationAtCommit.plant();
    let mut membership = Membership::new(of(1), None, LogIndex(0), &[]);
    membership.push(LogIndex(3), of(2));
    assert_eq!(membership.current(), &of(1));
    membership.commit(LogIndex(3));
    assert_eq!(membership.current(), &of(2));
}
