//! The reference model of the store's content.
//!
//! **Invariant: undoing the applied batches in reverse order yields every earlier state of the
//! store.** The checks can therefore distinguish the loss of the newest writes from a gap.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use bytes::Bytes;
use nori_lsm::WriteBatch;
use norikv_types::WallMs;

use super::write::{SLOT, Write};

/// The expected content and the history of batches that produced it.
#[derive(Debug, Default)]
pub(super) struct Model {
    /// All keys that were not deleted, including expired ones.
    content: BTreeMap<Bytes, Entry>,
    /// The seqno of the last write that readers see.
    pub(super) seqno: u64,
    /// Batches whose write failed, in write order. Each may or may not have been written.
    pub(super) uncertain: VecDeque<Batch>,
    applied: Vec<Applied>,
}

/// A key that was not deleted.
#[derive(Debug, Clone, Default)]
pub(super) struct Entry {
    /// A value, and when it expires.
    base: Option<(Bytes, Option<WallMs>)>,
    /// The merge operands, oldest first.
    operands: Vec<Bytes>,
    /// The seqno of the last write to the key.
    version: u64,
}

/// An atomic batch of writes.
#[derive(Debug, Clone)]
pub(super) struct Batch {
    /// The sequence number of the batch among all attempted batches.
    pub(super) attempt: u64,
    /// The writes. The last one writes the batch's slot key (see `Batch::new`).
    pub(super) writes: Vec<Write>,
}

/// A visible batch and the entries that it replaced.
#[derive(Debug)]
struct Applied {
    attempt: u64,
    seqno_before: u64,
    undo: Vec<(Bytes, Option<Entry>)>,
}

impl Batch {
    /// Creates a batch that also writes its number to one of a few reserved keys, called slots.
    /// Reading the slot later shows whether the batch was written.
    pub(super) fn new(attempt: u64, mut writes: Vec<Write>) -> Self {
        let number = Bytes::copy_from_slice(&attempt.to_be_bytes());
        writes.push(Write::Put(slot_key(attempt), number));
        Self { attempt, writes }
    }

    /// Replaces the first write with a wrong value, to test that the checks can fail.
    pub(super) fn forget_first(&mut self) {
        if let [first, _, ..] = &mut self.writes[..]
            && let Write::Put(key, _) | Write::Delete(key) | Write::Expiring(key, ..) = first
        {
            *first = Write::Put(key.clone(), Bytes::from_static(b"misremembered"));
        }
    }

    pub(super) fn to_write_batch(&self) -> WriteBatch {
        let mut batch = WriteBatch::new();
        self.writes
            .iter()
            .for_each(|write| write.add_to(&mut batch));
        batch
    }

    /// The batch's slot key, and the value that the slot has if the batch was written.
    pub(super) fn slot(&self) -> (&Bytes, &Bytes) {
        match self.writes.last() {
            Some(Write::Put(key, value)) => (key, value),
            _ => unreachable!("a batch ends with its slot"),
        }
    }
}

impl Entry {
    /// The value that readers see at `now`.
    fn read(&self, now: WallMs) -> Option<Bytes> {
        let base = self
            .base
            .as_ref()
            .filter(|(_, ends)| ends.is_none_or(|at| at > now));
        if self.operands.is_empty() {
            return base.map(|(value, _)| value.clone());
        }
        let mut value = base.map_or(Vec::new(), |(value, _)| value.to_vec());
        self.operands
            .iter()
            .for_each(|operand| value.extend_from_slice(operand));
        Some(value.into())
    }
}

impl Model {
    /// A store that holds the result of `writes` in its tables, up to `seqno`. No fault can undo them.
    pub(super) fn flushed(writes: Vec<Write>, seqno: u64) -> Self {
        let mut model = Self {
            seqno,
            ..Self::default()
        };
        for write in writes {
            change(&mut model.content, seqno, write, &mut Vec::new());
        }
        model
    }

    /// Applies a batch that has become visible.
    pub(super) fn apply(&mut self, batch: Batch) {
        let seqno_before = self.seqno;
        self.seqno += batch.writes.len() as u64;
        let mut undo = Vec::with_capacity(batch.writes.len());
        for (version, write) in (seqno_before + 1..).zip(batch.writes) {
            change(&mut self.content, version, write, &mut undo);
        }
        self.applied.push(Applied {
            attempt: batch.attempt,
            seqno_before,
            undo,
        });
    }

    /// Undoes every batch after `attempt`; returns how many.
    pub(super) fn undo_after(&mut self, attempt: u64) -> u32 {
        let mut undone = 0;
        while let Some(last) = self.applied.pop_if(|last| last.attempt > attempt) {
            undone += 1;
            self.seqno = last.seqno_before;
            for (key, old) in last.undo.into_iter().rev() {
                match old {
                    Some(old) => self.content.insert(key, old),
                    None => self.content.remove(&key),
                };
            }
        }
        undone
    }

    /// The number of the last batch that is visible; 0 when none is.
    pub(super) fn last_attempt(&self) -> u64 {
        self.applied.last().map_or(0, |last| last.attempt)
    }

    /// What readers see at `now`.
    pub(super) fn visible(&self, now: WallMs) -> BTreeMap<Bytes, Bytes> {
        let all = self.content.iter();
        all.filter_map(|(key, entry)| Some((key.clone(), entry.read(now)?)))
            .collect()
    }

    pub(super) fn get(&self, key: &[u8], now: WallMs) -> Option<Bytes> {
        self.content.get(key)?.read(now)
    }

    /// The version of `key`, if the key is visible.
    pub(super) fn version(&self, key: &[u8], now: WallMs) -> Option<u64> {
        let entry = self.content.get(key)?;
        entry.read(now).map(|_| entry.version)
    }

    /// What readers would see at `now` after `writes`.
    pub(super) fn visible_after(&self, writes: &[Write], now: WallMs) -> BTreeMap<Bytes, Bytes> {
        let mut later = Self {
            content: self.content.clone(),
            ..Self::default()
        };
        for write in writes {
            change(&mut later.content, 0, write.clone(), &mut Vec::new());
        }
        later.visible(now)
    }

    /// Resets the model to an empty store.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }
}

/// Applies `write` and records the entries that it replaced.
fn change(
    content: &mut BTreeMap<Bytes, Entry>,
    version: u64,
    write: Write,
    undo: &mut Vec<(Bytes, Option<Entry>)>,
) {
    let value = |value, ends| Entry {
        base: Some((value, ends)),
        operands: Vec::new(),
        version,
    };
    let (key, entry) = match write {
        Write::Put(key, put) => (key, Some(value(put, None))),
        Write::Expiring(key, put, at) => (key, Some(value(put, Some(at)))),
        Write::Delete(key) => (key, None),
        Write::Merge(key, operand) => {
            let mut entry = content.get(&key).cloned().unwrap_or_default();
            entry.operands.push(operand);
            entry.version = version;
            (key, Some(entry))
        }
        Write::Range(from, to) => {
            let gone: Vec<_> = (content.range(from..to))
                .map(|(key, _)| key.clone())
                .collect();
            for key in gone {
                let old = content.remove(&key);
                undo.push((key, old));
            }
            return;
        }
    };
    let old = match entry {
        Some(entry) => content.insert(key.clone(), entry),
        None => content.remove(&key),
    };
    undo.push((key, old));
}

/// The highest number in the slots of `content`; 0 when there is none.
pub(super) fn newest_slot(content: &[(Bytes, Bytes)]) -> u64 {
    let slots = content.iter().filter(|(key, _)| key.starts_with(SLOT));
    let numbers = slots.filter_map(|(_, value)| value.first_chunk());
    numbers.map(|be| u64::from_be_bytes(*be)).max().unwrap_or(0)
}

pub(super) fn slot_key(attempt: u64) -> Bytes {
    let mut key = SLOT.to_vec();
    key.push(u8::try_from(attempt % SLOTS).unwrap_or(0));
    Bytes::from(key)
}

/// The maximum number of batches with an unknown outcome.
pub(super) const UNCERTAIN_MAX: usize = 8;
const SLOTS: u64 = 16;
