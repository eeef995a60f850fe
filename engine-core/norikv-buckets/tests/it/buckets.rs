//! Which buckets can be opened, and that no bucket sees the keys of another.

use norikv_buckets::{Buckets, Error, Grants};

use crate::{buckets, lsm};

#[test]
fn buckets_are_isolated() {
    let buckets = buckets(Grants::Any);
    let names = ["", "default", "Default", "a", "a:b", "café"];
    for name in names {
        buckets
            .open(name)
            .unwrap()
            .set("k", name.as_bytes())
            .unwrap();
    }
    for name in names {
        let bucket = buckets.open(name).unwrap();
        assert_eq!(bucket.get("k").unwrap().unwrap(), name.as_bytes());
        assert_eq!(bucket.keys(None, 10).unwrap().keys, ["k"]);
    }
}

#[test]
fn ungranted_name_is_denied_and_creates_no_bucket() {
    let lsm = lsm();
    let granted = Grants::Only(["mine".into()].into());
    let buckets = Buckets::without_threads(lsm.clone(), granted);
    buckets.open("mine").unwrap().set("k", b"v").unwrap();
    for name in ["", "others", "mine\0", &"m".repeat(256)] {
        assert_eq!(buckets.open(name).unwrap_err(), Error::AccessDenied);
    }
    assert_eq!(lsm.keyspaces().len(), 2);
}

#[test]
fn existing_grant_does_not_create_buckets() {
    let lsm = lsm();
    let existing = Buckets::without_threads(lsm.clone(), Grants::Existing);
    existing.open("").unwrap();
    for name in ["new", "default"] {
        assert_eq!(existing.open(name).unwrap_err(), Error::NoSuchStore);
        Buckets::without_threads(lsm.clone(), Grants::Any)
            .open(name)
            .unwrap();
        existing.open(name).unwrap();
    }
}

#[test]
fn invalid_name_is_no_such_store() {
    let buckets = buckets(Grants::Any);
    buckets.open(&"n".repeat(255)).unwrap();
    for name in ["default\0", "\0", &"n".repeat(256)] {
        assert_eq!(buckets.open(name).unwrap_err(), Error::NoSuchStore);
    }
}
