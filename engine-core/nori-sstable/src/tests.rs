//! The format page's tables of kinds are those of the enums.

use std::format;
use std::string::String;
use std::vec::Vec;

use crate::ValueKind;
use crate::frame::BlockKind;

const PAGE: &str = include_str!("../../../docs/formats/sstable.md");

/// The number and name of each listed variant. Does not compile unless all variants are listed.
macro_rules! all_variants {
    ($enum:ident: $($variant:ident),*) => {{
        let _exhaustive = |kind| match kind {
            $($enum::$variant)|* => (),
        };
        [$(($enum::$variant as u8, stringify!($variant).to_lowercase())),*]
    }};
}

/// The rows of the table of kinds of `what`: the number, and the name without its spaces.
fn documented(what: &str) -> Vec<(u8, String)> {
    let header = format!("| kind | {what} |");
    let rows = PAGE.lines().skip_while(|line| !line.starts_with(&header));
    let rows = rows.skip(2).take_while(|line| !line.is_empty());
    rows.map(|row| {
        let cells: Vec<_> = row.split('|').map(|cell| cell.replace(' ', "")).collect();
        (cells[1].parse().expect("a number"), cells[2].clone())
    })
    .collect()
}

#[test]
fn format_doc_lists_every_block_kind() {
    let kinds = all_variants!(
        BlockKind: Data, Index, TopIndex, Filter, Properties, RangeTombstones, Value, ValueIndex
    );
    assert_eq!(documented("block"), kinds);
}

#[test]
fn format_doc_lists_every_value_kind() {
    let kinds = all_variants!(ValueKind: Tombstone, Put, Merge, Expiring, Pointer, ExpiringPointer);
    assert_eq!(documented("entry"), kinds);
    let decoded = (0..=u8::MAX).filter_map(ValueKind::from_u8);
    assert!(
        decoded
            .map(|kind| kind as u8)
            .eq(kinds.map(|(number, _)| number))
    );
}
