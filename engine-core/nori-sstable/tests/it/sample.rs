//! Samples of a table.

use nori_sstable::{Compression, TableOptions, ValueKind};

use crate::common::table;

#[test]
fn sample_weighs_entries_by_their_size() {
    // One entry in fifty holds nine tenths of the bytes.
    let entry = |number: u32| {
        let length = if number.is_multiple_of(50) { 10_000 } else { 8 };
        (
            number.to_be_bytes().to_vec(),
            1,
            ValueKind::Put,
            vec![7; length],
        )
    };
    let options = TableOptions {
        compression: Compression::None,
        ..TableOptions::default()
    };
    let table = table(&(0..2_000).map(entry).collect::<Vec<_>>(), options);
    let (mut keys, mut all, mut large) = (Vec::new(), 0, 0);
    let sampled = table.sample(64, &mut |key, value, bytes| {
        keys.push(key.user.to_vec());
        all += bytes;
        large += if value.len() > 8 { bytes } else { 0 };
    });
    sampled.unwrap();
    assert!(keys.len() <= 64 && keys.is_sorted_by(|a, b| a < b));
    assert!(all.abs_diff(table.properties().data_bytes) < all / 32);
    assert!(large > all * 8 / 10, "{large} of {all}");
    table.sample(0, &mut |_, _, _| unreachable!()).unwrap();
}
