//! Reads durable records by position.
//!
//! **Invariant: every returned record is durable and verified.** If a segment is released while it
//! is read, the reader gets `NoRecord`, never other bytes.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use nori_env::sync::Waited;
use nori_env::{IoError, IoErrorKind, ObjectId};

use crate::format::{FRAME_HEADER_LEN, Kind, RECORD_HEADER_LEN};
use crate::record::{LogId, Record, Records, stated_len};
use crate::segment::Segment;
use crate::walker::Walker;
use crate::{CorruptRange, Damage, Error, Lsn, LsnRange, Wal};

/// An iterator over the durable records of a log, in order, starting at a given position.
///
/// It returns `None` when it reaches the durable end of the log. A later call to `next` returns any
/// records that have become durable since, so a reader can tail the log.
///
/// Each error is returned once. After [`Error::Corrupt`], the iterator continues after the corrupt
/// range. Any other error ends the iteration permanently.
#[derive(Debug)]
pub struct Iter<'a> {
    wal: &'a Wal,
    /// Records below this position are skipped.
    next: u64,
    /// The log whose records are wanted; `None`: all.
    only: Option<LogId>,
    /// The segment that is being read, and where it ended when the walk began.
    walk: Option<(Arc<Segment>, u64, Walker)>,
    /// An error has ended the iteration.
    failed: bool,
    /// The rest of the last group.
    group: vec::IntoIter<(Lsn, Vec<u8>)>,
}

impl Wal {
    /// Reads the payload of the record that starts at `lsn`.
    ///
    /// # Errors
    /// - [`Error::NoRecord`] if no record starts at `lsn`, or if the record is not durable yet or
    ///   has been released.
    /// - [`Error::Corrupt`] if the record fails verification.
    /// - [`Error::Io`] if the store fails.
    pub fn read(&self, lsn: Lsn) -> Result<Vec<u8>, Error> {
        let (held, segments) = self.readable();
        let none = Error::NoRecord { lsn, held };
        let inside = held.start <= lsn && lsn < held.end;
        let Some(segment) = segments
            .iter()
            .rev()
            .find(|segment| inside && segment.base <= lsn.0 && lsn.0 < segment.end())
        else {
            return Err(none);
        };
        let offset = segment.offset(lsn.0);
        let remaining = segment.end() - lsn.0;
        let mut head = [0; RECORD_HEADER_LEN];
        if remaining < RECORD_HEADER_LEN as u64 || lsn.0 - segment.base < FRAME_HEADER_LEN as u64 {
            return Err(none);
        }
        self.read_bytes(segment, offset, &mut head)?;
        let len = stated_len(&head);
        if len > remaining {
            return Err(none);
        }
        let mut bytes = vec![0; usize::try_from(len).unwrap_or(usize::MAX)];
        self.read_bytes(segment, offset, &mut bytes)?;
        let record = Record::parse(lsn.0, &bytes).filter(|record| record.verifies(segment.uid));
        if let Some(payload) = record.and_then(|record| record.payload()) {
            return Ok(payload.into_owned());
        }
        self.diagnose_read(segment, lsn.0, none)
            .map_err(Error::traced)
    }

    /// Returns an iterator over all durable records, oldest first. Each item is a record's start
    /// position and its payload.
    pub fn iter(&self) -> Iter<'_> {
        Iter::new(self, None, self.first_lsn())
    }

    /// Returns an iterator over the records of all logical logs that start at or after `lsn`.
    ///
    /// # Errors
    /// Returns [`Error::NoRecord`] if `lsn` has been released or is beyond the durable end of the
    /// log.
    pub fn iter_from(&self, lsn: Lsn) -> Result<Iter<'_>, Error> {
        self.iter_of(None, lsn)
    }

    /// Returns an iterator over the records of all logical logs that follow the record at `lsn`.
    /// Use it to resume reading after the last record that you processed.
    ///
    /// `lsn` is a record's start, as an iterator or a replay reports it. To read from the end
    /// position that [`append`](Self::append) returns, use [`iter_from`](Self::iter_from). That
    /// position is the start of the next record, which this method would skip.
    ///
    /// The record at `lsn` must still be in the log. So pass the same `lsn` to
    /// [`release_before`](Self::release_before), and never a later one such as the log's end.
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use nori_wal::{MemStore, Options, OsEntropy, Wal};
    /// # let store = Arc::new(MemStore::new());
    /// # let (wal, _) = Wal::open(store, Arc::new(OsEntropy), Options::default(), &mut |_| {})?;
    /// wal.append(&[b"first", b"second"])?;
    /// let (processed, _) = wal.iter().next().expect("the log has records")?;
    ///
    /// let (_, payload) = wal.iter_after(processed)?.next().expect("a record follows")?;
    /// assert_eq!(payload, b"second");
    /// # Ok::<(), nori_wal::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns [`Error::NoRecord`] if `lsn` has been released or is not durable yet.
    pub fn iter_after(&self, lsn: Lsn) -> Result<Iter<'_>, Error> {
        self.iter_after_of(None, lsn)
    }

    /// Returns an iterator over the records of the logical log `log` that start at or after `lsn`.
    ///
    /// # Errors
    /// The same as [`iter_from`](Self::iter_from).
    pub fn iter_log(&self, log: LogId, lsn: Lsn) -> Result<Iter<'_>, Error> {
        self.iter_of(Some(log), lsn)
    }

    /// Like [`iter_after`](Self::iter_after), but only for the records of the logical log `log`.
    ///
    /// # Errors
    /// The same as [`iter_after`](Self::iter_after).
    pub fn iter_log_after(&self, log: LogId, lsn: Lsn) -> Result<Iter<'_>, Error> {
        self.iter_after_of(Some(log), lsn)
    }

    fn iter_after_of(&self, only: Option<LogId>, lsn: Lsn) -> Result<Iter<'_>, Error> {
        let (held, _) = self.readable();
        if lsn < held.start || lsn >= held.end {
            return Err(Error::NoRecord { lsn, held });
        }
        // An iterator skips the records that start below its position.
        Ok(Iter::new(self, only, Lsn(lsn.0 + 1)))
    }

    fn iter_of(&self, only: Option<LogId>, lsn: Lsn) -> Result<Iter<'_>, Error> {
        let (held, _) = self.readable();
        if lsn < held.start || lsn > held.end {
            return Err(Error::NoRecord { lsn, held });
        }
        Ok(Iter::new(self, only, lsn))
    }

    fn read_bytes(&self, segment: &Segment, offset: u64, dst: &mut [u8]) -> Result<(), Error> {
        (segment.object.read_at(offset, dst))
            .map_err(|error| map_media_error(segment, offset, error).traced())
    }

    /// Determines why the bytes at `lsn` did not verify: the segment was released concurrently, no
    /// record starts there, or the enclosing frame is corrupt.
    fn diagnose_read(&self, segment: &Segment, lsn: u64, none: Error) -> Result<Vec<u8>, Error> {
        let mut walker = segment.walk_near(lsn, self.store.geometry().unit)?;
        while let Some(frame) = walker.next()? {
            if frame.header.end() > lsn {
                let starts = frame.header.lsn <= lsn && frame.header.kind == Kind::Group;
                let mut records = Records::new(frame.header.lsn, frame.body);
                let record = records.find(|record| starts && record.lsn == lsn);
                let covered = frame.header.lsn <= lsn;
                match record.and_then(|record| record.payload()) {
                    Some(payload) => return Ok(payload.into_owned()),
                    None if covered => return Err(none),
                    None => break,
                }
            }
        }
        Err(self.damaged(segment, lsn, segment.end()))
    }

    /// Builds the error for the corrupt positions `lsn..end`.
    fn damaged(&self, segment: &Segment, lsn: u64, end: u64) -> Error {
        let (held, segments) = self.readable();
        if !segments.iter().any(|live| live.number == segment.number) {
            return Error::NoRecord {
                lsn: Lsn(lsn),
                held,
            };
        }
        let offset = segment.offset(lsn);
        Error::Corrupt(CorruptRange {
            object: ObjectId::log(segment.number),
            start: offset,
            end: offset + (end - lsn),
            lsns: LsnRange::new(lsn, end),
            damage: Damage::Frame,
        })
    }
}

impl<'a> Iter<'a> {
    fn new(wal: &'a Wal, only: Option<LogId>, lsn: Lsn) -> Self {
        Self {
            wal,
            next: lsn.0,
            only,
            walk: None,
            failed: false,
            group: Vec::new().into_iter(),
        }
    }

    /// Waits up to `timeout` for the log to change. To tail the log, call this whenever the
    /// iterator returns `None`.
    ///
    /// Returns immediately if there are durable records to read. Returns [`Waited::Idle`] if the
    /// log accepts no more records, if no other thread could append any, or if an error has ended
    /// the iteration.
    pub fn wait(&self, timeout: Option<Duration>) -> Waited {
        if self.failed {
            return Waited::Idle;
        }
        let ticket = self.wal.park.ticket();
        let state = self.wal.state.lock();
        if self.group.len() > 0 || state.durable > self.next {
            return Waited::Woken;
        }
        if state.check().is_err() {
            return Waited::Idle;
        }
        drop(state);
        self.wal.park.wait(ticket, timeout, &mut || false)
    }

    /// Reads the next group that holds a wanted record; `false` at the durable end.
    fn fill(&mut self) -> Result<bool, Error> {
        loop {
            let Some((segment, end, walker)) = &mut self.walk else {
                if !self.enter()? {
                    return Ok(false);
                }
                continue;
            };
            let (segment, end) = (Arc::clone(segment), *end);
            if self.next >= end {
                // The walk covered only what was durable when it began; there may be more by now.
                self.walk = None;
                continue;
            }
            let frame = walker
                .next()
                .map_err(|error| map_media_error(&segment, 0, error))?;
            let Some(frame) = frame else {
                return Err(self.wal.damaged(&segment, self.next, end));
            };
            let (lsn, frame_end) = (frame.header.lsn, frame.header.end());
            if frame_end <= self.next {
                continue;
            }
            if lsn > self.next {
                return Err(self.wal.damaged(&segment, self.next, lsn));
            }
            let mut wanted = Vec::new();
            if frame.header.kind == Kind::Group {
                let records = Records::new(lsn, frame.body);
                for record in records.filter(|record| record.lsn >= self.next) {
                    if self.only.is_none_or(|only| only == record.log) {
                        let payload = record.payload().expect("the frame verified");
                        wanted.push((Lsn(record.lsn), payload.into_owned()));
                    }
                }
            }
            self.next = frame_end;
            self.group = wanted.into_iter();
            if self.group.len() > 0 {
                return Ok(true);
            }
        }
    }

    /// Finds the segment that holds the next position.
    fn enter(&mut self) -> Result<bool, Error> {
        let (held, segments) = self.wal.readable();
        if self.next >= held.end.0 {
            return Ok(false);
        }
        let unit = self.wal.store.geometry().unit;
        let segment = segments.iter().find(|segment| self.next < segment.end());
        match segment {
            Some(segment) if segment.base <= self.next => {
                let end = segment.end();
                let walker = segment.walk_near(self.next, unit)?;
                self.walk = Some((Arc::clone(segment), end, walker));
                Ok(true)
            }
            // The records here were lost to corruption before the log was opened.
            Some(successor) if self.next >= held.start.0 => Err(Error::Corrupt(CorruptRange {
                object: ObjectId::log(successor.number),
                start: 0,
                end: 0,
                lsns: LsnRange::new(self.next, successor.base),
                damage: Damage::Missing,
            })),
            _ => Err(Error::NoRecord {
                lsn: Lsn(self.next),
                held,
            }),
        }
    }
}

impl Iterator for Iter<'_> {
    type Item = Result<(Lsn, Vec<u8>), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(record) = self.group.next() {
            return Some(Ok(record));
        }
        if self.failed {
            return None;
        }
        match self.fill() {
            Ok(true) => self.group.next().map(Ok),
            Ok(false) => None,
            Err(error) => {
                self.walk = None;
                match &error {
                    Error::Corrupt(range) if range.lsns.end.0 > self.next => {
                        self.next = range.lsns.end.0;
                    }
                    _ => self.failed = true,
                }
                Some(Err(error.traced()))
            }
        }
    }
}

/// Reports bytes that the device cannot read as corruption, with their position.
fn map_media_error(segment: &Segment, offset: u64, error: IoError) -> Error {
    if error.kind != IoErrorKind::Media {
        return error.into();
    }
    let lsn = segment.base + offset.saturating_sub(u64::from(segment.data_start));
    Error::Corrupt(CorruptRange {
        object: ObjectId::log(segment.number),
        start: offset,
        end: offset,
        lsns: LsnRange::new(lsn, segment.end()),
        damage: Damage::Frame,
    })
}
