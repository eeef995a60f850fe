use alloc::vec;
use alloc::vec::Vec;

use super::*;

/// Authorisation rests on this: a key outside the common prefix would escape a token's prefixes.
#[test]
fn every_key_inside_begins_with_the_common_prefix() {
    let mut keys = vec![Vec::new()];
    for shorter in 0..21 {
        for byte in [0, 1, 0xfe, 0xff] {
            keys.push([&keys[shorter][..], &[byte]].concat());
        }
    }
    let ends = || {
        keys.iter()
            .map(|key| Some(key.clone().into()))
            .chain([None])
    };
    for from in ends() {
        for to in ends() {
            let bounds = Bounds::new(from.clone(), to);
            for key in keys.iter().filter(|key| bounds.contains(key)) {
                assert!(
                    key.starts_with(bounds.common_prefix()),
                    "{bounds:?} {key:?}"
                );
            }
        }
    }
}

#[test]
fn range_up_to_the_end_of_a_prefix_is_inside_it() {
    for (to, common) in [("a/z", "a/"), ("a0", "a/"), ("a00", "a"), ("c", "")] {
        let bounds = Bounds::new(Some("a/b".into()), Some(to.into()));
        assert_eq!(bounds.common_prefix(), common.as_bytes());
    }
}
