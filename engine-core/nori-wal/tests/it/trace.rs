//! The events that a log sends to `tracing`.
#![cfg(any(unix, windows))]
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::fmt::Debug;
use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex};

use nori_wal::{OpenMode, Options, Wal};
use tracing::field::Field;
use tracing::{Dispatch, Metadata, Subscriber, span};

use crate::support::small;

/// Keeps each event as its level followed by its fields.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<String>>>);

impl Lines {
    /// Collects the events of this thread until the returned guard is dropped.
    fn collect(&self) -> impl Sized + use<> {
        // With a single subscriber, `tracing` disables a call site for all threads if a thread
        // without a subscriber reaches it first.
        let second = Dispatch::new(Self::default());
        (tracing::subscriber::set_default(self.clone()), second)
    }

    fn has(&self, start: &str) -> bool {
        let lines = self.0.lock().unwrap();
        lines.iter().any(|line| line.starts_with(start))
    }
}

impl Subscriber for Lines {
    fn event(&self, event: &tracing::Event<'_>) {
        let mut line = event.metadata().level().to_string();
        event.record(&mut |_: &Field, value: &dyn Debug| line += &format!(" {value:?}"));
        self.0.lock().unwrap().push(line);
    }

    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

fn traced<T>(action: impl FnOnce() -> T) -> Lines {
    let lines = Lines::default();
    let _collecting = lines.collect();
    action();
    lines
}

fn flip_a_bit_of(payload: &[u8], directory: &Path) {
    for file in fs::read_dir(directory).unwrap() {
        let path = file.unwrap().path();
        let mut bytes = fs::read(&path).unwrap();
        if let Some(at) = bytes.windows(payload.len()).position(|it| it == payload) {
            bytes[at] ^= 1;
            fs::write(&path, bytes).unwrap();
        }
    }
}

#[test]
fn recovery_and_its_torn_tail_are_reported() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Wal::open_dir(directory.path(), small()).unwrap();
    let lines = traced(|| open().append(&[b"payload"]).unwrap());
    assert!(lines.has("DEBUG opened") && !lines.has("INFO") && !lines.has("WARN"));

    flip_a_bit_of(b"payload", directory.path());
    let lines = traced(open);
    assert!(lines.has("INFO recovered") && lines.has("WARN truncated a torn tail"));
    assert!(!lines.has("ERROR"));
}

#[test]
fn corruption_is_reported_by_reads_and_by_both_open_modes() {
    let directory = tempfile::tempdir().unwrap();
    let wal = Wal::open_dir(directory.path(), small()).unwrap();
    wal.append(&[b"payload"]).unwrap();
    wal.close().unwrap();
    let (lsn, _) = wal.iter().next().unwrap().unwrap();
    flip_a_bit_of(b"payload", directory.path());

    let expected = "ERROR the log is corrupt bytes ";
    assert!(traced(|| wal.read(lsn)).has(expected));
    assert!(traced(|| wal.iter().count()).has(expected));
    drop(wal);
    for mode in [OpenMode::Strict, OpenMode::Salvage] {
        let open = || Wal::open_dir(directory.path(), Options { mode, ..small() });
        assert!(traced(open).has(expected), "{mode:?}");
    }
}
