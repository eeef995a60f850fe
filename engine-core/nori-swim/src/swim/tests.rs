//! One machine against scripted peers: one test a rule.

mod conflict;
mod late_suspicion;
mod probing;

use alloc::vec;
use alloc::vec::Vec;

use super::*;
use crate::packet::Record;

const CLUSTER: u64 = 7;

/// A state machine with id 1, and access to every packet that it sends.
struct Rig {
    swim: Swim,
    now: Mono,
}

/// A packet from the rig: its receiver, message and records.
type Sent = (u64, Message, Vec<Record>);

fn record_of(node: u64, state: MemberState, incarnation: u32) -> Record {
    let (node, incarnation) = (NodeId(node), Incarnation(incarnation));
    let accuser = NodeId(if state == MemberState::Suspect { 99 } else { 0 });
    Record {
        member: Member {
            node,
            state,
            incarnation,
            metadata: Bytes::new(),
        },
        accuser,
    }
}

impl Rig {
    /// Knows the nodes `2..=count`, all alive at incarnation 0.
    fn new(count: u64) -> Self {
        let swim = Swim::new(Config::new(NodeId(1), CLUSTER, 1), Mono::ZERO).unwrap();
        let mut rig = Self {
            swim,
            now: Mono::ZERO,
        };
        for node in 2..=count {
            rig.receive(
                2,
                0,
                Message::Gossip,
                &[record_of(node, MemberState::Alive, 0)],
            );
        }
        rig.swim.gossip = Gossip::default();
        rig.drain();
        rig
    }

    fn packet(from: u64, to: u64, incarnation: u32, message: Message, records: &[Record]) -> Bytes {
        let (from, to, incarnation) = (NodeId(from), NodeId(to), Incarnation(incarnation));
        let header = Header {
            cluster: CLUSTER,
            from,
            to,
            incarnation,
        };
        let mut builder = Builder::new(header, message, 1_100);
        for record in records {
            assert!(builder.push(&record.member, record.accuser));
        }
        builder.finish()
    }

    fn receive(
        &mut self,
        from: u64,
        incarnation: u32,
        message: Message,
        records: &[Record],
    ) -> Vec<Sent> {
        let bytes = Self::packet(from, 1, incarnation, message, records);
        self.receive_bytes(from, bytes)
    }

    fn receive_bytes(&mut self, from: u64, bytes: Bytes) -> Vec<Sent> {
        let input = Input::Packet {
            from: NodeId(from),
            bytes,
        };
        self.swim.handle_input(self.now, input).unwrap();
        self.drain().0
    }

    fn drain(&mut self) -> (Vec<Sent>, Vec<Event>) {
        let (mut sent, mut events) = (vec![], vec![]);
        while let Some(output) = self.swim.poll_output() {
            match output {
                Output::Send { to, packet } => {
                    let packet = packet::decode(&packet).unwrap();
                    sent.push((to.0, packet.message, packet.records));
                }
                Output::Event(event) => events.push(event),
            }
        }
        (sent, events)
    }

    /// Advances the clock to the deadline and reports the timeout.
    fn tick(&mut self) -> (Vec<Sent>, Vec<Event>) {
        self.now = self.swim.poll_timeout().unwrap();
        self.swim.handle_input(self.now, Input::Timeout).unwrap();
        self.drain()
    }

    /// Ticks until a packet that matches `wanted` is sent; returns all packets of that tick.
    fn until(&mut self, wanted: impl Fn(&Sent) -> bool) -> Vec<Sent> {
        for _ in 0..1_000 {
            let (sent, _) = self.tick();
            if sent.iter().any(&wanted) {
                return sent;
            }
        }
        panic!("1,000 deadlines passed without it");
    }

    /// The next protocol period's ping.
    fn until_ping(&mut self) -> (u64, u32) {
        let probe = self.swim.prober.current.as_ref();
        let last = probe.map(|probe| probe.sequence);
        let begun = |(to, message, _): &Sent| match message {
            Message::Ping { sequence } if Some(*sequence) != last => Some((*to, *sequence)),
            _ => None,
        };
        let sent = self.until(|sent| begun(sent).is_some());
        sent.iter().find_map(begun).unwrap()
    }

    fn state(&self, node: u64) -> MemberState {
        self.swim.member(NodeId(node)).unwrap().state
    }
}

/// SWIM §3.1: a ping is answered with an ack.
#[test]
fn ping_is_acked_with_its_sequence_number() {
    let mut rig = Rig::new(2);
    let sent = rig.receive(2, 0, Message::Ping { sequence: 77 }, &[]);
    assert_eq!(sent, [(2, Message::Ack { sequence: 77 }, vec![])]);
}

/// SWIM §3.1: one member a period, asked directly first, then through k others.
#[test]
fn silent_target_is_probed_indirectly_through_k_members() {
    let mut rig = Rig::new(6);
    let (target, sequence) = rig.until_ping();
    let pinged_at = rig.now;
    let sent = rig.until(|(_, message, _)| matches!(message, Message::PingReq { .. }));
    assert_eq!(rig.now.since(pinged_at), Duration::from_millis(500));
    let message = Message::PingReq {
        sequence,
        target: NodeId(target),
    };
    let asked = sent.iter().filter(|(_, asked, _)| *asked == message);
    let asked: Vec<u64> = asked.map(|(to, ..)| *to).collect();
    assert_eq!(asked.len(), 3);
    assert!(!asked.contains(&target) && !asked.contains(&1));
}

/// SWIM §4.2: silent at the period's end means suspect, not faulty.
#[test]
fn target_without_ack_is_suspected_at_period_end() {
    let mut rig = Rig::new(6);
    let (target, _) = rig.until_ping();
    assert_eq!(rig.state(target), MemberState::Alive);
    let pinged_at = rig.now;
    rig.until_ping();
    assert_eq!(rig.now.since(pinged_at), Duration::from_secs(1));
    assert_eq!(rig.state(target), MemberState::Suspect);
}

#[test]
fn direct_or_indirect_ack_keeps_the_target_alive() {
    for through_proxy in [false, true] {
        let mut rig = Rig::new(6);
        let (target, sequence) = rig.until_ping();
        let mut from = target;
        if through_proxy {
            let asks = |(_, message, _): &Sent| matches!(message, Message::PingReq { .. });
            let sent = rig.until(asks);
            from = sent.iter().find(|sent| asks(sent)).unwrap().0;
        }
        rig.receive(from, 0, Message::Ack { sequence }, &[]);
        rig.until_ping();
        assert_eq!(rig.state(target), MemberState::Alive);
    }
}

#[test]
fn ack_with_wrong_sequence_or_sender_is_ignored() {
    let mut rig = Rig::new(6);
    let (target, sequence) = rig.until_ping();
    let other = if target == 2 { 3 } else { 2 };
    rig.receive(
        target,
        0,
        Message::Ack {
            sequence: sequence.wrapping_sub(1),
        },
        &[],
    );
    rig.receive(other, 0, Message::Ack { sequence }, &[]);
    rig.until_ping();
    assert_eq!(rig.state(target), MemberState::Suspect);
}

/// Node 2 asks this node to probe node 3, with sequence 5. Also returns the sequence of the ping
/// that this node sends.
fn asked_as_a_proxy() -> (Rig, u32) {
    let mut rig = Rig::new(3);
    let ask = Message::PingReq {
        sequence: 5,
        target: NodeId(3),
    };
    let sent = rig.receive(2, 0, ask, &[]);
    let [(3, Message::Ping { sequence }, _)] = sent[..] else {
        panic!("one ping to the target: {sent:?}");
    };
    (rig, sequence)
}

/// SWIM §3.1: the proxy pings, and passes the ack on under the asker's sequence.
#[test]
fn proxy_forwards_the_ack() {
    let (mut rig, sequence) = asked_as_a_proxy();
    let stolen = rig.receive(2, 0, Message::Ack { sequence }, &[]);
    assert_eq!(stolen, [], "only the target answers for itself");
    let sent = rig.receive(3, 0, Message::Ack { sequence }, &[]);
    assert_eq!(sent, [(2, Message::Ack { sequence: 5 }, vec![])]);
}

/// The test above must detect this mutant.
#[test]
fn mutant_drops_the_indirect_ack() {
    let _planted = norikv_types::Mutant::IndirectAckDropped.plant();
    let (mut rig, sequence) = asked_as_a_proxy();
    let sent = rig.receive(3, 0, Message::Ack { sequence }, &[]);
    assert_eq!(sent, [], "nobody hears of it");
}

/// Lifeguard §III: a proxy that gets no response says so, before the asker's period is over.
#[test]
fn proxy_nacks_on_timeout_and_still_forwards_a_late_ack() {
    let mut rig = Rig::new(3);
    let asked_at = rig.now;
    let ask = Message::PingReq {
        sequence: 5,
        target: NodeId(3),
    };
    let [(_, Message::Ping { sequence }, _)] = rig.receive(2, 0, ask, &[])[..] else {
        panic!("one ping to the target");
    };
    let sent = rig.until(|(_, message, _)| matches!(message, Message::Nack { .. }));
    assert!(sent.contains(&(2, Message::Nack { sequence: 5 }, vec![])));
    assert_eq!(rig.now.since(asked_at), Duration::from_millis(400));
    let sent = rig.receive(3, 0, Message::Ack { sequence }, &[]);
    assert_eq!(sent, [(2, Message::Ack { sequence: 5 }, vec![])]);
}

/// SWIM §4.2: a suspected member refutes with a higher incarnation, here already in the ack.
#[test]
fn suspicion_of_self_is_refuted_in_the_ack() {
    for state in [MemberState::Suspect, MemberState::Faulty, MemberState::Left] {
        let mut rig = Rig::new(3);
        let sent = rig.receive(
            2,
            0,
            Message::Ping { sequence: 1 },
            &[record_of(1, state, 4)],
        );
        let refutation = record_of(1, MemberState::Alive, 5);
        assert_eq!(sent, [(2, Message::Ack { sequence: 1 }, vec![refutation])]);
        assert_eq!(rig.swim.incarnation(), Incarnation(5));
        assert_eq!(rig.swim.health(), u32::from(state == MemberState::Suspect));
    }
}

#[test]
fn accusation_of_an_earlier_incarnation_is_ignored() {
    let mut rig = Rig::new(3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(1, MemberState::Suspect, 0)],
    );
    assert_eq!(rig.swim.incarnation(), Incarnation(1));
    let sent = rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(1, MemberState::Faulty, 0)],
    );
    assert_eq!((sent, rig.swim.incarnation()), (vec![], Incarnation(1)));
}

/// Lifeguard §III, the buddy system: packets to a suspected member tell it about the suspicion.
#[test]
fn every_packet_to_a_suspect_carries_the_suspicion() {
    let mut rig = Rig::new(3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Suspect, 0)],
    );
    for round in 0..40 {
        let sent = rig.receive(3, 0, Message::Ping { sequence: round }, &[]);
        let (_, _, records) = &sent[0];
        assert_eq!(records[0].member.state, MemberState::Suspect);
        assert_eq!(records[0].member.node, NodeId(3));
    }
}

#[test]
fn sender_with_stale_incarnation_is_sent_its_newer_record() {
    let mut rig = Rig::new(3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Alive, 6)],
    );
    rig.swim.gossip = Gossip::default();
    let sent = rig.receive(3, 0, Message::Ping { sequence: 1 }, &[]);
    let reminder = record_of(3, MemberState::Alive, 6);
    assert_eq!(sent, [(3, Message::Ack { sequence: 1 }, vec![reminder])]);
}

/// Lifeguard §III: the first k independent confirmations are passed on, repetitions are not.
#[test]
fn independent_confirmations_are_passed_on_once_each() {
    let mut rig = Rig::new(8);
    let accused_by = |accuser| {
        let mut record = record_of(8, MemberState::Suspect, 0);
        record.accuser = NodeId(accuser);
        record
    };
    let mut passed_on = vec![];
    for accuser in [2, 2, 3, 3, 4, 5, 6] {
        rig.receive(2, 0, Message::Gossip, &[accused_by(accuser)]);
        if !rig.swim.gossip.is_empty() {
            passed_on.push(accuser);
            rig.swim.gossip = Gossip::default();
        }
    }
    assert_eq!(
        passed_on,
        [2, 3, 4, 5],
        "the accusation and three confirmations"
    );
}

#[test]
fn suspicion_ends_in_faulty_when_nobody_refutes() {
    let mut rig = Rig::new(3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Suspect, 0)],
    );
    let since = rig.now;
    while rig.state(3) == MemberState::Suspect {
        for (to, message, _) in rig.tick().0 {
            if let (2, Message::Ping { sequence }) = (to, message) {
                rig.receive(2, 0, Message::Ack { sequence }, &[]);
            }
        }
    }
    assert_eq!(rig.state(3), MemberState::Faulty);
    assert_eq!(rig.now.since(since), Duration::from_secs(4));
}

#[test]
fn a_refutation_ends_the_suspicion() {
    let mut rig = Rig::new(3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Suspect, 0)],
    );
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Alive, 1)],
    );
    assert_eq!(rig.state(3), MemberState::Alive);
    assert_eq!(rig.swim.suspicions.next_deadline(), None);
}

/// Delivers the packets of `from` that are addressed to `to`.
fn deliver(from: &mut Rig, to: &mut Rig) {
    while let Some(output) = from.swim.poll_output() {
        if let Output::Send {
            to: recipient,
            packet,
        } = output
            && recipient == to.swim.config.id
        {
            let input = Input::Packet {
                from: from.swim.config.id,
                bytes: packet,
            };
            to.swim.handle_input(to.now, input).unwrap();
        }
    }
}

/// Anti-entropy: two tables that differ both ways are the same after one exchange.
#[test]
fn one_exchange_of_tables_makes_them_equal_both_ways() {
    let mut one = Rig::new(40);
    let two = Swim::new(Config::new(NodeId(2), CLUSTER, 2), Mono::ZERO).unwrap();
    let mut two = Rig {
        swim: two,
        now: Mono::ZERO,
    };
    let others: Vec<Record> = (50..90)
        .map(|node| record_of(node, MemberState::Alive, 3))
        .collect();
    for record in others {
        let bytes = Rig::packet(1, 2, 0, Message::Gossip, &[record]);
        two.receive_bytes(1, bytes);
    }
    let newer = Rig::packet(
        1,
        2,
        0,
        Message::Gossip,
        &[record_of(7, MemberState::Suspect, 2)],
    );
    two.receive_bytes(1, newer);
    for state in [MemberState::Alive, MemberState::Left] {
        one.receive(2, 0, Message::Gossip, &[record_of(60, state, 3)]);
    }
    for rig in [&mut one, &mut two] {
        rig.swim.gossip = Gossip::default();
        rig.drain();
    }
    let digest = one.swim.digest();
    let bytes = Rig::packet(1, 2, 0, Message::Digest { digest }, &[]);
    two.swim
        .handle_input(
            two.now,
            Input::Packet {
                from: NodeId(1),
                bytes,
            },
        )
        .unwrap();
    deliver(&mut two, &mut one);
    deliver(&mut one, &mut two);
    assert_eq!(one.swim.digest(), two.swim.digest());
    assert_eq!(one.swim.members().count(), 80);
    assert_eq!(
        (one.state(7), two.state(60)),
        (MemberState::Suspect, MemberState::Left)
    );
}

#[test]
fn faulty_record_in_a_table_only_makes_a_live_member_suspect() {
    let table = Message::Table {
        first: NodeId(0),
        last: NodeId(u64::MAX),
        answer: true,
    };
    let verdicts = [
        record_of(3, MemberState::Faulty, 0),
        record_of(4, MemberState::Faulty, 1),
        record_of(9, MemberState::Faulty, 0),
    ];
    let mut rig = Rig::new(4);
    rig.receive(2, 0, table, &verdicts);
    let states = [3, 4].map(|node| rig.state(node));
    assert_eq!(states, [MemberState::Suspect, MemberState::Suspect]);
    assert_eq!(
        rig.swim.member(NodeId(9)),
        None,
        "the dead whom nobody here knew"
    );
    rig.receive(2, 0, Message::Gossip, &verdicts);
    assert_eq!(
        rig.state(3),
        MemberState::Faulty,
        "by gossip the verdict holds"
    );
}

#[test]
fn join_reply_lists_all_members_within_the_packet_size_limit() {
    let mut rig = Rig::new(400);
    let input = Input::Packet {
        from: NodeId(500),
        bytes: Rig::packet(
            500,
            1,
            0,
            Message::Join,
            &[record_of(500, MemberState::Alive, 0)],
        ),
    };
    rig.swim.handle_input(rig.now, input).unwrap();
    let (mut listed, mut next) = (vec![], 0);
    while let Some(output) = rig.swim.poll_output() {
        if let Output::Send { to, packet } = output {
            assert!(to == NodeId(500) && packet.len() <= 1_100);
            let packet = packet::decode(&packet).unwrap();
            let Message::Table {
                first,
                last,
                answer: false,
            } = packet.message
            else {
                panic!("a piece of the table, not {:?}", packet.message);
            };
            assert_eq!(first.0, next, "the ranges have no gap");
            next = last.0.wrapping_add(1);
            listed.extend(packet.records.iter().map(|record| record.member.node.0));
        }
    }
    assert_eq!(next, 0, "the last range ends at the highest id");
    let everybody: Vec<u64> = (1..=400).chain([500]).collect();
    assert_eq!(listed, everybody);
}

#[test]
fn unknown_sender_gets_an_ack_and_a_digest() {
    let mut rig = Rig::new(2);
    let sent = rig.receive(9, 0, Message::Ping { sequence: 1 }, &[]);
    let digest = rig.swim.digest();
    assert_eq!(
        sent,
        [
            (9, Message::Ack { sequence: 1 }, vec![]),
            (9, Message::Digest { digest }, vec![])
        ]
    );
}

#[test]
fn foreign_and_damaged_packets_are_counted_reported_and_dropped() {
    let mut rig = Rig::new(2);
    let received = rig.swim.stats().received;
    let doubt = [record_of(1, MemberState::Faulty, 9)];
    let good = Rig::packet(2, 1, 0, Message::Ping { sequence: 1 }, &doubt);
    let header = |cluster, to| {
        let (from, incarnation) = (NodeId(2), Incarnation(0));
        Header {
            cluster,
            from,
            to: NodeId(to),
            incarnation,
        }
    };
    let other_cluster = Builder::new(header(8, 1), Message::Gossip, 1_100).finish();
    let other_recipient = Builder::new(header(CLUSTER, 5), Message::Gossip, 1_100).finish();
    let mut other_version = good.to_vec();
    other_version[2] = 2;
    let mut damaged = good.to_vec();
    damaged[40] ^= 1;
    let cases = [
        (2, other_cluster, PacketError::Cluster { got: 8 }),
        (
            2,
            other_recipient,
            PacketError::Recipient { meant: NodeId(5) },
        ),
        (3, good.clone(), PacketError::Sender { claimed: NodeId(2) }),
        (2, other_version.into(), PacketError::Version { got: 2 }),
        (2, good.slice(..1), PacketError::Truncated { at: 1 }),
    ];
    for (from, bytes, expected) in cases {
        let from = NodeId(from);
        rig.swim
            .handle_input(rig.now, Input::Packet { from, bytes })
            .unwrap();
        let dropped = Event::PacketDropped {
            from,
            reason: expected,
        };
        assert_eq!(rig.drain(), (vec![], vec![dropped]));
    }
    assert_eq!(rig.receive_bytes(2, damaged.into()), []);
    let stats = rig.swim.stats();
    assert_eq!(
        (stats.received, stats.foreign, stats.malformed),
        (received, 4, 2)
    );
    assert_eq!(rig.swim.incarnation(), Incarnation(0));
}

#[test]
fn calls_after_leaving_are_refused_and_change_nothing() {
    let mut rig = Rig::new(3);
    rig.swim.handle_input(rig.now, Input::Leave).unwrap();
    rig.drain();
    let before = rig.swim.digest();
    let join = Input::Join {
        seeds: vec![NodeId(2)],
    };
    assert_eq!(rig.swim.handle_input(rig.now, join), Err(Error::Left));
    assert_eq!(
        rig.swim.handle_input(rig.now, Input::Leave),
        Err(Error::Left)
    );
    let metadata = Bytes::from_static(b"new");
    assert_eq!(rig.swim.set_metadata(rig.now, metadata), Err(Error::Left));
    assert_eq!(rig.swim.add_seeds(rig.now, [NodeId(9)]), Err(Error::Left));
    assert_eq!(rig.swim.set_members(rig.now, [NodeId(2)]), Err(Error::Left));
    assert_eq!((rig.drain(), rig.swim.digest()), ((vec![], vec![]), before));
}

#[test]
fn local_pause_does_not_count_against_other_members() {
    let mut rig = Rig::new(6);
    let (target, _) = rig.until_ping();
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(6, MemberState::Suspect, 0)],
    );
    rig.now += Duration::from_secs(3_600);
    rig.swim.handle_input(rig.now, Input::Timeout).unwrap();
    let (_, events) = rig.drain();
    assert!(
        events
            .iter()
            .any(|event| matches!(event, Event::Overslept { .. }))
    );
    assert_eq!(rig.state(6), MemberState::Suspect);
    assert!(target == 6 || rig.state(target) == MemberState::Alive);
}

#[test]
fn drops_and_accusations_emit_events() {
    let mut rig = Rig::new(5);
    let heard = |rig: &mut Rig, from: u64, message, records: &[Record]| {
        let bytes = Rig::packet(from, 1, 0, message, records);
        let from = NodeId(from);
        let input = Input::Packet { from, bytes };
        rig.swim.handle_input(rig.now, input).unwrap();
        rig.drain().1
    };
    let table = Message::Table {
        first: NodeId(0),
        last: NodeId(u64::MAX),
        answer: true,
    };
    let from = NodeId(2);
    assert_eq!(
        heard(&mut rig, 2, table, &[record_of(9, MemberState::Left, 0)]),
        [Event::StatementsDropped { from, count: 1 }]
    );
    let accused = |by| Event::Accused {
        node: NodeId(5),
        by: NodeId(by),
    };
    let mut doubt = record_of(5, MemberState::Suspect, 0);
    assert!(heard(&mut rig, 2, Message::Gossip, &[doubt.clone()]).contains(&accused(99)));
    doubt.accuser = NodeId(3);
    assert_eq!(
        heard(&mut rig, 2, Message::Gossip, &[doubt.clone()]),
        [accused(3)]
    );
    assert_eq!(heard(&mut rig, 2, Message::Gossip, &[doubt]), []);

    rig.swim
        .set_members(rig.now, [2, 3, 4].map(NodeId))
        .unwrap();
    let (node, state) = (NodeId(5), MemberState::Suspect);
    assert_eq!(rig.drain().1, [Event::MemberForgotten { node, state }]);
    assert_eq!(
        heard(
            &mut rig,
            2,
            Message::Gossip,
            &[record_of(5, MemberState::Alive, 1)]
        ),
        [Event::StatementsDropped { from, count: 1 }]
    );
    let (from, reason) = (NodeId(5), PacketError::Stranger);
    assert_eq!(
        heard(&mut rig, 5, Message::Gossip, &[]),
        [Event::PacketDropped { from, reason }]
    );
}

#[test]
fn update_is_gossiped_immediately_then_at_most_once_per_interval() {
    let mut rig = Rig::new(6);
    rig.swim.gossip = Gossip::default();
    (rig.swim.gossip_at, rig.swim.gossip_from) = (None, rig.now);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(3, MemberState::Alive, 1)],
    );
    assert_eq!(rig.swim.poll_timeout(), Some(rig.now));
    let sent = rig.tick().0;
    let gossip_packets = sent
        .iter()
        .filter(|(_, message, _)| *message == Message::Gossip);
    assert_eq!(gossip_packets.count(), 3);
    rig.receive(
        2,
        0,
        Message::Gossip,
        &[record_of(4, MemberState::Alive, 1)],
    );
    let next = rig.now + Duration::from_millis(200);
    assert_eq!(rig.swim.gossip_at, Some(next));
}

#[test]
fn late_ack_is_reported_once() {
    let mut rig = Rig::new(3);
    let (target, sequence) = rig.until_ping();
    while rig.swim.prober.failed.is_none() {
        rig.tick();
    }
    for times in [1, 0] {
        let bytes = Rig::packet(target, 1, 0, Message::Ack { sequence }, &[]);
        let from = NodeId(target);
        let input = Input::Packet { from, bytes };
        rig.swim.handle_input(rig.now, input).unwrap();
        let late = Event::AnsweredLate { node: from };
        let events = rig.drain().1;
        assert_eq!(events.iter().filter(|event| **event == late).count(), times);
    }
}

#[test]
fn oversized_metadata_is_refused_and_unchanged_metadata_is_a_no_op() {
    let mut rig = Rig::new(2);
    let set_metadata_len = |rig: &mut Rig, bytes: usize| {
        let metadata = Bytes::from(vec![7; bytes]);
        rig.swim.set_metadata(rig.now, metadata)
    };
    assert_eq!(
        set_metadata_len(&mut rig, 129),
        Err(Error::MetadataSize { got: 129 })
    );
    assert_eq!(rig.swim.incarnation(), Incarnation(0));
    for _ in 0..2 {
        assert_eq!(set_metadata_len(&mut rig, 128), Ok(()));
        assert_eq!(rig.swim.incarnation(), Incarnation(1));
    }
    let sent = rig.until(|(_, message, _)| *message == Message::Gossip);
    assert!(
        sent.iter()
            .all(|(_, _, records)| records[0].member == *rig.swim.table.own())
    );
}
