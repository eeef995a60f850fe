use super::*;

#[test]
fn waiting_transfers_are_admitted_in_order_as_slots_free_up() {
    let mut queue = TransferQueue::default();
    for key in [5, 3, 9, 1] {
        queue.enter(key);
    }
    assert_eq!(
        (queue.admit(2), queue.admit(2), queue.admit(2)),
        (Some(5), Some(3), None)
    );
    assert!(queue.is_streaming(5) && queue.has_waiting());
    queue.enter(3);
    queue.leave(9);
    queue.leave(5);
    assert_eq!((queue.admit(2), queue.admit(2)), (Some(1), None));
    assert!(!queue.has_waiting());
}

#[test]
fn transfer_that_yields_its_slot_goes_to_the_back() {
    let mut queue = TransferQueue::default();
    for key in [1, 2, 3] {
        queue.enter(key);
    }
    assert_eq!(queue.admit(1), Some(1));
    queue.leave(1);
    queue.enter(1);
    assert_eq!(queue.admit(1), Some(2));
    queue.leave(2);
    assert_eq!(queue.admit(1), Some(3));
    queue.leave(3);
    assert_eq!(queue.admit(1), Some(1));
}

#[test]
fn limit_of_zero_still_admits_one_transfer() {
    let mut queue = TransferQueue::default();
    queue.enter(7);
    assert_eq!(queue.admit(0), Some(7));
}
