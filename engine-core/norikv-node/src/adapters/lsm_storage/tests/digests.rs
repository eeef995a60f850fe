//! The digests by which replicas are compared.

use super::endings::tick;
use super::*;
use crate::ports::verification::{self, Content, Piece, PieceQuery};
use crate::state_machine::data_key;

impl Replica {
    fn verify(&self, step: verification::Step) -> Result<Content, PortError> {
        Ok(self.storage.verify(&VerifyRequest(step))?.0)
    }

    fn pin(&self, index: u64) {
        let (group, index) = (GROUP, LogIndex(index));
        self.verify(verification::Step::Pin { group, index })
            .unwrap();
    }

    fn read_pinned(&self, from: &Bytes, cost_max: u64) -> Result<Piece, PortError> {
        let query = PieceQuery {
            from: from.clone(),
            cost_max,
            lists_records: true,
        };
        let group = GROUP;
        match self.verify(verification::Step::Read { group, query })? {
            Content::Piece(piece) => Ok(Piece {
                stored_bytes: 0,
                ..piece
            }),
            other => panic!("{other:?}"),
        }
    }

    /// All pieces at the applied index.
    fn pieces(&self, cost_max: u64) -> Vec<Piece> {
        let (mut pieces, mut next) = (Vec::new(), Some(Bytes::new()));
        while let Some(from) = next {
            self.pin(self.applied().index.0);
            let piece = self.read_pinned(&from, cost_max).unwrap();
            next = piece.next.clone();
            pieces.push(piece);
        }
        pieces
    }
}

#[test]
fn pieces_depend_on_neither_batches_nor_compactions_nor_snapshots() {
    for seed in norikv_test_support::budget::sample(0..26) {
        let log = random_log(seed, 400);
        let (in_memory, compacted, copied) = (Replica::new(), Replica::new(), Replica::new());
        in_memory.storage.apply(GROUP, &log).unwrap();
        for entries in log.chunks(7) {
            compacted.storage.apply(GROUP, entries).unwrap();
            compacted.flush();
        }
        // The second compaction drops the values that have expired by the flushed time.
        for _ in 0..2 {
            compacted.storage.compact().unwrap();
            compacted.maintain();
            compacted.storage.flushed(GROUP);
        }
        let (at, chunks) = in_memory.export();
        copied.install(at, &chunks).unwrap();

        let expected = in_memory.pieces(1_000);
        assert!(expected.len() > 2, "seed {seed}");
        assert_eq!(compacted.pieces(1_000), expected, "seed {seed}");
        assert_eq!(copied.pieces(1_000), expected, "seed {seed}");
        let records =
            |pieces: Vec<Piece>| Vec::from_iter(pieces.into_iter().flat_map(|piece| piece.records));
        assert_eq!(records(expected), records(in_memory.pieces(u64::MAX)));
    }
}

#[test]
fn pin_shows_its_index_although_one_apply_goes_past_it() {
    let log = random_log(1, 100);
    let (stopped, running) = (Replica::new(), Replica::new());
    stopped.storage.apply(GROUP, &log[..60]).unwrap();
    running.storage.apply(GROUP, &log[..10]).unwrap();

    running.pin(60);
    let decided = running.storage.apply(GROUP, &log[10..]).unwrap();
    running.flush();

    assert_eq!((decided.len(), running.applied().index.0), (90, 100));
    let pinned = running.read_pinned(&Bytes::new(), u64::MAX).unwrap();
    assert_eq!([pinned], *stopped.pieces(u64::MAX));
}

#[test]
fn late_or_dropped_pin_gives_no_piece() {
    let replica = Replica::new();
    replica.storage.apply(GROUP, &random_log(1, 10)).unwrap();
    replica.pin(9);
    assert!(replica.read_pinned(&Bytes::new(), u64::MAX).is_err());

    replica.pin(10);
    let group = GROUP;
    replica.verify(verification::Step::Unpin { group }).unwrap();
    assert!(replica.read_pinned(&Bytes::new(), u64::MAX).is_err());
}

#[test]
fn record_written_outside_the_log_changes_the_digest() {
    let (replica, key) = (Replica::new(), &keys(1)[0]);
    replica.storage.apply(GROUP, &[tick(1, 5)]).unwrap();
    let before = replica.pieces(u64::MAX);
    let lsm = &replica.storage.inner.lsm;
    lsm.put(&data_key(shard_of(key), key), &[1, 1, 1]).unwrap();
    assert_ne!(replica.pieces(u64::MAX)[0].digest, before[0].digest);
}

#[test]
fn position_outside_the_group_reads_no_other_group() {
    let replica = Replica::new();
    for group in [GroupId(2), GROUP, GroupId(4)] {
        replica.storage.apply(group, &[put_in(group, 1)]).unwrap();
    }
    for (from, record_count) in [(&[0][..], 2), (&[2], 1), (&[0xff], 0)] {
        replica.pin(1);
        let piece = replica.read_pinned(&Bytes::from(from), u64::MAX).unwrap();
        assert_eq!((piece.record_count, piece.next), (record_count, None));
    }
}

/// Nodes of different releases compare their digests.
#[test]
fn digest_never_changes() {
    let replica = Replica::new();
    let entry = put_until(1, 1_000, &keys(1)[0], b"value", Some(500));
    replica.storage.apply(GROUP, &[entry]).unwrap();
    assert_eq!(
        format!("{:032x}", replica.pieces(u64::MAX)[0].digest),
        "c7a2f77c8159fcab2a26c8ce2f04d62c"
    );
}

#[test]
fn ledgers_survive_a_restart() {
    let mut replica = Replica::new();
    let ledgers = vec![(GROUP, Bytes::from("a")), (GroupId::MAP, Bytes::from("b"))];
    let store = verification::Step::StoreLedgers(ledgers.clone());
    replica.verify(store).unwrap();
    replica.maintain();
    replica.crash(&mut Prng::new(1));
    let loaded = replica.verify(verification::Step::LoadLedgers).unwrap();
    assert_eq!(loaded, Content::Ledgers(ledgers));
}
