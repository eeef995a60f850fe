//! Walks the chain: replays records, reports corruption and finds the end.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::format::{FrameBuf, Kind, SegmentName, link_target};
use crate::lsn::UNKNOWN_EXTENT;
use crate::record::Records;
use crate::segment::Segment;
use crate::walker::Walker;
use crate::{CorruptRange, Damage, Error, Lsn, LsnRange, OpenMode};

use super::inventory::{Inventory, Item, Piece};
use super::{LogEnd, Replayed};

/// What the walk over the chain found.
#[derive(Debug)]
pub(super) struct Replay<'a> {
    inventory: &'a Inventory,
    mode: OpenMode,
    /// Everything below was proven durable.
    pub watermark: u64,
    /// Every frame below this position was replayed or reported.
    pub at: u64,
    pub uncertain: Option<LsnRange>,
    pub corrupt: Vec<CorruptRange>,
    /// The number of corrupt ranges that were already passed to the callback.
    emitted_count: usize,
    pub clean: bool,
    pub records: u64,
    /// Copies of the frames at and above the watermark.
    pub carried: Vec<FrameBuf>,
    /// The newest piece whose header verified.
    pub last: Option<SegmentName>,
    /// Every segment walked, oldest first.
    pub pieces: Vec<Arc<Segment>>,
    /// The successor that the last frame named.
    link: Option<SegmentName>,
    /// The end of the log was found; everything after it is ignored.
    ended: bool,
    /// The number of the last piece walked, if it is missing, truncated or without a valid part.
    lost: Option<u64>,
}

impl<'a> Replay<'a> {
    pub(super) const fn new(inventory: &'a Inventory, mode: OpenMode, watermark: u64) -> Self {
        Self {
            inventory,
            mode,
            watermark,
            at: 0,
            uncertain: None,
            corrupt: Vec::new(),
            emitted_count: 0,
            clean: false,
            records: 0,
            carried: Vec::new(),
            last: None,
            pieces: Vec::new(),
            link: None,
            ended: false,
            lost: None,
        }
    }

    /// Replays the segments of `chain`, and then the successors of its last segment.
    pub(super) fn run(
        &mut self,
        chain: Vec<Piece<'a>>,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<(), Error> {
        self.walk(chain, replay)?;
        self.emit_corrupt(replay);
        Ok(())
    }

    /// Passes the new corrupt ranges to `replay`.
    fn emit_corrupt(&mut self, replay: &mut dyn FnMut(Replayed<'_>)) {
        for range in self.corrupt.iter().skip(self.emitted_count) {
            replay(Replayed::Corrupt(*range));
        }
        self.emitted_count = self.corrupt.len();
    }

    fn walk(
        &mut self,
        chain: Vec<Piece<'a>>,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<(), Error> {
        let Some(oldest) = chain.first() else {
            self.clean = true;
            return self.check_coverage();
        };
        let base = oldest
            .item
            .and_then(|item| item.header)
            .map(|header| header.base);
        self.at = base.unwrap_or(0);
        // Older frames were released, so they had been synced.
        self.watermark = self.watermark.max(self.at);
        let mut later = chain.iter().skip(1);
        for piece in &chain {
            #[cfg(feature = "mutants")]
            if super::mutants::stops_replay(self.pieces.len()) {
                break;
            }
            let next = later
                .next()
                .map(|next| next.item.and_then(|item| item.header));
            // Frames at or above the next base are cut. Without a valid next header, this piece
            // ends with its last frame.
            let last = next.is_none();
            self.piece(
                piece,
                next.flatten().map(|header| header.base),
                last,
                replay,
            )?;
        }
        // A successor of the newest segment has a corrupt header; otherwise it would be the newest.
        while let Some(name) = self.link.take().filter(|_| !self.ended) {
            let item = self.inventory.find(name.number);
            self.piece(&Piece { name, item }, None, true, replay)?;
        }
        self.check_coverage()
    }

    /// No segment links to a bridge, and only the bridge links to the segment after it. If the
    /// headers of both are corrupt, the chain ends before them as if they had never been written.
    /// Their frame headers still show how far the log was synced.
    fn orphans(&mut self) -> Result<(), Error> {
        let last = self.last.map_or(0, |name| name.number);
        for (item, synced) in self.inventory.orphans(last)? {
            if synced > self.at {
                self.clean = false;
                let extent = item.object.len()?;
                // An unverified watermark must not use up the range of positions.
                let end = synced.min(self.at + UNKNOWN_EXTENT);
                self.report(item.id, 0, extent, end, Damage::Header)?;
            }
        }
        Ok(())
    }

    /// Checks that every frame below the watermark was replayed or reported, and that every frame
    /// above it was copied for the bridge. A gap is corruption that no single segment shows, for
    /// example after a disk lied about a sync.
    fn check_coverage(&mut self) -> Result<(), Error> {
        self.orphans()?;
        let carried: u64 = self.carried.iter().map(FrameBuf::unpadded_len).sum();
        let (end, damage) = if self.at < self.watermark {
            (self.watermark, Damage::Missing)
        } else if self.at != self.watermark + carried {
            (self.at, Damage::Frame)
        } else {
            return Ok(());
        };
        let known = (self.inventory.items().iter())
            .filter_map(|item| Some((item.header?.watermark, item.id)))
            .max_by_key(|(watermark, _)| *watermark);
        let object = known.map_or(nori_env::ObjectId::log(0), |(_, id)| id);
        self.at = self.at.min(self.watermark);
        self.report(object, 0, 0, end, damage)
    }

    /// The oldest position that is held.
    pub(super) fn first(&self) -> u64 {
        let mut bases = self.pieces.iter().map(|segment| segment.base);
        bases
            .find(|base| *base < self.watermark)
            .unwrap_or(self.watermark)
    }

    pub(super) const fn end(&self) -> LogEnd {
        match (self.lost, self.last) {
            (Some(segment), _) => LogEnd::Lost { segment },
            (None, Some(last)) => LogEnd::Present {
                segment: last.number,
                lsn: Lsn(self.at),
            },
            (None, None) => LogEnd::Absent,
        }
    }

    fn piece(
        &mut self,
        piece: &Piece<'a>,
        limit: Option<u64>,
        last: bool,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<(), Error> {
        let linked = self.link.take();
        let Some(item) = piece.item else {
            self.lost = Some(piece.name.number);
            let object = nori_env::ObjectId::log(piece.name.number);
            let end = limit.unwrap_or(self.at + UNKNOWN_EXTENT);
            return self.report(object, 0, 0, end, Damage::Missing);
        };
        let header = item.header.filter(|header| header.uid == piece.name.uid);
        let walker = match &header {
            Some(header) => {
                if header.base > self.at {
                    // The previous segment is missing frames: it ends before this segment's base.
                    let missing = linked.map_or(piece.name.number, |name| name.number);
                    let missing = nori_env::ObjectId::log(missing);
                    self.report(missing, 0, 0, header.base, Damage::Missing)?;
                }
                self.inventory.walk(item, header)?
            }
            None => {
                let (uid, unit) = (piece.name.uid, self.inventory.unit());
                Walker::new(&item.object, uid, None, 0, unit)?
            }
        };
        self.last = Some(piece.name);
        self.frames(item, piece.name, walker, limit, last, replay)
    }

    fn frames(
        &mut self,
        item: &'a Item,
        name: SegmentName,
        mut walker: Walker,
        limit: Option<u64>,
        last: bool,
        replay: &mut dyn FnMut(Replayed<'_>),
    ) -> Result<(), Error> {
        let header = item.header.filter(|header| header.uid == name.uid);
        let mut segment = header.map(|header| {
            let object = Arc::clone(&item.object);
            let extent = walker.extent();
            Segment::new(
                name.number,
                name.uid,
                header.base,
                header.data_start,
                object,
                extent,
            )
        });
        // Where the next frame is expected.
        let mut offset = header.map_or(0, |header| u64::from(header.data_start));
        loop {
            let limit_reached = limit.is_some_and(|limit| self.at >= limit);
            if limit_reached || self.ended {
                break;
            }
            let Some(frame) = walker.next()? else {
                self.tail(item, &mut walker, header.is_none(), offset, limit, last)?;
                break;
            };
            let lsn = frame.header.lsn;
            if limit.is_some_and(|limit| lsn >= limit) {
                self.tail(item, &mut walker, header.is_none(), offset, limit, last)?;
                break;
            }
            if self.pieces.is_empty() && segment.is_none() {
                // Without a header, only this frame shows where the log begins. Any earlier frames
                // were lost with the header.
                let first = self.inventory.data_start_min();
                self.at = lsn.saturating_sub(frame.offset.saturating_sub(first));
            }
            if lsn < self.at {
                // An older segment already covered this position.
                offset = frame.offset + u64::from(frame.header.len);
                continue;
            }
            if frame.offset != offset || lsn > self.at {
                let damage = if header.is_none() && offset == 0 {
                    Damage::Header
                } else {
                    Damage::Frame
                };
                let (found, end) = (frame.offset, frame.header.end());
                if lsn > self.watermark && self.at >= self.watermark {
                    // A torn tail: valid frames after the first bad frame are ignored.
                    self.end_torn(self.at, end);
                    break;
                }
                let known = lsn.min(self.watermark.max(self.at));
                self.report(item.id, offset, found, known.max(self.at), damage)?;
                if lsn > self.watermark {
                    self.end_torn(self.watermark, end);
                    break;
                }
            }
            if segment.is_none() {
                let start = u32::try_from(frame.offset).unwrap_or(u32::MAX);
                let (object, extent) = (Arc::clone(&item.object), 0);
                let new = Segment::new(name.number, name.uid, lsn, start, object, extent);
                segment = Some(new);
            }
            self.emit_corrupt(replay);
            let kind = frame.header.kind;
            match kind {
                Kind::Group => {
                    for record in Records::new(lsn, frame.body) {
                        self.records += 1;
                        if let Some(segment) = &segment {
                            segment.note(record.log, record.lsn + record.len());
                        }
                        replay(Replayed::Record {
                            lsn: Lsn(record.lsn),
                            log: record.log,
                            payload: &record.payload().expect("the frame verified"),
                        });
                    }
                }
                Kind::Table => replay(Replayed::Table(frame.body)),
                Kind::Link => self.link = Some(link_target(frame.body)),
                Kind::Seal | Kind::Close => {}
            }
            self.clean = kind == Kind::Close;
            let end = frame.header.end();
            if lsn >= self.watermark {
                self.carried
                    .push(FrameBuf::copy_of(&frame.header, frame.body));
            }
            if let Some(segment) = &segment {
                segment.advance(lsn, end);
            }
            offset = frame.offset + u64::from(frame.header.len);
            self.at = end;
        }
        let is_truncated = header.is_some_and(|header| walker.extent() < header.reserve);
        self.lost = (segment.is_none() || is_truncated).then_some(name.number);
        self.pieces.extend(segment.map(Arc::new));
        Ok(())
    }

    /// Handles the rest of a segment in which no further frame verifies. Below the watermark this
    /// is corruption. Above the watermark it is the end of the log.
    fn tail(
        &mut self,
        item: &Item,
        walker: &mut Walker,
        headless: bool,
        offset: u64,
        limit: Option<u64>,
        last: bool,
    ) -> Result<(), Error> {
        if self.link.is_some() || (limit.is_none() && !last) {
            return Ok(()); // It is whole, or the next piece tells where it begins.
        }
        let bad_to = limit.unwrap_or(self.watermark);
        if self.at < bad_to {
            let end = (offset + (bad_to - self.at)).min(walker.extent());
            self.report(item.id, offset, end.max(offset), bad_to, Damage::Frame)?;
            if limit.is_none() {
                self.ended = true;
            }
            return Ok(());
        }
        let reserve = item.header.map_or(0, |header| header.reserve);
        if walker.extent() < reserve {
            // The segment's length was durable before it was linked, so another program truncated
            // it.
            let end = self.at + reserve.saturating_sub(offset);
            self.report(item.id, walker.extent(), reserve, end, Damage::Frame)?;
        } else if headless && offset == 0 {
            // The segment was linked, but no part of it verifies.
            let end = self.at + walker.extent().max(UNKNOWN_EXTENT);
            self.report(item.id, 0, walker.extent(), end, Damage::Header)?;
        } else if last && limit.is_none() && !self.clean {
            self.uncertain = self.torn(item, walker, offset)?;
        }
        Ok(())
    }

    /// The torn tail after the last frame, if there is one.
    fn torn(
        &self,
        item: &Item,
        walker: &mut Walker,
        offset: u64,
    ) -> Result<Option<LsnRange>, Error> {
        if let Some((_, len)) = walker.half.iter().find(|(start, _)| *start == offset) {
            return Ok(Some(LsnRange::new(self.at, self.at + len)));
        }
        let recycled = item.header.is_none_or(|header| header.recycled);
        if !recycled {
            let end = walker.content_end(offset)?;
            return Ok((end > offset).then(|| LsnRange::new(self.at, self.at + (end - offset))));
        }
        // The rest of a recycled object holds stale bytes. Only a frame header with this position
        // is evidence of a torn write.
        let remaining = walker.extent().saturating_sub(offset);
        let is_torn = remaining >= 16 && {
            let bytes = walker.bytes(offset, 16)?;
            Kind::of(bytes).is_some() && crate::format::u64_at(bytes, 8) == self.at
        };
        Ok(is_torn.then(|| LsnRange::new(self.at, self.at + remaining)))
    }

    fn end_torn(&mut self, start: u64, end: u64) {
        self.at = start;
        self.uncertain = Some(LsnRange::new(start, end));
        self.clean = false;
        self.ended = true;
    }

    /// Handles bad bytes below the watermark. Strict mode returns an error; salvage mode records
    /// the range and skips it.
    fn report(
        &mut self,
        object: nori_env::ObjectId,
        start: u64,
        end: u64,
        lsn_end: u64,
        damage: Damage,
    ) -> Result<(), Error> {
        let range = CorruptRange {
            object,
            start,
            end,
            lsns: LsnRange::new(self.at, lsn_end),
            damage,
        };
        let is_strict = self.mode == OpenMode::Strict;
        #[cfg(feature = "mutants")]
        let is_strict = is_strict && !super::mutants::skips_bad_records();
        if is_strict {
            return Err(Error::Corrupt(range));
        }
        self.corrupt.push(range);
        self.at = lsn_end;
        if lsn_end > self.watermark {
            // Rewritten frames have no gaps, so the frames before this range stay where they are.
            self.carried.clear();
            self.watermark = lsn_end;
        }
        Ok(())
    }
}
