//! Checks conditional writes: compare-and-set and transactions.
//!
//! **Invariant: a writer must get a conflict if data that it read has changed. It must not get a
//! conflict unless that data was written.** If a write left the value unchanged, either result is
//! correct.

use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::Clock;
use nori_lsm::{Error, SeqNo};

use super::{Checked, World};
use crate::storage::StorageViolation;
use crate::storage::invariant::reads::{check_pair, check_value};
use crate::storage::model::{Batch, slot_key};
use crate::storage::operation::{KeyRange, contains};
use crate::storage::write::Write;

impl World<'_> {
    /// Runs a compare-and-set on the batch's slot key. It expects the current version if `right` is
    /// set, and otherwise a wrong one.
    pub(super) fn compare_and_set(&mut self, right: bool) -> Checked {
        self.attempts += 1;
        let batch = Batch::new(self.attempts, Vec::new());
        let (key, value) = batch.slot();
        let version = self.model.version(key, self.clock.wall()).map(SeqNo);
        let expected = match (right, version) {
            (true, version) => version,
            (false, Some(_)) => None,
            (false, None) => Some(SeqNo(1)),
        };
        let lsm = self.lsm();
        let (set, fired) = self.track_faults(|_| lsm.compare_and_set(key, expected, Some(value)));
        let all_resolved = self.model.uncertain.is_empty();
        match set {
            Err(Error::Conflict) if right && all_resolved => {
                Err(spurious_conflict("a compare-and-set"))
            }
            Err(Error::Conflict) => {
                self.attempts -= 1;
                self.counters.conflicts += 1;
                self.resolve()
            }
            Ok(_) if !right && all_resolved => Err(StorageViolation::NoConflict {
                what: "a compare-and-set",
            }),
            Err(error) if !matches!(error, Error::Log(_)) => {
                self.attempts -= 1;
                self.check_error("a compare-and-set", fired, &error)?;
                self.resolve()
            }
            set => {
                let batch = batch.clone();
                self.written(batch, set, fired, true)
            }
        }
    }

    /// Runs a transaction that reads `keys` and `range` and writes `writes`. The concurrent batch
    /// `other` is written before the commit.
    pub(super) fn transact(
        &mut self,
        keys: &[Bytes],
        range: Option<&KeyRange>,
        writes: &[Write],
        other: Option<Vec<Write>>,
    ) -> Checked {
        let lsm = self.lsm();
        let mut transaction = lsm.transaction();
        let now = self.clock.wall();
        for key in keys {
            let (got, fired) = self.track_faults(|_| transaction.get(key));
            match got {
                Ok(got) => {
                    let expected = self.model.get(key, now);
                    check_value("a transaction", key, got.as_ref(), expected.as_ref())?;
                }
                Err(error) => return self.check_error("a transaction", fired, &error),
            }
        }
        for write in writes {
            write.add_to_transaction(&mut transaction);
        }
        if let Some(range) = range {
            let expected = self.model.visible_after(writes, now);
            let mut expected = expected.into_iter().filter(|(key, _)| contains(range, key));
            let mut iter = transaction.iter(range.clone());
            loop {
                let (got, fired) = self.track_faults(|_| iter.next());
                match got {
                    Ok(got) => {
                        check_pair(
                            "a transaction's range",
                            got.as_ref(),
                            expected.next().as_ref(),
                        )?;
                        if got.is_none() {
                            break;
                        }
                    }
                    Err(error) => return self.check_error("a transaction's range", fired, &error),
                }
            }
        }
        let reads = self.reads_of(keys, range);
        let was_resolved = self.model.uncertain.is_empty();
        let slot = Write::Put(slot_key(self.attempts + 1), Bytes::new());
        let may_conflict = other.is_some()
            && other.iter().flatten().chain([&slot]).any(|write| {
                keys.iter().any(|key| write.writes(key))
                    || range.is_some_and(|range| write.may_write_in(range))
            });
        if let Some(other) = other {
            self.write(other, true)?;
        }
        if self.must_reopen || self.disk.is_off() {
            return Ok(());
        }
        let all_resolved = was_resolved && self.model.uncertain.is_empty();
        let must_conflict = self.reads_of(keys, range) != reads;
        self.attempts += 1;
        let batch = Batch::new(self.attempts, Vec::from(writes));
        let (key, value) = batch.slot();
        transaction.put(key, value);
        let (committed, fired) = self.track_faults(|_| transaction.commit());
        match committed {
            Err(Error::Conflict) if !may_conflict && !must_conflict && all_resolved => {
                Err(spurious_conflict("a transaction"))
            }
            Err(Error::Conflict) => {
                self.attempts -= 1;
                self.counters.conflicts += 1;
                self.resolve()
            }
            Ok(_) if must_conflict => Err(StorageViolation::NoConflict {
                what: "a transaction",
            }),
            // A read failed before the batch was written, so the batch's number can be reused.
            Err(error) if !matches!(error, Error::Log(_)) => {
                self.attempts -= 1;
                self.check_error("a transaction", fired, &error)?;
                self.resolve()
            }
            committed => {
                self.counters.transactions += u64::from(committed.is_ok());
                self.written(batch, committed, fired, true)
            }
        }
    }

    /// The current version of every key that the transaction read.
    fn reads_of(&self, keys: &[Bytes], range: Option<&KeyRange>) -> Vec<(Bytes, Option<u64>)> {
        let now = self.clock.wall();
        let version = |key: &Bytes| (key.clone(), self.model.version(key, now));
        let mut all: Vec<_> = keys.iter().map(version).collect();
        if let Some(range) = range {
            let visible = self.model.visible(now);
            all.extend(
                visible
                    .keys()
                    .filter(|key| contains(range, key))
                    .map(version),
            );
        }
        all
    }
}

const fn spurious_conflict(what: &'static str) -> StorageViolation {
    StorageViolation::ConflictForNothing { what }
}
