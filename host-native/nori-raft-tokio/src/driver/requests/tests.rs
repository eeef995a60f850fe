use std::sync::Arc;

use tokio::sync::Semaphore;

use super::*;

const ID: RequestId = RequestId {
    session: 7,
    number: 1,
};

fn proposed_in_term_2() -> (Requests<u8>, oneshot::Receiver<Outcome<u8>>) {
    let (mut requests, (reply, answer)) = (Requests::new(), oneshot::channel());
    let request = Request {
        id: ID,
        command: Some(Bytes::new()),
        deadline: Instant::now(),
        reply,
        _room: Arc::new(Semaphore::new(1))
            .try_acquire_owned()
            .expect("it is free"),
    };
    requests.insert(request, Stage::Proposed(Term(2)));
    (requests, answer)
}

const fn in_term(term: u64) -> SnapshotMeta {
    SnapshotMeta {
        index: LogIndex(9),
        term: Term(term),
    }
}

#[test]
fn a_proposal_is_sent_again_only_after_a_later_term_is_applied() {
    let (mut requests, _answer) = proposed_in_term_2();
    requests.applied(in_term(2));
    assert!(requests.take_unsent().is_empty());
    requests.applied(in_term(3));
    assert_eq!(requests.take_unsent().len(), 1);
}

#[test]
fn answers_to_other_sessions_and_attempts_are_ignored() {
    let (mut requests, mut answer) = proposed_in_term_2();
    let other = RequestId { session: 8, ..ID };
    requests.refused(other, Term(2));
    requests.refused(ID, Term(1));
    assert!(requests.take_unsent().is_empty());
    requests.answer(other, Ok(Some(1)));
    requests.answer(ID, Ok(Some(2)));
    assert_eq!(answer.try_recv(), Ok(Ok(Some(2))));
}

#[test]
fn a_proposal_that_a_snapshot_may_hold_is_unknown() {
    let (mut requests, mut answer) = proposed_in_term_2();
    requests.skipped(in_term(3));
    assert!(matches!(answer.try_recv(), Ok(Err(error)) if error.applied == Applied::Unknown));
}

#[test]
fn a_timeout_says_no_only_after_a_refusal() {
    for (is_refused, applied) in [(false, Applied::Unknown), (true, Applied::No)] {
        let (mut requests, mut answer) = proposed_in_term_2();
        if is_refused {
            requests.refused(ID, Term(2));
        }
        requests.expire(Instant::now());
        assert!(matches!(answer.try_recv(), Ok(Err(error)) if error.applied == applied));
    }
}
