use alloc::vec;

use norikv_types::Version;

use super::*;
use crate::serving::limits::share_bytes;

fn page(keys: &[&'static str], more: bool) -> Page {
    let items = keys
        .iter()
        .map(|key| Item {
            key: Bytes::from_static(key.as_bytes()),
            value: Bytes::new(),
            version: Version::default(),
            expires_at: None,
        })
        .collect();
    Page {
        items,
        more,
        cursor: Vec::new(),
    }
}

#[test]
fn merged_cursor_covers_every_group_and_keeps_lowest_position_across_pages() {
    let at = |positions: &[(u32, u64)]| -> Vec<(GroupId, LogIndex)> {
        let position = |(group, index): &(u32, u64)| (GroupId(*group), LogIndex(*index));
        positions.iter().map(position).collect()
    };
    let mut parts = vec![page(&["b"], false), page(&[], false), page(&["a"], true)];
    let own = at(&[(0, 7), (1, 0), (2, 9)]);
    for (part, position) in parts.iter_mut().zip(&own) {
        part.cursor = vec![*position];
    }
    let mut merged = merge(parts.into_iter(), 10, u64::MAX, false);
    assert_eq!(merged.cursor, own);
    lower(&mut merged.cursor, &[]);
    assert_eq!(merged.cursor, own);
    lower(&mut merged.cursor, &at(&[(0, 8), (1, 5), (2, 3)]));
    assert_eq!(merged.cursor, at(&[(0, 7), (1, 0), (2, 3)]));
}

#[test]
fn parts_are_merged_in_byte_order() {
    let merged = merge(
        vec![
            page(&["a", "d"], false),
            page(&["b"], false),
            page(&["c"], false),
        ]
        .into_iter(),
        10,
        u64::MAX,
        false,
    );
    assert_eq!(merged, page(&["a", "b", "c", "d"], false));
}

#[test]
fn limit_truncates_the_page_and_sets_more() {
    let merged = merge(
        vec![page(&["a", "c"], false), page(&["b"], false)].into_iter(),
        2,
        u64::MAX,
        false,
    );
    assert_eq!(merged, page(&["a", "b"], true));
}

#[test]
fn merge_stops_at_the_last_key_of_an_incomplete_part() {
    let merged = merge(
        vec![
            page(&["a", "b"], true),
            page(&["c", "d"], false),
            page(&["a1", "e"], true),
        ]
        .into_iter(),
        10,
        u64::MAX,
        false,
    );
    assert_eq!(merged, page(&["a", "a1", "b"], true));
}

#[test]
fn a_group_is_asked_for_its_share_and_never_for_more_than_the_page() {
    assert_eq!(share(1_000, 1, 1_024), 16);
    assert_eq!(share(1_000, 1, 8), 172);
    assert_eq!(share(1_000, 21, 64), 426);
    assert_eq!(
        [share(10, 1, 8), share(1, 1, 1), share(1_000, 8, 8)],
        [10, 1, 1_000]
    );
    assert_eq!(share_bytes(1 << 20, 1, 1_024), 64 << 10);
    assert_eq!(share_bytes(1 << 20, 1, 8), 1 << 20);
    assert_eq!(share_bytes(100, 1, 1_024), 100);
    assert_eq!(share_bytes(1 << 20, 16, 64), 2 << 20);
    assert_eq!(share_bytes(4 << 20, 64, 64), 8 << 20);
}

#[test]
fn a_page_ends_at_its_limit_of_bytes_but_is_never_empty() {
    let merged = |bytes_max| {
        let parts = [page(&["aa", "cc"], false), page(&["bb"], false)];
        merge(parts.into_iter(), 10, bytes_max, false)
    };
    assert_eq!(merged(6), page(&["aa", "bb", "cc"], false));
    assert_eq!(merged(5), page(&["aa", "bb"], true));
    assert_eq!(merged(1), page(&["aa"], true));
}
