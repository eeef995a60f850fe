use nori_raft::Payload;
use norikv_test_support::budget;
use norikv_types::{Prng, Term};

use super::*;

fn entry(index: u64, term: u64) -> Entry {
    Entry {
        term: Term(term),
        index: LogIndex(index),
        payload: Payload::Noop,
    }
}

/// Indexes and terms.
fn indexes_and_terms<'a>(entries: impl Iterator<Item = &'a Entry>) -> Vec<(u64, u64)> {
    entries.map(|entry| (entry.index.0, entry.term.0)).collect()
}

#[test]
fn runs_agree_with_a_btree_map_model() {
    for seed in budget::sample(0..200) {
        let mut prng = Prng::new(seed);
        let (mut runs, mut map) = (Runs::default(), BTreeMap::new());
        let mut next = 1 + prng.below(2_000);
        for step in 0..60 {
            let index = 1 + prng.below(next + 3);
            match prng.below(8) {
                0..4 => {
                    for _ in 0..prng.below(700) {
                        runs.insert(Lsn(step), entry(next, step));
                        map.insert(next, step);
                        next += 1;
                    }
                }
                4 => {
                    for index in index..index + prng.below(9) {
                        runs.insert(Lsn(step), entry(index, step));
                        map.insert(index, step);
                        next = next.max(index + 1);
                    }
                }
                5 => {
                    let from = next - prng.below(next);
                    runs.cut(LogIndex(from));
                    map.split_off(&from);
                }
                6 => {
                    let up_to = prng.below(next / 2 + 1);
                    runs.release(LogIndex(up_to));
                    map = map.split_off(&(up_to + 1));
                }
                _ => {
                    let up_to = index + prng.below(1_500);
                    let range = IndexRange {
                        from: LogIndex(index),
                        up_to: LogIndex(up_to),
                    };
                    let part = map.range(index..=up_to);
                    let part: Vec<_> = part.map(|(index, term)| (*index, *term)).collect();
                    assert_eq!(indexes_and_terms(runs.range(range)), part, "seed {seed}");
                    if prng.below(3) == 0 {
                        runs.remove(range);
                        map.retain(|held, _| !(index..=up_to).contains(held));
                    }
                }
            }
            let term = runs.get(LogIndex(index)).map(|entry| entry.term.0);
            assert_eq!(term, map.get(&index).copied(), "seed {seed}");
            assert_eq!(runs.len(), map.len(), "seed {seed}");
            let all: Vec<_> = map.iter().map(|(index, term)| (*index, *term)).collect();
            assert!(runs.iter().all(|(lsn, entry)| lsn.0 == entry.term.0));
            let found = indexes_and_terms(runs.iter().map(|(_, entry)| entry));
            assert_eq!(found, all, "seed {seed}");
        }
        let all: Vec<_> = map.into_iter().collect();
        assert_eq!(
            indexes_and_terms(runs.into_entries().iter()),
            all,
            "seed {seed}"
        );
    }
}
