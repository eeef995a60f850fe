use alloc::collections::BTreeMap;

use norikv_types::Prng;

use super::*;

#[test]
fn dense_and_sparse_maps_agree_with_a_tree() {
    let groups = Vec::from_iter((0..6).map(GroupId).chain([GroupId::MAP]));
    let (mut map, mut tree, mut prng) = (GroupMap::new(), BTreeMap::new(), Prng::new(1));
    for step in 0..1_000 {
        let group = groups[usize::try_from(prng.below(7)).unwrap()];
        if prng.below(3) == 0 {
            assert_eq!(map.remove(group), tree.remove(&group));
        } else {
            map.insert(group, step);
            tree.insert(group, step);
        }
        assert!(map.iter().eq(&tree));
        for &group in &groups {
            assert_eq!(map.get(group), tree.get(&group));
            let later = tree.range(group..).map(|(_, value)| value);
            assert!(map.values_from(group).eq(later));
        }
    }
}
