//! Finds the objects that are segments of the log.
//!
//! **Invariant: a segment is part of the log only if its predecessor names it in a link frame, or
//! if it holds a frame that was written after that link.** A bridge is part of the log only if it
//! is complete. All other segments were never part of the log.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::Cell;

use nori_env::{BlockObject, BlockStore, IoError, IoErrorKind, ObjectId};

use crate::format::{
    HEADER_LEN, Kind, NotAHeader, SegmentHeader, SegmentName, aligned, copy_at, link_target,
};
use crate::walker::Walker;
use crate::{CorruptRange, Damage, Error, LsnRange};

/// Every log object in the store, by number.
#[derive(Debug)]
pub(super) struct Inventory {
    items: Vec<Item>,
    unit: u32,
}

/// One object.
#[derive(Debug)]
pub(super) struct Item {
    pub id: ObjectId,
    pub object: Arc<dyn BlockObject>,
    /// `None`: neither the header nor its copy verifies.
    pub header: Option<SegmentHeader>,
    /// Everything after this offset is zero, as earlier walks have found. So the unused end of a
    /// preallocated segment is read only once.
    content: Cell<u64>,
}

/// One segment of the chain.
#[derive(Debug, Clone, Copy)]
pub(super) struct Piece<'a> {
    pub name: SegmentName,
    /// `None` if the object is missing.
    pub item: Option<&'a Item>,
}

impl Inventory {
    /// Reads every header.
    pub(super) fn take(store: &dyn BlockStore) -> Result<Self, Error> {
        let unit = store.geometry().unit;
        let mut items = Vec::new();
        for id in super::logs(store)? {
            if id.number > ObjectId::NUMBER_MAX {
                // The log never uses such a number, and no higher one would be left for a new
                // segment.
                return Err(Error::Corrupt(CorruptRange {
                    object: id,
                    start: 0,
                    end: 0,
                    lsns: LsnRange::new(0, 0),
                    damage: Damage::Header,
                }));
            }
            let object = store.open(id)?;
            let header = read_header(object.as_ref(), id, unit)?;
            items.push(Item {
                id,
                object,
                header,
                content: Cell::new(u64::MAX),
            });
        }
        Ok(Self { items, unit })
    }

    pub(super) fn items(&self) -> &[Item] {
        &self.items
    }

    /// A number above every number in use.
    pub(super) fn next_number(&self) -> u64 {
        self.items.last().map_or(1, |last| last.id.number + 1)
    }

    pub(super) const fn unit(&self) -> u32 {
        self.unit
    }

    /// Whether no header verifies.
    pub(super) fn is_headless(&self) -> bool {
        self.items.iter().all(|item| item.header.is_none())
    }

    /// The lowest offset at which frames may start in a segment whose header is lost. Its version
    /// is lost too, so this is the offset of version 1.
    pub(super) fn data_start_min(&self) -> u64 {
        let mut headers = self.items.iter().filter_map(|item| item.header);
        let align = headers.next().map_or(1, |header| header.align.max(1));
        aligned(HEADER_LEN as u64, align)
    }

    pub(super) fn find(&self, number: u64) -> Option<&Item> {
        let at = self
            .items
            .binary_search_by_key(&number, |item| item.id.number);
        at.ok().and_then(|at| self.items.get(at))
    }

    /// The newest segment that is part of the log; `None` if the log is new.
    pub(super) fn newest(&self) -> Result<Option<&Item>, Error> {
        for item in self.items.iter().rev() {
            if let Some(header) = &item.header
                && self.is_in_log(item, header)?
            {
                return Ok(Some(item));
            }
        }
        // No segment is part of the log, which is normal if the first open was interrupted. But if
        // no header verifies and there may be frames, the log is corrupt in several places.
        if self.is_headless() {
            for item in &self.items {
                let mut walker = Walker::new(&item.object, 0, None, 0, self.unit)?;
                let head = u64::from(copy_at(self.unit));
                let end = walker.content_end(head)?;
                // Until its header is durable, a first opening writes only to the header's units.
                if end > head || walker.has_group_magic(HEADER_LEN as u64, head)? {
                    return Err(Error::Corrupt(CorruptRange {
                        object: item.id,
                        start: 0,
                        end,
                        lsns: LsnRange::new(0, end),
                        damage: Damage::Header,
                    }));
                }
            }
        }
        Ok(None)
    }

    /// Follows the predecessors back from `newest`. Returns the chain, oldest segment first.
    pub(super) fn chain<'a>(&'a self, newest: Option<&'a Item>) -> Result<Vec<Piece<'a>>, Error> {
        let mut pieces = Vec::new();
        let mut next = newest.map(|item| Piece {
            name: SegmentName {
                number: item.id.number,
                uid: item.header.map_or(0, |header| header.uid),
            },
            item: Some(item),
        });
        while let Some(piece) = next {
            pieces.push(piece);
            let header = piece.item.and_then(|item| item.header);
            next = match header {
                Some(header) => header.predecessor.and_then(|name| self.piece(name)),
                // The predecessor is unknown. Use the next lower segment that verifies, and the
                // segments that its links lead to.
                None => {
                    let below = self.below(piece.name.number);
                    let between = self.between(below, piece.name.number)?;
                    pieces.extend(between.into_iter().rev());
                    below
                }
            };
        }
        pieces.reverse();
        Ok(pieces)
    }

    /// The segments between `from` and `to`, found by following links from `from` on. None of their
    /// headers verifies, so they are accepted only if the links lead to `to`.
    fn between(&self, from: Option<Piece<'_>>, to: u64) -> Result<Vec<Piece<'_>>, Error> {
        let mut between = Vec::new();
        let mut last = from.map(|from| from.name);
        while let Some(name) = last {
            let item = self.find(name.number);
            let Some(item) = item.filter(|item| item.id.number < to) else {
                break;
            };
            let header = item.header.filter(|header| header.uid == name.uid);
            let mut walker = match &header {
                Some(header) => self.walk(item, header)?,
                None => Walker::new(&item.object, name.uid, None, 0, self.unit)?,
            };
            let (_, link) = scan(&mut walker)?;
            last = link.filter(|link| link.number > name.number);
            if last.is_some_and(|link| link.number == to) {
                return Ok(between);
            }
            between.extend(last.map(|name| Piece {
                name,
                item: self.find(name.number),
            }));
        }
        Ok(Vec::new())
    }

    /// The segment `name`; `None` if it and all older ones were released.
    pub(super) fn piece(&self, name: SegmentName) -> Option<Piece<'_>> {
        let item = self.find(name.number);
        let oldest = self.items.first().map_or(0, |item| item.id.number);
        (item.is_some() || oldest < name.number).then_some(Piece { name, item })
    }

    fn below(&self, number: u64) -> Option<Piece<'_>> {
        let mut older = self
            .items
            .iter()
            .rev()
            .filter(|item| item.id.number < number);
        older.find_map(|item| {
            let uid = item.header?.uid;
            let name = SegmentName {
                number: item.id.number,
                uid,
            };
            Some(Piece {
                name,
                item: Some(item),
            })
        })
    }

    /// The highest verified watermark in any header, or in any frame of the two newest segments.
    /// Older frames have lower watermarks than those segments' headers.
    pub(super) fn watermark(&self, newest: Option<&Item>) -> Result<u64, Error> {
        let headers = self.items.iter().filter_map(|item| item.header);
        let mut watermark = headers.map(|header| header.watermark).max().unwrap_or(0);
        let before = newest.and_then(|item| item.header?.predecessor);
        let before = before.and_then(|name| self.named(name));
        let mut named = None;
        for item in before.into_iter().chain(newest) {
            if let Some(header) = &item.header {
                let mut walker = self.walk(item, header)?;
                let (highest, link) = scan(&mut walker)?;
                item.content.set(walker.content());
                watermark = watermark.max(highest);
                named = link;
            }
        }
        // A successor of the newest segment has a corrupt header; otherwise it would be the newest.
        // Read the watermarks of its frames.
        while let Some((name, item)) = named.and_then(|name| Some((name, self.find(name.number)?)))
        {
            let mut walker = Walker::new(&item.object, name.uid, None, 0, self.unit)?;
            let (highest, link) = scan(&mut walker)?;
            watermark = watermark.max(highest);
            named = link.filter(|link| link.number > name.number);
        }
        Ok(watermark)
    }

    /// The segments above `number` that have corrupt headers, each with its highest watermark. They
    /// are outside the chain, because no verified segment links to them.
    ///
    /// Preallocated objects, and recycled objects with their old header, are excluded. Unverified
    /// frame headers are trusted only if the device cannot read the segment header, which a crash
    /// never causes.
    pub(super) fn orphans(&self, number: u64) -> Result<Vec<(&Item, u64)>, Error> {
        let headless = |item: &&Item| item.id.number > number && item.header.is_none();
        let mut orphans = Vec::new();
        for item in self.items.iter().filter(headless) {
            let walk = |uid| Walker::new(&item.object, uid, None, 0, self.unit);
            if read_header_at(&*item.object, item.id, 0)? == Err(NotAHeader::StaleVersion1) {
                continue;
            }
            let mut synced = 0;
            for at in [0, u64::from(copy_at(self.unit))] {
                let mut bytes = [0; HEADER_LEN];
                synced = synced.max(match item.object.read_at(at, &mut bytes) {
                    Ok(()) => match SegmentHeader::unverified_uid(&bytes, item.id.number) {
                        Some(uid) => scan(&mut walk(uid)?)?.0,
                        None => 0,
                    },
                    Err(error) if error.kind == IoErrorKind::Media => {
                        walk(0)?.unverified_watermark()?
                    }
                    Err(error) if error.kind == IoErrorKind::ShortRead => 0,
                    Err(error) => return Err(error.into()),
                });
            }
            orphans.push((item, synced));
        }
        Ok(orphans)
    }

    /// A walk over all frames of a segment whose header verified.
    pub(super) fn walk(&self, item: &Item, header: &SegmentHeader) -> Result<Walker, Error> {
        let base = Some((header.base, header.data_start));
        let at = u64::from(header.data_start);
        let mut walker = Walker::new(&item.object, header.uid, base, at, self.unit)?;
        walker.set_zero_after(item.content.get());
        Ok(walker)
    }

    fn is_in_log(&self, item: &Item, header: &SegmentHeader) -> Result<bool, Error> {
        if header.bridge {
            return Ok(self.link_of(item, header, true)?.is_some());
        }
        let mut walker = self.walk(item, header)?;
        while let Some(frame) = walker.next()? {
            // The table frame is written before the segment is linked, so its watermark is lower.
            if frame.header.watermark >= header.base {
                return Ok(true);
            }
        }
        item.content.set(walker.content());
        if self.is_oldest_left(item, header) {
            return Ok(true);
        }
        let Some(before) = header.predecessor.and_then(|name| self.named(name)) else {
            return Ok(false);
        };
        let Some(before_header) = &before.header else {
            return Ok(false);
        };
        let link = self.link_of(before, before_header, before_header.bridge)?;
        Ok(link.is_some_and(|to| to.number == header.number && to.uid == header.uid))
    }

    /// Whether all older segments were released. They are released only after a frame in this
    /// segment proves that it was linked. So their absence proves the link even if that frame is
    /// corrupt. An interrupted first opening also leaves no predecessor, but then the watermark is
    /// 0.
    fn is_oldest_left(&self, item: &Item, header: &SegmentHeader) -> bool {
        let oldest = self.items.first().map(|oldest| oldest.id);
        oldest == Some(item.id) && header.predecessor.is_some() && header.watermark > 0
    }

    /// The segment with this number and uid, if its header verified.
    fn named(&self, name: SegmentName) -> Option<&Item> {
        let item = self.find(name.number)?;
        let header = item.header.as_ref()?;
        (header.uid == name.uid).then_some(item)
    }

    /// The successor that the segment links to. With `require_intact`, a link after a bad frame is ignored.
    fn link_of(
        &self,
        item: &Item,
        header: &SegmentHeader,
        require_intact: bool,
    ) -> Result<Option<SegmentName>, Error> {
        let mut walker = self.walk(item, header)?;
        let mut at = u64::from(header.data_start);
        while let Some(frame) = walker.next()? {
            if require_intact && frame.offset != at {
                return Ok(None);
            }
            at = frame.offset + u64::from(frame.header.len);
            if frame.header.kind == Kind::Link {
                return Ok(Some(link_target(frame.body)));
            }
        }
        Ok(None)
    }
}

/// The highest watermark of the frames that verify, and the successor they name.
fn scan(walker: &mut Walker) -> Result<(u64, Option<SegmentName>), Error> {
    let (mut watermark, mut link) = (0, None);
    while let Some(frame) = walker.next()? {
        watermark = watermark.max(frame.header.watermark);
        if frame.header.kind == Kind::Link {
            link = Some(link_target(frame.body));
        }
    }
    Ok((watermark, link))
}

/// The header of `object`, or its copy if the header does not verify.
pub(crate) fn read_header(
    object: &dyn BlockObject,
    id: ObjectId,
    unit: u32,
) -> Result<Option<SegmentHeader>, Error> {
    match read_header_at(object, id, 0)? {
        Ok(header) => Ok(Some(header)),
        Err(NotAHeader::Bad) => Ok(read_header_at(object, id, copy_at(unit))?.ok()),
        // The offset of the copy holds old payloads, which must not be mistaken for a header.
        Err(NotAHeader::StaleVersion1) => Ok(None),
        Err(NotAHeader::Version(version)) => Err(Error::Version {
            object: id,
            version,
        }),
    }
}

/// The header or the copy at `offset`.
pub(crate) fn read_header_at(
    object: &dyn BlockObject,
    id: ObjectId,
    offset: u32,
) -> Result<Result<SegmentHeader, NotAHeader>, IoError> {
    let mut bytes = [0; HEADER_LEN];
    match object.read_at(u64::from(offset), &mut bytes) {
        Ok(()) => Ok(SegmentHeader::decode(&bytes, id.number, offset)),
        Err(error) if matches!(error.kind, IoErrorKind::ShortRead | IoErrorKind::Media) => {
            Ok(Err(NotAHeader::Bad))
        }
        Err(error) => Err(error),
    }
}
