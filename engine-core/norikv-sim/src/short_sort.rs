//! Sorts the short lists of a run.
//!
//! The standard library's stable sort adds 4 kB of code for each caller, and every visitor of the page
//! downloads the simulator.

use core::cmp::Ordering;

/// A stable insertion sort. Its time grows with the square of the length.
pub(crate) fn by<T>(list: &mut [T], order: impl Fn(&T, &T) -> Ordering) {
    for next in 1..list.len() {
        let mut at = next;
        while at > 0 && order(&list[at], &list[at - 1]).is_lt() {
            list.swap(at, at - 1);
            at -= 1;
        }
    }
}

pub(crate) fn by_key<T, K: Ord>(list: &mut [T], key: impl Fn(&T) -> K) {
    by(list, |one, other| key(one).cmp(&key(other)));
}

#[test]
fn equal_keys_keep_their_order() {
    let mut list = [(2, 'a'), (1, 'b'), (2, 'c'), (0, 'd'), (1, 'e')];
    by_key(&mut list, |(key, _)| *key);
    assert_eq!(list.map(|(_, name)| name), ['d', 'b', 'e', 'a', 'c']);
}
