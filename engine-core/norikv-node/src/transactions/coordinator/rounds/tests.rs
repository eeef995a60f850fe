use norikv_types::Prng;

use super::*;

const COUNT: usize = 64;

/// Prepares all participants, of which the `locked` ones succeed only by waiting, and the `large` ones
/// only in a round of at most four. Returns the numbers of rounds and of prepares.
fn prepare_all(locked: &[usize], large: &[usize]) -> (usize, usize) {
    let mut rounds = Rounds::new(COUNT);
    let mut prepared = [false; COUNT];
    let mut round_count = 0;
    let mut prepare_count = 0;
    while prepared.contains(&false) {
        let round = rounds.next(COUNT, |position| prepared[position]);
        prepared[round.release_from..].fill(false);
        round_count += 1;
        prepare_count += round.participants.len();
        assert!(round_count <= 4 * COUNT, "the attempt starves");
        for &position in &round.participants {
            if round.waits {
                let holds_lower = (0..COUNT).all(|other| prepared[other] == (other < position));
                assert!(
                    holds_lower && round.participants.len() == 1,
                    "it could deadlock"
                );
            }
            if locked.contains(&position) && !round.waits {
                rounds.note_conflict();
            } else if large.contains(&position) && round.participants.len() > 4 {
                assert!(rounds.note_too_large());
            } else {
                prepared[position] = true;
            }
        }
    }
    (round_count, prepare_count)
}

#[test]
fn rounds_depend_on_conflicts_and_not_on_groups() {
    assert_eq!(prepare_all(&[], &[]), (1, 64));
    assert_eq!(prepare_all(&[0], &[]).0, 3);
    assert_eq!(prepare_all(&[40], &[]), (3, 64 + 24));
}

#[test]
fn large_value_costs_one_prepare() {
    assert_eq!(prepare_all(&[], &[7]), (2, 65));
}

#[test]
fn any_contention_costs_a_few_prepares_per_group() {
    for seed in 0..200 {
        let mut prng = Prng::new(seed);
        let [locked, large] = [(); 2].map(|()| {
            let percent = prng.below(101);
            Vec::from_iter((0..COUNT).filter(|_| prng.below(100) < percent))
        });
        let (_, prepares) = prepare_all(&locked, &large);
        assert!(prepares <= 8 * COUNT, "seed {seed}: {prepares} prepares");
    }
}
