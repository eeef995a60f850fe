//! Programs that use the deprecated names of types keep compiling.
#![expect(deprecated, reason = "the former names are under test")]

use nori_raft::{Persist, WriteId};
use norikv_node::driver::{LogTask, Task, route};
use norikv_node::{Directory, LogRecord, Output, PersistRef, Standing};
use norikv_types::{GroupId, Term};

#[test]
fn former_names_work_in_literals_and_patterns() {
    let (number, term) = (1, Term(1));
    let persist = Persist {
        write: WriteId { number, term },
        hard_state: None,
        reset: None,
        rewrites: Vec::new().into(),
        entries: Vec::new().into(),
    };
    let group = GroupId(3);
    let Task::Log(LogTask { group, persist }) = route(Output::Persist { group, persist }) else {
        panic!("a persist is for the log worker");
    };
    let record: PersistRef<'_> = LogRecord {
        group,
        hard_state: None,
        reset: None,
        rewrites: &persist.rewrites,
        entries: &persist.entries,
    };
    assert_eq!(record.group, GroupId(3));
    assert!(matches!(Directory::default().standing, Standing::Undecided));
}
