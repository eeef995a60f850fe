use super::*;
use crate::record::LogId;

const PAGE: &str = include_str!("../../../../docs/formats/wal.md");

fn header() -> SegmentHeader {
    SegmentHeader {
        bridge: true,
        recycled: true,
        uid: 0x0102_0304_0506_0708,
        number: 9,
        base: 1000,
        watermark: 900,
        predecessor: Some(SegmentName { number: 7, uid: 11 }),
        predecessor_end: 990,
        torn_end: 995,
        data_start: 1024,
        align: 512,
        reserve: 4096,
        copy_at: 512,
    }
}

fn frame() -> FrameBuf {
    let mut frame = FrameBuf::new(Kind::Group, 500, Vec::new());
    frame.push(&Outgoing::new(LogId::MAIN, b"one", None));
    frame.push(&Outgoing::new(LogId::MAIN, b"", None));
    frame.push(&Outgoing::new(LogId::MAIN, b"three", None));
    frame
}

fn decode(bytes: &[u8], uid: u64, offset: u64) -> Option<FrameHeader> {
    let (head, rest) = bytes.split_first_chunk()?;
    let header = FrameHeader::decode(head, uid, offset)?;
    let is_complete = header.len as usize == bytes.len();
    (is_complete && header.verifies(rest, uid, offset)).then_some(header)
}

#[test]
fn header_round_trips_and_detects_every_bit_flip() {
    let bytes = header().encode(0);
    assert_eq!(SegmentHeader::decode(&bytes, 9, 0), Ok(header()));
    for bit in 0..HEADER_LEN * 8 {
        let mut bad = bytes;
        bad[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(
            SegmentHeader::decode(&bad, 9, 0),
            Err(NotAHeader::Bad),
            "bit {bit}"
        );
    }
}

#[test]
fn header_with_another_segment_number_is_refused() {
    let bytes = header().encode(0);
    assert_eq!(SegmentHeader::decode(&bytes, 10, 0), Err(NotAHeader::Bad));
}

#[test]
fn header_copy_verifies_only_at_its_offset_and_segment() {
    let head = header().head();
    let copy = head[512..][..HEADER_LEN].try_into().unwrap();
    assert_eq!(SegmentHeader::decode(copy, 9, 512), Ok(header()));
    for (number, offset) in [(10, 512), (9, 0), (9, 1024)] {
        let decoded = SegmentHeader::decode(copy, number, offset);
        assert_eq!(decoded, Err(NotAHeader::Bad));
    }
}

#[test]
fn newer_format_version_is_reported() {
    let mut bytes = header().encode(0);
    bytes[4] = 3;
    let crc = checksum(header().uid, 0, &bytes[..92]);
    bytes[92..96].copy_from_slice(&crc.to_le_bytes());
    assert_eq!(
        SegmentHeader::decode(&bytes, 9, 0),
        Err(NotAHeader::Version(3))
    );
}

#[test]
fn frame_round_trips_and_detects_every_bit_flip() {
    let mut frame = frame();
    frame.finish(77, 96, 400, 64);
    let bytes = frame.bytes();
    assert_eq!(bytes.len(), 128 - 96 + 64, "padded to the unit");
    let header = decode(bytes, 77, 96).unwrap();
    assert_eq!((header.lsn, header.watermark, header.count), (500, 400, 3));
    let records = Records::new(500, &bytes[FRAME_HEADER_LEN..][..header.body as usize]);
    let records: Vec<_> = records
        .map(|record| (record.lsn, record.payload().unwrap().into_owned()))
        .collect();
    let expected: [(u64, &[u8]); 3] = [(540, b"one"), (551, b""), (559, b"three")];
    assert_eq!(
        records,
        expected.map(|(lsn, payload)| (lsn, payload.to_vec()))
    );
    for bit in 0..bytes.len() * 8 {
        let mut bad = Vec::from(bytes);
        bad[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(decode(&bad, 77, 96), None, "bit {bit}");
    }
}

#[test]
fn frame_from_another_file_or_offset_does_not_verify() {
    let mut frame = frame();
    frame.finish(77, 96, 400, STEP);
    assert!(decode(frame.bytes(), 77, 96).is_some());
    assert_eq!(decode(frame.bytes(), 78, 96), None);
    assert_eq!(decode(frame.bytes(), 77, 104), None);
}

/// Lists variants of `$enum`, and does not compile unless they are all of them.
macro_rules! all_variants {
    ($enum:ident: $($variant:ident),*) => {{
        let _exhaustive = |kind| match kind {
            $($enum::$variant)|* => (),
        };
        [$($enum::$variant),*]
    }};
}

#[test]
fn format_doc_lists_every_frame_kind() {
    let kinds = all_variants!(Kind: Group, Table, Seal, Link, Close);
    let rows = PAGE.lines().skip_while(|line| *line != "| kind | body |");
    let rows: Vec<_> = rows.skip(2).take_while(|line| !line.is_empty()).collect();
    assert_eq!(rows.len(), kinds.len(), "{rows:#?}");
    for (row, kind) in rows.into_iter().zip(kinds) {
        let name = std::format!("{kind:?}").to_lowercase();
        let start = std::format!("| `{}` {name} |", char::from(kind as u8));
        assert!(row.starts_with(&start), "{start}: {row}");
        assert_eq!(Kind::of(&[b'N', b'W', b'F', kind as u8]), Some(kind));
    }
}
