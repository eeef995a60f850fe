//! What the simulator cannot show: costs, limits and bytes. It compares the semantics with a model.

mod costs;
mod freeing;
mod golden;
mod jumps;
mod limits;
mod steps;

use core::cell::Cell;
use core::task::Poll;
use std::format;
use std::rc::Rc;
use std::vec::Vec;

use bytes::Bytes;
use norikv_protocol::namespace::{
    Delete, KeyRange, LeaseId, Put, Range, RangePage, Read, Settings, Status, Step, Txn,
};

use super::layout::Table;
use super::*;
use crate::ports::namespace::{Findings, Lookup, NamespaceQuery};
use crate::response::WorkResult;
use crate::state_machine::tests::{GROUP, MapCursor, MapView};
use crate::state_machine::view::{Cursor, GroupState};

/// One namespace in a store that counts what is read.
struct Fixture {
    name: Name,
    stored: MapView,
    record: GroupRecord,
    /// The format of its next entries.
    rules: Rules,
    reads: Rc<Reads>,
    counts: KnownCounts,
}

/// The records that were looked up or visited.
struct Reads {
    head: Bytes,
    changes: core::ops::Range<Bytes>,
    besides_head: Cell<u64>,
    /// Only changes have values.
    of_values: Cell<u64>,
}

struct CountingCursor(MapCursor, Rc<Reads>);

impl Reads {
    fn note(&self, key: &[u8]) {
        let is_change = *self.changes.start <= *key && *key < *self.changes.end;
        self.besides_head
            .update(|count| count + u64::from(*key != *self.head));
        self.of_values.update(|count| count + u64::from(is_change));
    }
}

impl StateView for Fixture {
    type Cursor = CountingCursor;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, PortError> {
        self.reads.note(key);
        self.stored.get(key)
    }

    fn range(&self, from: Bytes, to: Bytes) -> CountingCursor {
        CountingCursor(self.stored.range(from, to), Rc::clone(&self.reads))
    }

    fn group(&self, _: GroupId) -> Result<GroupState, PortError> {
        let (record, is_indexed) = (self.record, false);
        Ok(GroupState { record, is_indexed })
    }
}

impl Cursor for CountingCursor {
    fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        Ok(self.0.next()?.inspect(|(key, _)| self.1.note(key)))
    }

    fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        Ok(self.0.prev()?.inspect(|(key, _)| self.1.note(key)))
    }

    fn key_after_range(&self) -> Option<Bytes> {
        self.0.key_after_range()
    }
}

impl Fixture {
    fn new(settings: Settings) -> Self {
        Self::under(Rules::Format8, settings)
    }

    fn under(rules: Rules, settings: Settings) -> Self {
        let name: Name = "ns".parse().unwrap();
        let layout = Layout::new(GROUP, &name);
        let mut fixture = Self {
            name,
            stored: MapView::default(),
            record: GroupRecord::default(),
            rules,
            counts: KnownCounts::default(),
            reads: Rc::new(Reads {
                head: layout.head(),
                changes: layout.table(Table::Changes),
                besides_head: Cell::new(0),
                of_values: Cell::new(0),
            }),
        };
        let is_loading = false;
        fixture.must(Write::Create {
            settings,
            is_loading,
        });
        fixture
    }

    /// Applies an entry. Returns its result, and how many records it has written besides the head.
    fn run(&mut self, op: NamespaceOp) -> (Result<Reply, Rejection>, usize) {
        self.record.applied.index = self.record.applied.index.next();
        let mut changes = Changes::default();
        let entry = (GROUP, self.record, self.rules.max(op.oldest_rules()));
        let response = apply(self, &mut changes, entry, &self.name, op).unwrap();
        self.stored.write(&changes);
        let written = changes.iter().filter(|(key, _)| **key != self.reads.head);
        (response.result, written.count())
    }

    #[track_caller]
    fn must(&mut self, write: Write) -> Reply {
        self.run(NamespaceOp::Write(write)).0.unwrap()
    }

    /// Stores the keys with these numbers, many in each revision.
    fn fill(&mut self, numbers: core::ops::Range<u64>, value: &Bytes, lease: LeaseId) {
        let puts = Vec::from_iter(numbers.map(|number| put(number, value, lease)));
        for steps in puts.chunks(100) {
            self.must(txn(steps));
        }
    }

    /// Does the leader's maintenance. Returns the number of entries that it has taken.
    fn maintain(&mut self) -> u64 {
        let mut entries = 0;
        while let Some(op) = self.plan() {
            self.run(op).0.unwrap();
            entries += 1;
        }
        entries
    }

    /// The leader's next entry of maintenance.
    fn plan(&self) -> Option<NamespaceOp> {
        let (index, now) = (self.record.applied.index, self.record.timestamp);
        let mut no_changes = Changes::default();
        let store = Store::new(self, &mut no_changes, Layout::new(GROUP, &self.name));
        match Namespace::load(store, index, now)
            .unwrap()
            .plan_sweep()
            .unwrap()
        {
            Findings::Sweep(sweep) => sweep.map(NamespaceOp::Sweep),
            Findings::Free(sweep) => Some(NamespaceOp::Free(sweep)),
            other => panic!("{other:?}"),
        }
    }

    fn revision(&self) -> Revision {
        self.try_read(Read::Status).unwrap().revision
    }

    fn try_read(&self, read: Read) -> Result<Response, PortError> {
        self.read_in_steps(read, || {})
    }

    fn read_in_steps(
        &self,
        read: Read,
        mut after_step: impl FnMut(),
    ) -> Result<Response, PortError> {
        let wanted = NamespaceQuery {
            lookup: Lookup::Client(self.name.clone(), read),
            now: self.record.timestamp,
            continuation: None,
        };
        let mut progress = Progress::default();
        loop {
            let step = query(self, GROUP, &wanted, &self.counts, &mut progress)?;
            after_step();
            match step {
                Poll::Pending => {}
                Poll::Ready(WorkResult::Client(norikv_protocol::Response::Namespace(response))) => {
                    return Ok(*response);
                }
                Poll::Ready(other) => panic!("{other:?}"),
            }
        }
    }

    fn try_page(&self, range: Range) -> Result<RangePage, Rejection> {
        let page_bytes = u32::MAX;
        let response = self.try_read(Read::Range { range, page_bytes });
        match response.unwrap().result? {
            Reply::Page(page) => Ok(page),
            other => panic!("{other:?}"),
        }
    }

    fn status(&self) -> Status {
        match self.try_read(Read::Status).unwrap().result {
            Ok(Reply::Status(status)) => status,
            other => panic!("{other:?}"),
        }
    }

    /// The records that were read since the last call, besides the head, and how many had values.
    fn take_reads(&self) -> (u64, u64) {
        (self.reads.besides_head.take(), self.reads.of_values.take())
    }
}

const VALUE: Bytes = Bytes::from_static(b"value");

fn key(number: u64) -> Bytes {
    format!("key-{number:06}").into()
}

fn put(number: u64, value: &Bytes, lease: LeaseId) -> Step {
    let mut put = Put::new(key(number), value.clone());
    put.lease = Some(lease);
    Step::Put(put)
}

fn delete(keys: KeyRange) -> Step {
    Step::Delete(Delete::new(keys))
}

fn txn(steps: &[Step]) -> Write {
    Write::Txn(Txn::new(Vec::new(), steps.to_vec(), Vec::new()))
}

fn settings(quota_bytes: u64, retention_ms: u64) -> Settings {
    let mut settings = Settings::default();
    (settings.quota_bytes, settings.retention_ms) = (quota_bytes, retention_ms);
    settings
}

#[test]
fn missing_change_is_corruption_and_not_an_absent_key() {
    let mut fixture = Fixture::new(Settings::default());
    for _ in 0..3 {
        fixture.must(txn(&[put(0, &VALUE, 0)]));
    }
    let (layout, intact) = (Layout::new(GROUP, &fixture.name), fixture.stored.clone());
    for revision in 2..=4 {
        fixture.stored = intact.clone();
        (fixture.stored.0).remove(&layout.change(Position::start_of(revision)));
        let (mut range, page_bytes) = (Range::new(KeyRange::ALL), u32::MAX);
        range.revision = Some(2);
        let history = norikv_protocol::namespace::Changes::new(Position::start_of(2));
        for read in [Read::Range { range, page_bytes }, Read::Changes(history)] {
            let error = fixture.try_read(read).unwrap_err();
            assert_eq!(error.kind, crate::PortErrorKind::Corrupt, "{error}");
        }
    }
}

#[test]
fn delayed_sweep_keeps_a_compacted_revision_unless_the_history_is_too_large() {
    let mut fixture = Fixture::new(settings(10_000, 3_600_000));
    let overwrite = |fixture: &mut Fixture, times| {
        for _ in 0..times {
            fixture.must(txn(&[put(0, &VALUE, 0)]));
        }
    };
    let is_readable = |fixture: &mut Fixture| {
        fixture.maintain();
        let (mut range, page_bytes) = (Range::new(KeyRange::ALL), u32::MAX);
        range.revision = Some(2);
        let response = fixture.try_read(Read::NextPage { range, page_bytes });
        response.unwrap().result.is_ok()
    };
    overwrite(&mut fixture, 3);
    fixture.must(Write::Compact(4));
    for _ in 0..10 {
        fixture.record.timestamp.0 += 59_000;
        assert!(is_readable(&mut fixture));
        fixture.must(Write::DelaySweep);
    }
    let (stored, record) = (fixture.stored.clone(), fixture.record);
    fixture.record.timestamp.0 += 60_000;
    assert!(!is_readable(&mut fixture));

    (fixture.stored, fixture.record) = (stored, record);
    overwrite(&mut fixture, 300);
    fixture.must(Write::DelaySweep);
    assert!(!is_readable(&mut fixture));
}

#[test]
fn import_of_format_7_adds_the_microseconds_since_2025() {
    const NOW_MS: u64 = 1_800_000_000_000;
    let import = |revision: Revision, now_ms: u64| {
        let mut fixture = Fixture::under(Rules::Format7, Settings::default());
        fixture.record.timestamp = WallMs(now_ms);
        fixture.must(Write::Drop { id: LogIndex(1) });
        let (settings, is_loading) = (Settings::default(), true);
        fixture.must(Write::Create {
            settings,
            is_loading,
        });
        let (id, loads) = (fixture.status().id, 0);
        fixture.must(Write::Open {
            id,
            loads,
            revision,
        });
        fixture.status().compacted
    };
    // The source may itself be an import, and have been recovered since.
    let recovered = import(1_000, NOW_MS) + (1 << 40);
    for backup in [1_000, recovered, NOW_MS * 2_000] {
        let [first, second] = [0, 1_000].map(|later| import(backup, NOW_MS + later));
        assert!(first > backup + (1 << 40), "{first}");
        assert_eq!(second, first + 1_000_000);
    }
    let highest = norikv_protocol::namespace::limits::IMPORTED_REVISION;
    assert_eq!(import(highest, u64::MAX), highest + 1);
}

#[test]
fn replaced_namespace_is_closed_until_it_opens_and_ignores_a_repetition() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.must(txn(&[put(0, &VALUE, 0)]));
    let (id, settings) = (fixture.status().id, Settings::default());
    let replace = Write::Replace { id, settings };
    fixture.must(replace.clone());
    let everything = Range::new(KeyRange::ALL);
    assert_eq!(
        fixture.try_page(everything.clone()),
        Err(Rejection::NotOpen)
    );
    let (id, loads, revision) = (fixture.status().id, 0, 1_000);
    fixture.must(Write::Open {
        id,
        loads,
        revision,
    });
    assert_eq!(fixture.try_page(everything).unwrap().count, 0);
    assert_eq!(
        fixture.run(NamespaceOp::Write(replace)).0,
        Err(Rejection::Outdated)
    );
}

#[test]
fn late_replace_does_not_recreate_a_dropped_namespace() {
    let mut fixture = Fixture::new(Settings::default());
    let (id, settings) = (fixture.status().id, Settings::default());
    fixture.must(Write::Drop { id });
    let late = NamespaceOp::Write(Write::Replace { id, settings });
    assert_eq!(fixture.run(late).0, Err(Rejection::NotFound));
    assert_eq!(
        fixture.try_page(Range::new(KeyRange::ALL)),
        Err(Rejection::NotFound)
    );
}

#[test]
fn revision_after_a_recovery_is_above_those_of_a_lost_successor() {
    let mut fixture = Fixture::new(Settings::default());
    let survivor = fixture.stored.clone();
    let id = fixture.status().id;
    fixture.must(Write::Drop { id });
    let (settings, is_loading) = (Settings::default(), false);
    fixture.must(Write::Create {
        settings,
        is_loading,
    });
    fixture.must(txn(&[put(0, &VALUE, 0)]));
    let mut lost = Range::new(KeyRange::ALL);
    lost.revision = Some(fixture.try_page(lost.clone()).unwrap().revision);

    fixture.stored = survivor;
    fixture.record.applied.index = LogIndex(1 << 40);
    let oldest = fixture.status().compacted;
    assert!(Some(oldest) > lost.revision);
    assert_eq!(fixture.try_page(lost), Err(Rejection::Compacted { oldest }));
}
