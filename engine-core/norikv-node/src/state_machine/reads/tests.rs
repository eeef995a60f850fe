use bytes::Bytes;
use norikv_types::{LogIndex, Term};

use super::*;

#[test]
fn increment_needs_the_timer_of_its_key() {
    let (group, key) = (GroupId(0), Bytes::from_static(b"k"));
    let timer = timer_key(group, &key);
    let command = Command::new(Operation::Increment { key, by: 1 }, None);
    let entry = Entry {
        index: LogIndex(1),
        term: Term(1),
        payload: Payload::Command(command.encode()),
    };
    let sessions = Sessions::new(1);
    assert!(reads_only_cached(group, &entry, &sessions, |_| true));
    assert!(!reads_only_cached(group, &entry, &sessions, |key| key != timer));
}
