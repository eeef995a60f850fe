use super::*;

fn gap(start: u32, end: u32, at: u64) -> Gap {
    Gap {
        start: Bytes::copy_from_slice(&start.to_be_bytes()),
        end: Bytes::copy_from_slice(&end.to_be_bytes()),
        at: SeqNo(at),
        now: WallMs(0),
        entries: 0,
    }
}

fn found_at(gaps: &Gaps, key: u32) -> Option<u64> {
    let gap = gaps.around(&key.to_be_bytes(), SeqNo::MAX, WallMs(0));
    gap.map(|gap| gap.at.0)
}

#[test]
fn newer_gap_replaces_only_the_part_that_it_overlaps() {
    let gaps = Gaps::default();
    gaps.remember(gap(10, 40, 1));
    gaps.remember(gap(20, 30, 3));
    gaps.remember(gap(25, 35, 2));
    let found = [10, 19, 20, 29, 30, 39].map(|key| found_at(&gaps, key));
    assert_eq!(found, [1, 1, 3, 3, 1, 1].map(Some));
    assert_eq!([9, 40].map(|key| found_at(&gaps, key)), [None, None]);
}

#[test]
fn memory_is_bounded() {
    let gaps = Gaps::default();
    for number in 0..20_000 {
        gaps.remember(gap(2 * number, 2 * number + 3, number.into()));
        assert_eq!(found_at(&gaps, 2 * number), Some(number.into()));
    }
    let known = gaps.0.lock();
    assert_eq!(known.bytes, known.gaps.iter().map(Gap::bytes).sum());
    assert!(known.bytes < BYTES_MAX.get() + 4 * GAP_BYTES);
}
