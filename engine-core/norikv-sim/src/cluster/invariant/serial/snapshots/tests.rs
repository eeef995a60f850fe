//! Pages that show a state of two groups, and pages that show none.

use alloc::vec;
use alloc::vec::Vec;

use nori_raft::{Entry, Payload};
use norikv_node::command::{Command, Decided, Operation, Outcome};
use norikv_protocol::{
    Call, Consistency, Continuity, Cut, Expect, FirstPage, GroupPosition, Item, Page, Response,
    Resume, Scan, SnapshotId, SnapshotPage, SnapshotScan,
};
use norikv_types::{GroupId, LogIndex, NodeId, Term, Version, WallMs};

use super::Snapshot;
use crate::cluster::invariant::{Floor, Invariants};

#[test]
fn later_write_without_an_earlier_one_is_rejected() {
    let mut logs = Logs::new();
    let ([old_a, old_b], sent_at) = (logs.put_both(None), logs.step());
    let [new_a, new_b] = logs.put_both(None);
    assert!(logs.accepts(sent_at, &[&old_a, &old_b], [1, 1]));
    assert!(logs.accepts(sent_at, &[&new_a, &old_b], [2, 1]));
    assert!(logs.accepts(sent_at, &[&new_a, &new_b], [2, 2]));
    assert!(!logs.accepts(sent_at, &[&old_a, &new_b], [1, 2]));
    assert!(
        !logs.accepts(logs.step(), &[&old_a, &old_b], [1, 1]),
        "stale"
    );
    assert!(!logs.accepts(sent_at, &[&new_a], [2, 0]), "incomplete");
    assert!(
        !logs.accepts(sent_at, &[&new_b, &new_a], [2, 2]),
        "unsorted"
    );
    assert!(
        !logs.accepts(sent_at, &[&old_a, &old_b], [2, 1]),
        "a watch would miss a write"
    );
}

#[test]
fn expiries_are_unordered_only_between_two_writes() {
    let mut logs = Logs::new();
    let ([a, b], sent_at) = (logs.put_both(Some(100)), logs.step());
    assert!(!logs.accepts(sent_at, &[&b], [1, 1]), "early");
    logs.tick(0, 100);
    logs.tick(1, 100);
    assert!(logs.accepts(sent_at, &[&b], [2, 1]));
    assert!(logs.accepts(sent_at, &[&a], [1, 2]));
    let new_b = logs.put(1, None);
    assert!(logs.accepts(sent_at, &[&new_b], [2, 3]));
    assert!(!logs.accepts(sent_at, &[&a, &new_b], [1, 3]));
}

#[test]
fn second_page_shows_a_later_write_only_if_the_first_pinned_nothing() {
    let unpinned = Resume::FirstPage(FirstPage {
        after: None,
        item_count: 1,
        digest: 0,
    });
    let accepts = |resume: &Resume, changes_first_page: bool| {
        let mut logs = Logs::new();
        let [a, _] = logs.put_both(None);
        let (mut snapshot, mut first) = (None, last_page(&[&a], [1, 1]));
        (first.page.more, first.resume) = (true, Some(resume.clone()));
        assert!(logs.accepts_page(&mut snapshot, (&request(), logs.step()), &first));
        if changes_first_page {
            logs.put(0, None);
        }
        let mut second = last_page(&[&logs.put(1, None)], [1, 2]);
        second.continuity = Continuity::Same;
        let mut request = request().with_resume(first.resume);
        request.scan.after = Some(a.key);
        logs.accepts_page(&mut snapshot, (&request, logs.step()), &second)
    };
    assert!(accepts(&unpinned, false));
    assert!(!accepts(&unpinned, true));
    assert!(!accepts(&PINNED, false));
}

#[test]
fn strict_scan_never_continues_on_a_new_snapshot() {
    for is_strict in [false, true] {
        let request = request().with_resume(Some(PINNED)).strict(is_strict);
        let is_accepted =
            Logs::new().accepts_page(&mut None, (&request, 0), &last_page(&[], [0, 0]));
        assert_eq!(is_accepted, !is_strict);
    }
}

#[test]
fn cut_may_omit_an_earlier_entry_only_if_that_changes_no_key() {
    let mut logs = Logs::new();
    logs.put(0, None);
    logs.tick(0, 100);
    logs.put(1, None);
    let is_cut = |indexes| {
        let position = |(group, index)| GroupPosition::new(group, index, WallMs(0));
        let cut = Response::Cut(cursor(indexes).into_iter().map(position).collect());
        (logs
            .checks
            .answered(&Call::Cut(Cut::Moment), &Floor::new(), &cut))
        .is_ok()
    };
    assert!(is_cut([2, 1]) && is_cut([1, 1]));
    assert!(!is_cut([0, 1]));
}

/// The logs of two groups, with one of [`KEYS`] in each.
struct Logs {
    checks: Invariants,
    last_indexes: [u64; 2],
}

impl Logs {
    fn new() -> Self {
        Self {
            checks: Invariants::new(1, 2),
            last_indexes: [0; 2],
        }
    }

    fn put_both(&mut self, ttl_ms: Option<u64>) -> [Item; 2] {
        [0, 1].map(|group| self.put(group, ttl_ms))
    }

    /// A TTL counts from the time 0.
    fn put(&mut self, group: u8, ttl_ms: Option<u64>) -> Item {
        let key = KEYS[usize::from(group)];
        let put = Operation::Put {
            key: key.into(),
            value: "v".into(),
            expect: Expect::Any,
            ttl_ms,
        };
        Item {
            key: key.into(),
            value: "v".into(),
            version: self.apply(group, put, 0),
            expires_at: ttl_ms.map(WallMs),
        }
    }

    fn tick(&mut self, group: u8, now: u64) {
        self.apply(group, Operation::Expire { keys: Vec::new() }, now);
    }

    fn apply(&mut self, group: u8, operation: Operation, now: u64) -> Version {
        let last_index = &mut self.last_indexes[usize::from(group)];
        *last_index += 1;
        let mut command = Command::new(operation, None);
        command.timestamp = WallMs(now);
        let entry = Entry {
            term: Term(1),
            index: LogIndex(*last_index),
            payload: Payload::Command(command.encode()),
        };
        let version = entry.version();
        let decided = Decided::new(version, Outcome::Written { version });
        let checked = (self.checks).decided(NodeId(1), GroupId(group.into()), &[entry], &[decided]);
        assert_eq!(checked, Ok(()));
        version
    }

    fn step(&self) -> u64 {
        self.checks.serial.step
    }

    /// Whether a scan may have this single page.
    fn accepts(&self, sent_at: u64, items: &[&Item], indexes: [u64; 2]) -> bool {
        self.accepts_page(&mut None, (&request(), sent_at), &last_page(items, indexes))
    }

    fn accepts_page(
        &self,
        snapshot: &mut Option<Snapshot>,
        request: (&SnapshotScan, u64),
        response: &SnapshotPage,
    ) -> bool {
        (self.checks.check_snapshot_page(snapshot, request, response)).is_ok()
    }
}

fn request() -> SnapshotScan {
    SnapshotScan::new(Scan::new("".into(), 10, Consistency::Linearizable))
}

fn last_page(items: &[&Item], indexes: [u64; 2]) -> SnapshotPage {
    SnapshotPage {
        page: Page {
            items: items.iter().copied().cloned().collect(),
            more: false,
            cursor: cursor(indexes),
        },
        resume: None,
        continuity: Continuity::New,
    }
}

fn cursor([first, second]: [u64; 2]) -> Vec<(GroupId, LogIndex)> {
    vec![
        (GroupId(0), LogIndex(first)),
        (GroupId(1), LogIndex(second)),
    ]
}

const KEYS: [&str; 2] = ["a{hot}", "b{tur}"];
const PINNED: Resume = Resume::Pinned(SnapshotId(1));
