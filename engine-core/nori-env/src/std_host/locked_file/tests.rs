use super::*;

#[test]
fn lock_ends_although_a_copy_of_its_descriptor_is_open() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let lock = || LockedFile::try_new(file.reopen().unwrap()).unwrap();
    let first = lock().unwrap();
    let _inherited = first.try_clone().unwrap();
    assert!(lock().is_none());
    drop(first);
    assert!(lock().is_some());
}
