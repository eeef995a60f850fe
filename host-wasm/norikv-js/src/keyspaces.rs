//! The keyspaces of a store by name. The first put creates one; a read never does.

use std::collections::BTreeMap;
use std::sync::Arc;

use nori_lsm::{Error, Keyspace, Lsm};

#[derive(Debug)]
pub(crate) struct Keyspaces(BTreeMap<Arc<str>, Keyspace>);

impl Keyspaces {
    pub(crate) fn open(lsm: &Lsm) -> Result<Self, Error> {
        let open = |name: Arc<str>| lsm.keyspace(&name).map(|keyspace| (name, keyspace));
        let all = lsm.keyspaces().into_iter().map(open);
        all.collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Keyspace> {
        self.0.get(name)
    }

    pub(crate) fn get_or_create(&mut self, lsm: &Lsm, name: &str) -> Result<&Keyspace, Error> {
        if !self.0.contains_key(name) {
            self.0.insert(name.into(), lsm.keyspace(name)?);
        }
        Ok(&self.0[name])
    }

    /// The names of the users' keyspaces.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        (self.0.keys().map(|name| &**name)).filter(|name| *name != RECEIPTS)
    }
}

/// For each client in another tab, the number of its last write. Users cannot name it.
pub(crate) const RECEIPTS: &str = "\0receipts";
