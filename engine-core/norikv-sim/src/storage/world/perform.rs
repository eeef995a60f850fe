//! Executes each operation of the workload and checks its result.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::Clock;
use nori_lsm::{Error, Iter, SeqNo};

use super::{Checked, FaultFired, World};
use crate::storage::StorageViolation;
use crate::storage::invariant::reads::{check_pair, check_value};
use crate::storage::life::{HeldIterator, HeldSnapshot};
use crate::storage::model::Batch;
use crate::storage::operation::{Drawn, Ends, KeyRange, Operation, contains};
use crate::storage::write::Write;

impl World<'_> {
    pub(super) fn perform(&mut self, operation: Operation) -> Checked {
        match operation {
            Operation::Write { writes, stalling } => {
                let writes = self.now(writes);
                self.write(writes, stalling)
            }
            Operation::CompareAndSet { right } => self.compare_and_set(right),
            Operation::Transact {
                keys,
                range,
                writes,
                other,
            } => {
                let (writes, other) = (self.now(writes), other.map(|other| self.now(other)));
                self.transact(&keys, range.as_ref(), &writes, other)
            }
            Operation::Copy { backup } => self.copy(backup),
            Operation::Get { key, snapshot } => self.get(&key, snapshot),
            Operation::Scan {
                range,
                snapshot,
                ends,
                limit,
            } => self.scan(&range, snapshot, ends, limit),
            Operation::TakeSnapshot => {
                self.take_snapshot();
                Ok(())
            }
            Operation::DropSnapshot(nth) => {
                let snapshots = &mut self.life().snapshots;
                if let Some(nth) = index(nth, snapshots.len()) {
                    snapshots.swap_remove(nth);
                }
                Ok(())
            }
            Operation::OpenIterator { range, snapshot } => {
                self.open_iterator(&range, snapshot);
                Ok(())
            }
            Operation::MoveIterator {
                nth,
                forward,
                count,
            } => self.move_iterator(nth, forward, count),
            Operation::Rotate => {
                self.life().lsm.rotate();
                Ok(())
            }
            Operation::Flush => {
                let lsm = self.lsm();
                let (flushed, fired) = self.track_faults(|_| lsm.flush());
                match flushed {
                    Ok(()) => Ok(()),
                    Err(error) => self.check_error("flush", fired, &error),
                }
            }
            Operation::TakeJob => {
                self.take_job();
                Ok(())
            }
            Operation::StepJob { nth, budget } => self.step_job(nth, budget),
            Operation::DropJob(nth) => {
                let jobs = &mut self.life().jobs;
                if let Some(nth) = index(nth, jobs.len()) {
                    jobs.swap_remove(nth);
                }
                Ok(())
            }
            Operation::Settle if self.armed.is_none() => self.settle(),
            Operation::Settle => Ok(()),
            Operation::Reopen { close } => self.restart(close),
        }
    }

    fn now(&self, writes: Vec<Drawn>) -> Vec<Write> {
        let now = self.clock.wall();
        writes.into_iter().map(|write| write.at(now)).collect()
    }

    pub(super) fn write(&mut self, writes: Vec<Write>, stalling: bool) -> Checked {
        self.attempts += 1;
        let mut batch = Batch::new(self.attempts, writes);
        let write_batch = batch.to_write_batch();
        if self.config.misremember == Some(self.attempts) {
            batch.forget_first();
        }
        let lsm = self.lsm();
        let (written, fired) = self.track_faults(|_| {
            if stalling {
                lsm.write(write_batch)
            } else {
                lsm.try_write(write_batch)
            }
        });
        self.written(batch, written, fired, stalling)
    }

    /// Handles the result of writing `batch`.
    pub(super) fn written(
        &mut self,
        batch: Batch,
        written: Result<SeqNo, Error>,
        fired: FaultFired,
        stalling: bool,
    ) -> Checked {
        match written {
            Ok(seqno) => {
                let attempt = batch.attempt;
                self.model.uncertain.push_back(batch);
                self.resolve()?;
                self.counters.writes += 1;
                if self.must_reopen {
                    return Ok(());
                }
                if self.model.last_attempt() != attempt {
                    return Err(StorageViolation::NotVisible { attempt });
                }
                same_seqno(seqno.0, self.model.seqno)
            }
            Err(Error::Stalled) if !stalling => {
                self.attempts -= 1;
                self.resolve()
            }
            Err(error) => {
                self.counters.writes_failed += 1;
                if matches!(error, Error::Log(_)) {
                    self.model.uncertain.push_back(batch);
                } else {
                    // Nothing was written, so reuse the batch number. Otherwise later batches would
                    // wrap around to the slot keys of batches whose outcome is still unknown.
                    self.attempts -= 1;
                }
                self.check_error("write", fired, &error)?;
                self.resolve()
            }
        }
    }

    /// Determines which of the batches with an unknown outcome have become visible.
    pub(super) fn resolve(&mut self) -> Checked {
        let lsm = self.lsm();
        let visible = lsm.visible_seqno().0;
        if visible == self.model.seqno {
            return Ok(());
        }
        let mut seen = Vec::new();
        for (nth, batch) in self.model.uncertain.iter().enumerate() {
            let (key, value) = batch.slot();
            match lsm.get(key) {
                Ok(got) if got.as_ref() == Some(value) => seen.push(nth),
                Ok(_) => {}
                Err(_) => {
                    // The next open reads all data and resolves the batches.
                    self.must_reopen = true;
                    return Ok(());
                }
            }
        }
        let last = seen.last().map_or(0, |last| last + 1);
        let settled: Vec<_> = self.model.uncertain.drain(..last).collect();
        for (nth, batch) in settled.into_iter().enumerate() {
            if seen.contains(&nth) {
                self.model.apply(batch);
            }
        }
        same_seqno(visible, self.model.seqno)
    }

    fn get(&mut self, key: &Bytes, snapshot: Option<u32>) -> Checked {
        let held = snapshot.and_then(|nth| index(nth, self.life().snapshots.len()));
        let lsm = self.lsm();
        let (got, fired) = self.track_faults(|world| match held {
            Some(nth) => lsm.get_at(key, &world.life().snapshots[nth].snapshot),
            None => lsm.get(key),
        });
        match got {
            Ok(got) => {
                self.counters.reads += 1;
                self.trace.update(got.as_deref().unwrap_or_default());
                match held {
                    Some(nth) => {
                        let content = &self.life().snapshots[nth].content;
                        check_value("get in a snapshot", key, got.as_ref(), content.get(key))
                    }
                    None => {
                        let expected = self.model.get(key, self.clock.wall());
                        check_value("get", key, got.as_ref(), expected.as_ref())
                    }
                }
            }
            Err(error) => {
                self.counters.read_errors += 1;
                self.check_error("get", fired, &error)
            }
        }
    }

    fn scan(&mut self, range: &KeyRange, snapshot: Option<u32>, ends: Ends, limit: u32) -> Checked {
        let mut held = self.iterator(range, snapshot);
        for nth in 0..limit {
            let forward = match ends {
                Ends::Front => true,
                Ends::Back => false,
                Ends::Both => nth % 3 != 1,
            };
            match self.advance(&mut held, forward)? {
                Moved::On => {}
                Moved::End | Moved::Failed => break,
            }
        }
        Ok(())
    }

    fn take_snapshot(&mut self) {
        let content = self.model.visible(self.clock.wall());
        let life = self.life();
        if life.snapshots.len() >= SNAPSHOTS_MAX {
            life.snapshots.remove(0);
        }
        let snapshot = life.lsm.snapshot();
        life.snapshots.push(HeldSnapshot { snapshot, content });
    }

    fn iterator(&mut self, range: &KeyRange, snapshot: Option<u32>) -> HeldIterator {
        let held = snapshot.and_then(|nth| index(nth, self.life().snapshots.len()));
        let within = |content: &alloc::collections::BTreeMap<Bytes, Bytes>| -> VecDeque<_> {
            let all = content.iter().filter(|(key, _)| contains(range, key));
            all.map(|(key, value)| (key.clone(), value.clone()))
                .collect()
        };
        match held {
            Some(nth) => {
                let life = self.life();
                let held = &life.snapshots[nth];
                HeldIterator {
                    iter: life.lsm.iter(range.clone(), &held.snapshot),
                    left: within(&held.content),
                }
            }
            None => {
                let left = within(&self.model.visible(self.clock.wall()));
                let lsm = &self.life().lsm;
                HeldIterator {
                    iter: lsm.iter(range.clone(), &lsm.snapshot()),
                    left,
                }
            }
        }
    }

    fn open_iterator(&mut self, range: &KeyRange, snapshot: Option<u32>) {
        let iterator = self.iterator(range, snapshot);
        let iterators = &mut self.life().iterators;
        if iterators.len() >= ITERATORS_MAX {
            iterators.remove(0);
        }
        iterators.push(iterator);
    }

    fn move_iterator(&mut self, nth: u32, forward: bool, count: u32) -> Checked {
        let iterators = &mut self.life().iterators;
        let Some(nth) = index(nth, iterators.len()) else {
            return Ok(());
        };
        let mut held = iterators.swap_remove(nth);
        for _ in 0..count {
            match self.advance(&mut held, forward)? {
                Moved::On => {}
                Moved::End | Moved::Failed => return Ok(()),
            }
        }
        self.life().iterators.push(held);
        Ok(())
    }

    /// Advances the iterator by one pair, and compares the result with the model.
    fn advance(
        &mut self,
        held: &mut HeldIterator,
        forward: bool,
    ) -> Result<Moved, StorageViolation> {
        let step = |iter: &mut Iter| if forward { iter.next() } else { iter.prev() };
        let (got, fired) = self.track_faults(|_| step(&mut held.iter));
        match got {
            Ok(got) => {
                self.counters.reads += 1;
                let expected = if forward {
                    held.left.pop_front()
                } else {
                    held.left.pop_back()
                };
                check_pair("an iterator", got.as_ref(), expected.as_ref())?;
                Ok(if got.is_some() { Moved::On } else { Moved::End })
            }
            Err(error) => {
                self.counters.read_errors += 1;
                self.check_error("an iterator", fired, &error)?;
                Ok(Moved::Failed)
            }
        }
    }

    fn take_job(&mut self) {
        if self.life().jobs.is_empty() {
            self.jobs_met_small_disk = self.capacity_limit_until.is_some();
        }
        let life = self.life();
        if life.jobs.len() < JOBS_MAX
            && let Some(job) = life.lsm.next_job()
        {
            life.jobs.push(job);
        }
    }

    fn step_job(&mut self, nth: u32, budget: u64) -> Checked {
        let life = self.life();
        let Some(nth) = index(nth, life.jobs.len()) else {
            self.take_job();
            return Ok(());
        };
        let mut job = life.jobs.swap_remove(nth);
        let (stepped, fired) = self.track_faults(|_| job.step(budget));
        match stepped {
            Ok(nori_lsm::JobState::More) => {
                self.life().jobs.push(job);
                Ok(())
            }
            Ok(nori_lsm::JobState::Done) => {
                match job.kind() {
                    nori_lsm::JobKind::Flush => self.counters.flushes += 1,
                    nori_lsm::JobKind::Compaction => self.counters.compactions += 1,
                    nori_lsm::JobKind::Collect
                    | nori_lsm::JobKind::Sync
                    | nori_lsm::JobKind::Scrub => {}
                }
                Ok(())
            }
            // The job may have failed earlier, when a stalled writer stepped it.
            Err(_) if self.life().had_io_error => Ok(()),
            Err(Error::Reserve { .. }) if self.jobs_met_small_disk => Ok(()),
            Err(error) => self.check_error("a job", fired, &error),
        }
    }
}

/// The result of advancing an iterator.
enum Moved {
    On,
    End,
    Failed,
}

fn same_seqno(got: u64, expected: u64) -> Checked {
    if got == expected {
        Ok(())
    } else {
        Err(StorageViolation::WrongSeqno { got, expected })
    }
}

fn index(nth: u32, len: usize) -> Option<usize> {
    usize::try_from(nth).ok()?.checked_rem(len)
}

const JOBS_MAX: usize = 3;
const SNAPSHOTS_MAX: usize = 3;
const ITERATORS_MAX: usize = 3;
