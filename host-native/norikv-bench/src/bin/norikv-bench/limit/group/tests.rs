use super::Group;

#[test]
fn a_put_is_acknowledged_once_when_any_two_nodes_have_synced_it() {
    for [first, second, third] in [[0, 1, 2], [2, 0, 1], [1, 2, 0]] {
        let mut group = Group::new();
        group.put(b"a", 'a');
        assert_eq!(group.cut().unwrap(), "a");
        assert_eq!(group.synced(first, 1), []);
        assert_eq!(group.synced(first, 1), [], "one node counts once");
        assert_eq!(group.synced(second, 1), ['a']);
        assert_eq!(group.synced(third, 1), []);
    }
}

#[test]
fn puts_that_arrive_during_a_sync_form_one_batch_that_needs_its_own_majority() {
    let mut group = Group::new();
    group.put(b"a", 'a');
    group.cut().unwrap();
    group.put(b"b", 'b');
    group.put(b"c", 'c');
    assert_eq!(group.cut(), None);
    group.synced(0, 1);
    assert_eq!(group.synced(1, 1), ['a']);
    assert_eq!(group.cut().unwrap(), "bc");
    assert_eq!(group.synced(0, 2), []);
    assert_eq!(group.synced(2, 1), [], "it has only the first batch");
    assert_eq!(group.synced(2, 2), ['b', 'c']);
    assert_eq!(group.cut(), None);
}
