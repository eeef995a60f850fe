use norikv_types::Prng;

use super::*;

const PAGE: &str = include_str!("../../../../../docs/formats/extent-store.md");

fn layout() -> Layout {
    Layout::new(512, 64)
}

/// The example on the page: a log set aside whole, and a table of two extents with two names.
fn example() -> Table {
    let mut log = Map::new(4096, true);
    log.push(Extent {
        start: 16,
        blocks: 8,
    });
    let mut table = Map::new(1500, false);
    for (start, blocks) in [(24, 1), (30, 2)] {
        table.push(Extent { start, blocks });
    }
    Table {
        generation: 7,
        objects: vec![log, table],
        names: [
            (ObjectId::log(3), 0),
            (ObjectId::table(1), 1),
            (ObjectId::table(9), 1),
        ]
        .into(),
    }
}

#[test]
fn encoding_matches_documented_example() {
    let example = PAGE
        .split("```hex")
        .nth(1)
        .and_then(|rest| rest.split("```").next());
    let shown: Vec<u8> = example
        .expect("the page has an example")
        .lines()
        .flat_map(|line| {
            let bytes = line
                .split('|')
                .next()
                .unwrap_or("")
                .split_whitespace()
                .skip(1);
            bytes.map(|byte| u8::from_str_radix(byte, 16).expect("a byte"))
        })
        .collect();
    let encoded = example_bytes();
    let used = usize::try_from(Table::bytes(2, 3, 3)).unwrap();
    let dump: Vec<_> = encoded[..used].chunks(16).collect();
    assert_eq!(shown, encoded[..used], "the encoder gives {dump:02x?}");
    assert!(encoded[used..].iter().all(|byte| *byte == 0));
}

fn example_bytes() -> Vec<u8> {
    example().encode(&layout())
}

#[test]
fn table_round_trips_with_its_free_map() {
    let (table, free) = Table::decode(&example_bytes(), &layout()).unwrap();
    assert_eq!(table, example());
    assert_eq!(free.blocks(), 64 - 16 - 11);
    assert_eq!(Table::layout(&example_bytes(), 512, 64), Some(layout()));
    assert_eq!(Table::layout(&example_bytes(), 512, 65), None);
    assert_eq!(Table::layout(&example_bytes(), 4096, 64), None);
}

#[test]
fn every_bit_flip_and_truncation_is_detected() {
    let bytes = example_bytes();
    let used = usize::try_from(Table::bytes(2, 3, 3)).unwrap();
    for bit in 0..used * 8 {
        let mut flipped = bytes.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        assert!(Table::decode(&flipped, &layout()).is_none(), "bit {bit}");
    }
    for len in 0..used {
        assert!(Table::decode(&bytes[..len], &layout()).is_none(), "{len}");
    }
}

/// A correct checksum is not enough: the content must also be consistent.
#[test]
fn inconsistent_table_with_valid_checksum_is_refused() {
    let forge = |change: &dyn Fn(&mut Vec<u8>)| {
        let mut bytes = example_bytes();
        change(&mut bytes);
        let used = usize::try_from(Table::bytes(2, 3, 3)).unwrap();
        let crc = checksum(&bytes[..used]);
        bytes[60..64].copy_from_slice(&crc.to_le_bytes());
        Table::decode(&bytes, &layout()).is_some()
    };
    assert!(forge(&|_| {}));
    let object = HEAD_LEN;
    for (what, at, byte) in [
        ("an extent in a slot", object + 13, 15),
        ("an extent over another", object + 13, 23),
        ("an empty extent", object + 21, 0),
        ("an extent beyond the device", object + 21, 60),
        ("a length beyond the extents", object + 2, 17),
        ("an unknown flag", object, 2),
        ("a name of no kind", 64 + 13 * 2 + 16 * 3, 77),
        ("a name of no object", 64 + 13 * 2 + 16 * 3 + 9, 2),
        ("an object without a name", 64 + 13 * 2 + 16 * 3 + 9, 1),
        ("more objects than there are", 48, 3),
        ("fewer names than there are", 52, 2),
        ("a later version", 8, 2),
    ] {
        assert!(!forge(&|bytes| bytes[at] = byte), "{what}");
    }
    for seed in 0..20_000 {
        let mut prng = Prng::new(seed);
        let used = Table::bytes(2, 3, 3);
        forge(&|bytes| {
            for _ in 0..=prng.clone().below(3) {
                let mut prng = prng.clone();
                let at = usize::try_from(prng.below(used)).unwrap();
                bytes[at] = u8::try_from(prng.below(256)).unwrap();
            }
        });
        prng.next_u64();
    }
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
fn format_doc_lists_every_object_kind() {
    let kinds = all_variants!(ObjectKind: Log, Table, Manifest, Meta, Incoming, Values);
    assert_eq!(kinds, ObjectKind::ALL);
    let rows = PAGE
        .lines()
        .skip_while(|line| !line.starts_with("| kind | object |"));
    let rows: Vec<_> = rows.skip(2).take_while(|line| !line.is_empty()).collect();
    assert_eq!(rows.len(), kinds.len(), "{rows:#?}");
    for (row, kind) in rows.into_iter().zip(kinds) {
        let (number, extension) = (kind as u8, kind.word());
        assert!(
            row.starts_with(&alloc::format!("| {number} |")),
            "{kind:?}: {row}"
        );
        assert!(
            row.ends_with(&alloc::format!("| `{extension}` |")),
            "{kind:?}: {row}"
        );
    }
}
