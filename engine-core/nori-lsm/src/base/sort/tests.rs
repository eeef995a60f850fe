use norikv_types::Prng;

use super::*;

#[test]
fn order_is_that_of_the_standard_stable_sort() {
    let mut prng = Prng::new(1);
    for len in 0..60 {
        let mut items = Vec::from_iter((0..len).map(|position| (prng.below(8), position)));
        let mut expected = items.clone();
        expected.sort_by_key(|(key, _)| *key);
        sort_by_key(&mut items, |(key, _)| *key);
        assert_eq!(items, expected);
    }
}
