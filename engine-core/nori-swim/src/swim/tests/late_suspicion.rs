//! A member that has missed a verdict, and suspects the faulty member on its own.

use super::*;

fn suspicion_by(accuser: u64) -> Record {
    Record {
        accuser: NodeId(accuser),
        ..record_of(3, MemberState::Suspect, 0)
    }
}

#[test]
fn only_the_accuser_gets_the_verdict_that_it_has_missed() {
    let mut rig = Rig::new(6);
    assert_eq!(rig.receive(2, 0, Message::Gossip, &[suspicion_by(2)]), []);

    let verdict = record_of(3, MemberState::Faulty, 0);
    rig.receive(4, 0, Message::Gossip, core::slice::from_ref(&verdict));
    assert_eq!(rig.receive(2, 0, Message::Gossip, &[suspicion_by(5)]), []);

    let sent = rig.receive(2, 0, Message::Gossip, &[suspicion_by(2)]);
    let [(2, Message::Table { answer: true, .. }, records)] = &sent[..] else {
        panic!("{sent:?}");
    };
    assert_eq!(records, &[verdict]);
}

#[test]
fn verdicts_of_other_members_shorten_a_suspicion() {
    let mut rig = Rig::new(6);
    rig.receive(2, 0, Message::Gossip, &[suspicion_by(1)]);
    let unconfirmed = rig.swim.suspicions.next_deadline();
    let answer = Message::Table {
        first: NodeId(0),
        last: NodeId(u64::MAX),
        answer: true,
    };
    rig.receive(2, 0, answer, &[record_of(3, MemberState::Faulty, 0)]);
    assert_eq!(rig.state(3), MemberState::Suspect);
    assert!(rig.swim.suspicions.next_deadline() < unconfirmed);
}
