use std::vec;

use super::*;
use crate::Prng;

#[test]
fn truncated_and_overlong_varints_are_refused() {
    assert_eq!(read_u64(&[], 0), None);
    assert_eq!(read_u64(&[0x80], 0), None);
    assert_eq!(read_u64(&[0xff; 11], 0), None);
    assert_eq!(
        read_u64(
            &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2],
            0
        ),
        None
    );
    assert_eq!(read_u32(&[0xff, 0xff, 0xff, 0xff, 0x10], 0), None);
    assert_eq!(read_u32(&[1], 7), None);
}

#[test]
fn only_the_canonical_reader_refuses_padding() {
    for len in 2..=10 {
        let mut padded = vec![0x80; len];
        (padded[0], padded[len - 1]) = (0x85, 0);
        assert_eq!(read_u64(&padded, 0), Some((5, len)));
        assert_eq!(read_u32(&padded, 0), Some((5, len)));
        assert_eq!(read_canonical(&padded, 0), None);
    }
    assert_eq!(read_canonical(&[0], 0), Some((0, 1)));
}

#[test]
fn varints_round_trip() {
    let mut prng = Prng::new(1);
    for shift in 0..64 {
        let drawn = [(); 4].map(|()| prng.next_u64() >> shift);
        let edges = [(1 << shift) - 1, 1 << shift, u64::MAX >> shift];
        for value in drawn.into_iter().chain(edges) {
            let mut out = vec![9];
            put(&mut out, value);
            let end = out.len();
            assert_eq!(read_u64(&out, 1), Some((value, end)));
            assert_eq!(read_canonical(&out, 1), Some((value, end)));
            let small = u32::try_from(value).ok();
            assert_eq!(read_u32(&out, 1), small.map(|small| (small, end)));
        }
    }
}
