//! The bound on the open files of a directory.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use nori_env::{BlockObject, BlockStore, DirStore, IoErrorKind, ObjectId, Owner};

/// The files of objects in `dir` that this process has open.
fn open_in(dir: &Path) -> Vec<String> {
    let dir = dir.canonicalize().unwrap();
    let links = fs::read_dir("/proc/self/fd").unwrap();
    (links.filter_map(|link| fs::read_link(link.ok()?.path()).ok()))
        .filter_map(|path| Some(path.strip_prefix(&dir).ok()?.to_str()?.to_owned()))
        .filter(|name| name.starts_with('0'))
        .collect()
}

/// Synced tables that hold their number.
fn tables(store: &DirStore, numbers: std::ops::Range<u64>) -> Vec<Arc<dyn BlockObject>> {
    let table = |number: u64| {
        let object = store.create(ObjectId::table(number), None).unwrap();
        object.append(0, &[&number.to_le_bytes()]).unwrap();
        object.sync().unwrap();
        object
    };
    numbers.map(table).collect()
}

fn read_all(tables: &[Arc<dyn BlockObject>]) {
    for table in tables {
        let mut bytes = [0; 8];
        table.read_at(0, &mut bytes).unwrap();
        assert_eq!(u64::from_le_bytes(bytes), table.id().number);
    }
}

fn open_all(store: &DirStore) -> Vec<Arc<dyn BlockObject>> {
    let ids = store.list().unwrap().into_iter();
    ids.map(|id| store.open(id).unwrap()).collect()
}

#[test]
fn threads_read_many_tables_through_few_files() {
    let dir = tempfile::tempdir().unwrap();
    let store = DirStore::open(&dir).unwrap().with_open_files_max(6);
    let tables = tables(&store, 0..40);
    assert_eq!(open_in(dir.path()).len(), 6);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..50).for_each(|_| read_all(&tables)));
        }
    });
    read_all(&tables);
    assert_eq!(open_in(dir.path()).len(), 6);
    drop(tables);
    assert_eq!(open_in(dir.path()).len(), 0);
}

#[test]
fn closed_file_is_readable_after_delete_or_recycle() {
    let dir = tempfile::tempdir().unwrap();
    let store = DirStore::open(&dir).unwrap().with_open_files_max(2);
    let tables = tables(&store, 0..10);
    store.delete(ObjectId::table(0)).unwrap();
    drop(store.create(ObjectId::table(0), None).unwrap());
    drop(
        store
            .recycle(ObjectId::table(1), ObjectId::table(99))
            .unwrap(),
    );
    read_all(&tables);
    read_all(&tables);
}

#[test]
fn a_file_stays_open_until_its_writes_are_synced() {
    let dir = tempfile::tempdir().unwrap();
    let store = DirStore::open(&dir).unwrap().with_open_files_max(2);
    let [table, log] = [ObjectId::table(99), ObjectId::log(1)].map(|id| {
        let object = store.create(id, None).unwrap();
        object.append(0, &[b"unsynced"]).unwrap();
        object
    });
    let is_open = |id: ObjectId| open_in(dir.path()).contains(&id.to_string());
    let others = tables(&store, 0..10);
    assert!(is_open(table.id()) && is_open(log.id()));
    table.sync().unwrap();
    log.sync().unwrap();
    read_all(&others);
    assert!(!is_open(table.id()) && is_open(log.id()));
    table.append(8, &[b"more"]).unwrap();
    assert_eq!(table.len(), Ok(12));
}

#[test]
fn a_failed_sync_is_remembered_after_the_file_was_closed() {
    let dir = tempfile::tempdir().unwrap();
    let store = DirStore::open(&dir).unwrap().with_open_files_max(1);
    // This device takes every write and refuses every sync.
    let id = ObjectId::table(99);
    std::os::unix::fs::symlink("/dev/null", dir.path().join(id.to_string())).unwrap();
    let object = store.open(id).unwrap();
    object.append(0, &[b"lost"]).unwrap();
    assert_eq!(object.sync().unwrap_err().kind, IoErrorKind::SyncFailed);
    read_all(&tables(&store, 0..4));
    let refused = object.append(4, &[b"more"]).unwrap_err();
    assert_eq!(refused.kind, IoErrorKind::SyncFailed);
}

#[test]
fn bounded_reader_never_reopens_a_replaced_file() {
    let dir = tempfile::tempdir().unwrap();
    let writer = DirStore::open(&dir).unwrap();
    let _written = tables(&writer, 0..4);
    let reader = DirStore::open_read_only(&dir)
        .unwrap()
        .with_open_files_max(1);
    let read = open_all(&reader);
    for number in [0, 3] {
        writer.delete(ObjectId::table(number)).unwrap();
    }
    let other = writer.create(ObjectId::table(0), None).unwrap();
    other.append(0, &[b"other bytes"]).unwrap();
    let gone = read[0].read_at(0, &mut [0; 8]).unwrap_err();
    assert_eq!(gone.kind, IoErrorKind::NotFound);
    // The last one was open when it was deleted, so it stays open.
    read_all(&read[1..]);
}

/// Runs again in a process of its own, which may open 64 files.
#[test]
fn the_default_bound_follows_the_limit_of_the_process() {
    const CHILD: &str = "NORI_ENV_FEW_FILES";
    if std::env::var_os(CHILD).is_none() {
        let name = "open_files::the_default_bound_follows_the_limit_of_the_process";
        let child = Command::new("sh")
            .args(["-c", "ulimit -n 64 && exec \"$0\" --exact \"$1\""])
            .arg(std::env::current_exe().unwrap())
            .arg(name)
            .env(CHILD, "1")
            .output()
            .unwrap();
        let child_output = String::from_utf8_lossy(&child.stdout);
        assert!(child_output.contains("1 passed"), "{child_output}");
        return;
    }
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let stores = dirs.each_ref().map(|dir| DirStore::open(dir).unwrap());
    let written = stores.each_ref().map(|store| {
        store.acquire(Owner(1)).unwrap();
        tables(store, 0..100)
    });
    written.iter().for_each(|tables| read_all(tables));
    let open = dirs.iter().map(|dir| open_in(dir.path()).len());
    assert_eq!(open.sum::<usize>(), 16);

    // A reader keeps more files open than that, and reads what the writer deletes.
    let reader = DirStore::open_read_only(&dirs[0]).unwrap();
    let open = |number| reader.open(ObjectId::table(number)).unwrap();
    let read: Vec<_> = (0..25).map(open).collect();
    (0..3).for_each(|number| stores[0].delete(ObjectId::table(number)).unwrap());
    read_all(&read);
    // It closes files when the process has no descriptors left.
    read_all(&open_all(&reader));
    drop((read, written));

    let _all: Vec<File> = std::iter::from_fn(|| File::open(&dirs[0]).ok()).collect();
    let refused = stores[1].open(ObjectId::table(0)).unwrap_err().to_string();
    assert!(refused.contains("Too many open files"), "{refused}");
}
