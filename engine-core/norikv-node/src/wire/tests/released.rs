//! The bytes that 0.1.3 sends at cluster version 6. Postcard writes a variant as its position and a struct as
//! its fields in order, so the fields of each value here differ.

use alloc::vec;
use core::fmt::Debug;

use norikv_protocol::{
    Bounds, Change, Divergence, Failure, Position, ReplicaComparison, Unchecked, WatchEvent,
};
use norikv_types::ErrorKind;
use serde::de::DeserializeOwned;

use super::super::*;
use crate::SessionId;
use crate::ports::namespace::Lookup;
use crate::ports::repair::{Hole, RangeCopy, Step};
use crate::ports::verification::PieceQuery;

const GROUP: GroupId = GroupId(2);
const TERM: Term = Term(3);
const INDEX: LogIndex = LogIndex(4);
const AT: Version = Version {
    term: TERM,
    index: INDEX,
};
const BOOT: u64 = 5;
const NODE: NodeId = NodeId(6);
const STREAM: StreamId = StreamId {
    boot: BOOT,
    session: SessionId(7),
};
const KEY: Bytes = Bytes::from_static(&[10]);
const PREFIX: Bytes = Bytes::from_static(&[11]);

/// Checks that the values have consecutive tags from 0, followed by the given fields.
fn assert_variants<T: Serialize + DeserializeOwned + PartialEq + Debug>(variants: &[(T, &[u8])]) {
    for (tag, (value, fields)) in (0..).zip(variants) {
        let released = [&[tag], *fields].concat();
        assert_eq!(postcard::to_vec(value).unwrap(), released, "{value:?}");
        assert_eq!(&postcard::from_bytes::<T>(&released).unwrap(), value);
    }
}

#[test]
#[rustfmt::skip]
fn every_item_has_the_bytes_of_the_release() {
    let (group, term, index, at, boot, stream) = (GROUP, TERM, INDEX, AT, BOOT, STREAM);
    let export = StreamId { boot: 8, session: SessionId(9) };
    let message = raft::Message { term, body: raft::Body::VoteReply { granted: true } };
    let work = Work::Transfer { to: NODE };
    let result = Err(Failure::rejected(ErrorKind::Compacted, "")).into();
    let round = TermRound { boot, number: 8 };
    let id = PullId { boot, number: 8 };
    let filter = FilterUpdate { base: FilterVersion(9), version: FilterVersion(12), added: vec![PREFIX] };
    let event = WatchEvent { group, key: KEY, version: at, change: Change::Delete };
    let events = vec![StreamedEvent { event, is_expiry: false }];
    let batches = vec![Batch { group, leader: NODE, after: index, up_to: LogIndex(12), events }];
    let repair = RepairMessage::Request { id: CallId { boot, number: 8 }, group, step: Step::Narrow };
    let comparison = ComparisonId { node: NODE, boot, number: 8 };
    let verify = VerifyMessage { group, id: comparison, body: VerifyBody::Report(Err(Unchecked::Moving)) };
    assert_variants(&[
        (Item::Raft { group, message }, &[2, 3, 3, 1]),
        (Item::Request(Request { token: 8, boot, group, hops: 3, remaining_ns: 9, work }), &[8, 5, 2, 3, 9, 5, 6]),
        (Item::Reply(Reply { token: 8, boot, leader: Some(NODE), result }), &[8, 5, 1, 6, 1, 15, 1, 0, 0, 0, 0]),
        (
            Item::Chunk(SnapshotChunk { group, stream, export, at, seq: 12, last: true, bytes: KEY }),
            &[2, 5, 7, 8, 9, 3, 4, 12, 1, 1, 10],
        ),
        (
            Item::Fetch(SnapshotFetch { group, stream, export: None, next: 8, up_to: 9, again: true, at_least: index }),
            &[2, 5, 7, 0, 8, 9, 1, 4],
        ),
        (Item::Alive { boot }, &[5]),
        (Item::NoReplica { group, boot }, &[2, 5]),
        (Item::Join { group, index, boot }, &[2, 4, 5]),
        (Item::NotMember { group, index }, &[2, 4]),
        (Item::Offer(SnapshotOffer { group, term, source: NODE, at_least: index }), &[2, 3, 6, 4]),
        (Item::NoExport(NoExport { group, stream }), &[2, 5, 7]),
        (
            Item::Progress(SnapshotProgress { group, term: Term(8), at: Some(at), state: SnapshotState::Received }),
            &[2, 8, 1, 3, 4, 1],
        ),
        (Item::MemberQuery { group }, &[2]),
        (Item::Introduction { bytes: KEY, asks: false }, &[1, 10, 0]),
        (Item::MapRevision { revision: Some(8) }, &[1, 8]),
        (Item::Map { bytes: KEY }, &[1, 10]),
        (Item::Invite { group, at, boot }, &[2, 3, 4, 5]),
        (Item::Clock { wall: WallMs(8) }, &[8]),
        (Item::LostEntries(LostEntries { group, term: Term(8), acknowledged: at }), &[2, 8, 3, 4]),
        (Item::Sent { at: Mono::from_nanos(8) }, &[8]),
        (Item::Space(SpaceReport { free_bytes: 7, reserve_bytes: 8, unflushed_bytes: 9 }), &[7, 8, 9]),
        (Item::Disk(DiskReport { is_slow: true, is_damaged: false }), &[1, 0]),
        (Item::Host { bytes: KEY }, &[1, 10]),
        (Item::Size(GroupSize { group, bytes: 8, is_needed: true }), &[2, 8, 1]),
        (Item::AskTerms(round), &[5, 8]),
        (
            Item::Terms(round, vec![ReplicaTerm { group, term, lead: Some((index, [NODE].into())) }]),
            &[5, 8, 1, 2, 3, 1, 4, 1, 6],
        ),
        (Item::Blocked { boot, token: 8 }, &[5, 8]),
        (
            Item::Pull(Pull { id, filter, positions: vec![(group, Some(index))], may_wait: false }),
            &[5, 8, 9, 12, 1, 1, 11, 1, 2, 1, 4, 0],
        ),
        (
            Item::Changes(Changes { id, filter: FilterVersion(9), batches, unavailable: vec![GroupId(13)] }),
            &[5, 8, 9, 1, 2, 6, 4, 12, 1, 2, 1, 10, 3, 4, 1, 0, 1, 13],
        ),
        (Item::Repair(Box::new(repair)), &[0, 5, 8, 2, 5]),
        (Item::Verify(Box::new(verify)), &[2, 6, 5, 8, 2, 1, 3]),
        (Item::AwaitsCommit(AwaitsCommit { group, known: index, up_to: LogIndex(8) }), &[2, 4, 8]),
        (Item::Committed(Committed { group, term, index }), &[2, 3, 4]),
        (Item::Behind(true), &[1]),
    ]);
}

#[test]
#[rustfmt::skip]
fn every_work_has_the_bytes_of_the_release() {
    let (limit, consistency) = (8, Consistency::Follower);
    let bounds = Bounds::new(Some(KEY), None);
    let mut listing = Listing::default();
    (listing.bounds, listing.reverse) = (bounds.clone(), true);
    let mut walk = Walk::new(PREFIX, bounds);
    (walk.start, walk.limit) = (Position::new(ShardId(9), None), limit);
    let scan = GroupsScan { groups: vec![GROUP], prefix: PREFIX, listing: listing.clone(), after: None, limit, consistency };
    let pause = PauseOrder::Begin { is_locks_only: false, limit_ms: 9 };
    let catch_up = CatchUp { positions: vec![(GROUP, INDEX)], prefix: PREFIX, limit, expiries: false };
    let read = NamespaceRead { lookup: Lookup::List, consistency, at_least: 9, role: ReadRole::Poll };
    assert_variants(&[
        (Work::Write { command: KEY, repeatable: false }, &[1, 10, 0]),
        (Work::Get { key: KEY, consistency }, &[1, 10, 3]),
        (Work::Scan { prefix: PREFIX, after: Some(KEY), limit, consistency }, &[1, 11, 1, 1, 10, 8, 3]),
        (Work::Watch { prefix: PREFIX, after: Some(INDEX), limit }, &[1, 11, 1, 4, 8]),
        (Work::Change { add: vec![NODE], remove: vec![] }, &[1, 6, 0]),
        (Work::Transfer { to: NODE }, &[6]),
        (Work::ScanShards { shard: ShardId(9), prefix: PREFIX, after: None, limit, consistency }, &[9, 1, 11, 0, 8, 3]),
        (
            Work::List { prefix: PREFIX, listing: Box::new(listing), after: None, limit, consistency },
            &[1, 11, 1, 1, 10, 0, 1, 0, 0, 0, 8, 3],
        ),
        (Work::Count { walk: Box::new(walk), consistency }, &[1, 11, 1, 1, 10, 0, 9, 0, 8, 3]),
        (Work::WatchWithExpiries { prefix: PREFIX, after: Some(INDEX), limit }, &[1, 11, 1, 4, 8]),
        (Work::ScanGroups(Box::new(scan)), &[1, 2, 1, 11, 1, 1, 10, 0, 1, 0, 0, 0, 8, 3]),
        (Work::Coordinate { command: KEY, repeatable: false }, &[1, 10, 0]),
        (Work::Resolve(AttemptId { coordinator_group: GROUP, at: AT }), &[2, 3, 4]),
        (Work::Cut(Cut::Probe(PREFIX)), &[2, 1, 11]),
        (Work::Position { prefix: PREFIX, pause }, &[1, 11, 1, 0, 9]),
        (Work::CatchUp(Box::new(catch_up)), &[1, 2, 4, 1, 11, 8, 0]),
        (Work::Turn(Turn { key: KEY, waiter: 7, ttl_ms: 8, wait_ms: 9 }), &[1, 10, 7, 8, 9]),
        (Work::GetGroup { keys: vec![KEY], keys_only: false, consistency }, &[1, 1, 10, 0, 3]),
        (Work::Namespace(Box::new(read)), &[4, 3, 9, 2]),
    ]);
}

#[test]
#[rustfmt::skip]
fn every_step_of_a_comparison_has_the_bytes_of_the_release() {
    let query = PieceQuery { from: KEY, cost_max: 8, lists_records: false };
    let unchecked = vec![(NODE, Unchecked::Corrupt)];
    let comparison = ReplicaComparison { index: INDEX, copies: vec![], unchecked, records: vec![], bytes: 9, next: None };
    let divergence = Divergence { group: GROUP, index: INDEX, copies: vec![vec![NODE]] };
    assert_variants(&[
        (VerifyBody::Compare(query.clone()), &[1, 10, 8, 0]),
        (VerifyBody::Read { index: INDEX, query }, &[4, 1, 10, 8, 0]),
        (VerifyBody::Report(Err(Unchecked::Corrupt)), &[1, 2]),
        (
            VerifyBody::Compared { from: KEY, pass_began: Some(WallMs(8)), comparison },
            &[1, 10, 1, 8, 4, 0, 1, 6, 2, 0, 9, 0],
        ),
        (VerifyBody::Remind(Finding { divergence, from: KEY, to: End::OfGroup }), &[2, 4, 1, 1, 6, 1, 10, 1]),
    ]);
}

#[test]
#[rustfmt::skip]
fn every_step_of_a_repair_has_the_bytes_of_the_release() {
    let holes = vec![Hole { range: KEY..PREFIX, unchanged_since: INDEX }];
    let copy = RangeCopy { at: Some(INDEX), range: KEY..PREFIX, records: vec![], is_complete: true };
    assert_variants(&[
        (Step::Inspect, &[]),
        (Step::Report, &[]),
        (Step::Read(holes.clone()), &[1, 1, 10, 1, 11, 4]),
        (Step::Patch(copy), &[1, 4, 1, 10, 1, 11, 0, 1]),
        (Step::Verify, &[]),
        (Step::Narrow, &[]),
        (Step::Freeze { discard: 8 }, &[8]),
        (Step::Discard { discard: 8, holes }, &[8, 1, 1, 10, 1, 11, 4]),
        (Step::Salvage { from: KEY }, &[1, 10]),
    ]);
}

/// Serde counts the variants with `skip_deserializing` when it encodes, but not when it decodes.
#[test]
fn every_work_is_encoded_with_the_tag_that_decodes_to_it() {
    const RELEASED_TAGS: u8 = 19;
    let mut decoded_tags = vec![];
    for (tag, filler) in (0..0x80).flat_map(|tag| [(tag, 0), (tag, 1)]) {
        let bytes = [&[tag][..], &[filler; 64]].concat();
        let Ok(work) = postcard::from_bytes::<Work>(&bytes) else {
            continue;
        };
        let encoded = postcard::to_vec(&work).unwrap();
        assert_eq!(
            encoded.first(),
            Some(&tag),
            "{work:?} must precede the local variants"
        );
        assert_eq!(
            work.is_known_to_every_peer(),
            tag < RELEASED_TAGS,
            "{work:?}"
        );
        decoded_tags.push(tag);
    }
    assert!(decoded_tags.contains(&RELEASED_TAGS));
}
