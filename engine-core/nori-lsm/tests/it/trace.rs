//! The events that a store sends to `tracing`.
#![cfg(any(unix, windows))]

use std::cell::RefCell;
use std::fmt::{Debug, Write as _};

use nori_env::ObjectId;
use nori_lsm::{Log, Lsm, Options};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

use crate::support::small;

thread_local! {
    /// The events of this thread, one per line. Other tests emit events at the same time.
    static LINES: RefCell<String> = RefCell::default();
}

struct Collector;

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "nori_lsm"
    }

    fn event(&self, event: &Event<'_>) {
        LINES.with_borrow_mut(|lines| {
            write!(lines, "\n{}", event.metadata().level()).unwrap();
            event.record(&mut |field: &Field, value: &dyn Debug| {
                write!(lines, " {field}={value:?}").unwrap();
            });
        });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[track_caller]
fn assert_emitted(expected: &[&str]) {
    let lines = LINES.take();
    assert!(expected.iter().all(|part| lines.contains(part)), "{lines}");
}

#[test]
fn recovery_stalls_and_corruption_are_traced() {
    tracing::subscriber::set_global_default(Collector).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("orders");
    let options = || Options {
        threads: 0,
        ..small(Log::Inside)
    };
    let lsm = Lsm::open(&path, options()).unwrap();
    LINES.take();
    lsm.put(b"key", b"value").unwrap();
    lsm.get(b"key").unwrap();
    assert_eq!(LINES.take(), "");
    drop(lsm);

    let lsm = Lsm::open(&path, options()).unwrap();
    assert_emitted(&["INFO message=recovered", "orders", "last_seqno=1"]);
    for _ in 0..3 {
        lsm.put(b"key", &[7; 4 << 10]).unwrap();
    }
    assert_emitted(&[
        "WARN message=a write stalled",
        "INFO message=the stall ended",
    ]);

    let table = ObjectId::table(lsm.layout().tables[0].number).to_string();
    drop(lsm);
    std::fs::remove_file(path.join(&table)).unwrap();
    let _lsm = Lsm::open_dir_for_repair(&path, options()).unwrap();
    assert_emitted(&["ERROR message=found corruption", &table]);
}
