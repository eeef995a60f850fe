//! What the clients wrote and were promised. It is kept outside the store, to judge its answers.

use nori_lsm::{Bytes, Error, SeqNo};
use serde::Serialize;
use tsify::Tsify;

use super::keys::{self, KEYS};

/// How many records are kept although the store no longer needs them.
const RECORDS_MIN: usize = 64;

#[derive(Debug)]
pub(super) struct Ledger {
    /// The latest writes, oldest first; among them are all that are in no table.
    pub(super) records: Vec<StoreRecord>,
    keys: Vec<Expected>,
    pub(super) acknowledged: usize,
    /// Acknowledged writes that a read should have returned, and did not.
    pub(super) lost: usize,
    /// A hash of all answers.
    pub(super) answers: u64,
}

/// The records whose values a key must have.
#[derive(Debug, Clone, Default)]
struct Expected {
    now: Option<u32>,
    after_crash: Option<u32>,
    unreadable: bool,
}

/// One write, which is one record of the log.
#[derive(Debug, Clone, Serialize, Tsify)]
pub(super) struct StoreRecord {
    /// Unlike a seqno, it is not used again after a crash.
    pub(super) number: u32,
    #[serde(skip)]
    pub(super) seqno: SeqNo,
    pub(super) rank: usize,
    pub(super) stage: StoreStage,
    pub(super) harm: Option<StoreHarm>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum StoreStage {
    Written,
    Durable,
    Flushed,
    /// Not recovered, and never acknowledged.
    Dropped,
    /// Not recovered, although it was acknowledged.
    Lost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum StoreHarm {
    Flipped,
    Torn,
    Missing,
}

impl StoreRecord {
    /// Whether the log has the only copy on the disk.
    pub(super) const fn is_needed(&self) -> bool {
        matches!(self.stage, StoreStage::Written | StoreStage::Durable)
    }
}

impl Ledger {
    pub(super) fn new() -> Self {
        Self {
            records: Vec::new(),
            keys: vec![Expected::default(); KEYS],
            acknowledged: 0,
            lost: 0,
            answers: 0,
        }
    }

    pub(super) fn next_number(&self) -> u32 {
        self.records.last().map_or(1, |last| last.number + 1)
    }

    pub(super) fn record(&mut self, number: u32) -> Option<&mut StoreRecord> {
        self.records.iter_mut().find(|own| own.number == number)
    }

    pub(super) fn wrote(&mut self, rank: usize, seqno: SeqNo) {
        let number = self.next_number();
        self.keys[rank].now = Some(number);
        self.keys[rank].unreadable = false;
        self.records.push(StoreRecord {
            number,
            seqno,
            rank,
            stage: StoreStage::Written,
            harm: None,
        });
        while self.records.len() > RECORDS_MIN && !self.records[0].is_needed() {
            self.records.remove(0);
        }
    }

    /// Follows the store's two marks. Returns how many writes became durable.
    pub(super) fn settle(&mut self, durable: SeqNo, flushed: SeqNo) -> usize {
        let mut settled = 0;
        for record in &mut self.records {
            if record.stage == StoreStage::Written && record.seqno <= durable {
                record.stage = StoreStage::Durable;
                self.keys[record.rank].after_crash = Some(record.number);
                settled += 1;
            }
            if record.stage == StoreStage::Durable && record.seqno <= flushed {
                record.stage = StoreStage::Flushed;
            }
        }
        self.acknowledged += settled;
        settled
    }

    /// Notes that recovery kept the writes up to `last`. Returns the first record that it did not.
    pub(super) fn recovered(&mut self, last: SeqNo, flushed: SeqNo) -> Option<u32> {
        self.settle(last, flushed);
        for key in &mut self.keys {
            key.now = key.after_crash;
        }
        let mut first = None;
        for record in &mut self.records {
            if record.is_needed() && record.seqno > last {
                first.get_or_insert(record.number);
                record.stage = match record.stage {
                    StoreStage::Written => StoreStage::Dropped,
                    _ => StoreStage::Lost,
                };
            }
        }
        first
    }

    /// Judges an answer. If it is wrong, it counts as `writes` lost writes.
    pub(super) fn check(
        &mut self,
        rank: usize,
        answer: &Result<Option<Bytes>, Error>,
        writes: usize,
    ) {
        let key = &mut self.keys[rank];
        key.unreadable = answer.is_err();
        let Ok(value) = answer else { return };
        let record = value.as_deref().and_then(keys::record_of);
        self.answers = mix(self.answers, record.unwrap_or(0).into());
        if value.as_deref() != key.now.map(keys::value).as_deref() {
            self.lost += writes;
            // Later reads must not count the same loss again.
            (key.now, key.after_crash) = (record, record);
        }
    }

    /// How many keys gave an error when they were last read.
    pub(super) fn unreadable(&self) -> usize {
        self.keys.iter().filter(|key| key.unreadable).count()
    }
}

pub(super) const fn mix(hash: u64, value: u64) -> u64 {
    (hash.rotate_left(29) ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}
