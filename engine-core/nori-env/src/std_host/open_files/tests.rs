use std::fs;
use std::path::Path;

use super::*;

/// A slot for a new file at `path`, and another descriptor of that file.
fn slot_at(path: &Path) -> (Arc<Slot>, File) {
    let file = File::create(path).unwrap();
    let slot = OpenFiles::new(1).add(path.into(), true, file.try_clone().unwrap());
    (slot, file)
}

#[test]
fn identity_is_read_once_while_the_name_matches() {
    let root = tempfile::tempdir().unwrap();
    let (slot, file) = slot_at(&root.path().join("log"));
    assert!(slot.is_named(&file).unwrap());
    // Reading this file's identity would give a mismatch.
    let other = File::create(root.path().join("other")).unwrap();
    assert!(slot.is_named(&other).unwrap());
}

#[test]
fn identity_is_read_again_after_a_mismatch() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("log");
    let (slot, file) = slot_at(&path);
    assert!(slot.is_named(&file).unwrap());
    fs::rename(&path, root.path().join("moved")).unwrap();
    let replacement = File::create(&path).unwrap();
    assert!(!slot.is_named(&file).unwrap());
    // To the slot, this looks like a file that was renumbered.
    assert!(slot.is_named(&replacement).unwrap());
}
