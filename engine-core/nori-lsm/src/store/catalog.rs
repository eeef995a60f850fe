//! Making, listing and dropping keyspaces.
//!
//! **Invariant: a keyspace is created and dropped by an edit of the manifest, and its number is
//! reused only when nothing can reach the old keys through it.** A range tombstone covers the
//! content of a dropped keyspace, so reads need no further check. Flushes and compactions omit its
//! keys. Dropped numbers are reclaimed only once all others are used up.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;

use norikv_types::WallMs;

use crate::base::keys::{self, DEFAULT, ID_MAX, NAME_BYTES_MAX};
use crate::base::rules::{KeyspaceOptions, State};
use crate::memory::batch::{Batch, Lease};
use crate::read::cursor::Cursor;
use crate::read::snapshot::Snapshot;
use crate::store::Engine;
use crate::tree::guards::KeyRange;
use crate::tree::version_edit::VersionEdit;
use crate::{DEFAULT_KEYSPACE, Error};

/// The numbers of keyspaces. Its lock is held while a keyspace is made or dropped.
#[derive(Debug, Default)]
pub(crate) struct KeyspaceNumbers {
    /// No number up to this one is free.
    taken: u16,
    leases: BTreeMap<u16, Weak<u16>>,
}

impl KeyspaceNumbers {
    fn lease(&mut self, id: u16) -> Lease {
        let known = self.leases.entry(id).or_default();
        let lease = known.upgrade().unwrap_or_else(|| Arc::new(id));
        *known = Arc::downgrade(&lease);
        lease
    }

    fn is_leased(&self, id: u16) -> bool {
        self.leases.get(&id).is_some_and(|it| it.strong_count() > 0)
    }
}

impl Engine {
    /// Returns the number of the keyspace `name`, which is created if it does not exist. `options`
    /// replace its current options.
    pub(crate) fn keyspace(
        &self,
        name: &str,
        options: Option<KeyspaceOptions>,
    ) -> Result<Lease, Error> {
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(bad_name(name));
        }
        let mut numbers = self.keyspace_numbers.lock();
        let (id, options) = match self.number_of(name) {
            Some(id) => (id, options),
            None => {
                let given = || self.context.options.keyspaces.get(name).cloned();
                (
                    self.create_keyspace(&mut numbers, name)?,
                    options.or_else(given),
                )
            }
        };
        if let Some(options) = options {
            self.writer.set_keyspace_options(id, options);
        }
        Ok(numbers.lease(id))
    }

    pub(crate) fn keyspaces(&self) -> Vec<Arc<str>> {
        let manifest = self.tree.manifest();
        let made = manifest.live().keyspaces.values().cloned();
        core::iter::once(DEFAULT_KEYSPACE.into())
            .chain(made)
            .collect()
    }

    pub(crate) fn drop_keyspace(&self, name: &str) -> Result<bool, Error> {
        let _numbers = self.keyspace_numbers.lock();
        let id = match self.number_of(name) {
            None => return Ok(false),
            Some(DEFAULT) => return Err(bad_name(name)),
            Some(id) => id,
        };
        self.context.check_writable()?;
        self.writer.close_keyspace(id);
        let dropped = self.clear_keyspace(id).and_then(|()| {
            let mut manifest = self.tree.manifest();
            manifest.commit(&VersionEdit {
                dropped_keyspaces: [id].into(),
                ..manifest.live().no_change()
            })
        });
        let state = dropped.as_ref().map_or(State::Open, |()| State::Dropped);
        self.current
            .change_rules(|rules| rules.set_state(id, state));
        dropped.map(|()| true)
    }

    fn number_of(&self, name: &str) -> Option<u16> {
        match name {
            DEFAULT_KEYSPACE => Some(DEFAULT),
            _ => self.tree.manifest().live().numbers.get(name).copied(),
        }
    }

    fn create_keyspace(&self, numbers: &mut KeyspaceNumbers, name: &str) -> Result<u16, Error> {
        self.context.check_writable()?;
        if self.free_number(numbers).is_none() {
            self.reclaim_numbers(numbers)?;
        }
        let id = self.free_number(numbers).ok_or(Error::KeyspacesFull)?;
        let mut manifest = self.tree.manifest();
        manifest.commit(&VersionEdit {
            keyspaces: [(id, name.into())].into(),
            ..manifest.live().no_change()
        })?;
        Ok(id)
    }

    /// The lowest number that is neither in use nor dropped.
    fn free_number(&self, numbers: &mut KeyspaceNumbers) -> Option<u16> {
        let manifest = self.tree.manifest();
        let live = manifest.live();
        let is_free =
            |id: &u16| !live.keyspaces.contains_key(id) && !live.dropped_keyspaces.contains(id);
        let free = (numbers.taken + 1..=ID_MAX).find(is_free);
        numbers.taken = free.map_or(ID_MAX, |id| id - 1);
        free
    }

    /// Frees the dropped numbers that no handle and no snapshot can use for the old keys.
    fn reclaim_numbers(&self, numbers: &mut KeyspaceNumbers) -> Result<(), Error> {
        let dropped = self.tree.manifest().live().dropped_keyspaces.clone();
        let mut unused = BTreeSet::new();
        let now = self.current.snapshot();
        for id in dropped.iter().copied() {
            // A power cut may have lost the range tombstone but kept the manifest edit.
            if has_keys(&now, id)? {
                self.clear_keyspace(id)?;
            }
        }
        drop(now);
        let snapshots = self.current.pins.oldest_snapshots(self.context.id);
        'numbers: for id in dropped.into_iter().filter(|id| !numbers.is_leased(*id)) {
            for snapshot in &snapshots {
                let is_older = snapshot.pin.view().rules.state(id) != State::Dropped;
                if is_older || has_keys(snapshot, id)? {
                    continue 'numbers;
                }
            }
            unused.insert(id);
        }
        if unused.is_empty() {
            return Ok(());
        }
        // This removes the old keys from the log and the tables. If the compaction style leaves
        // some, the range tombstone over them is now in a table.
        let ids: Vec<u16> = unused.iter().copied().collect();
        for run in ids.chunk_by(|id, next| id + 1 == *next) {
            let from = keys::tree_key(run[0], &[]);
            let to = Some(keys::end_of(run[run.len() - 1]));
            self.scheduler.compact(KeyRange { from, to })?;
        }
        self.tree.manifest().forget_dropped(&unused)?;
        self.current
            .change_rules(|rules| ids.iter().for_each(|id| rules.set_state(*id, State::Open)));
        numbers.leases.retain(|id, _| !unused.contains(id));
        numbers.taken = DEFAULT;
        Ok(())
    }

    fn clear_keyspace(&self, id: u16) -> Result<(), Error> {
        let mut batch = Batch::new();
        batch.delete_keyspace(id);
        self.scheduler.make_room(0)?;
        self.writer.write(batch).map(drop)
    }
}

/// Whether `snapshot` has a key in keyspace `id`, expired or not.
fn has_keys(snapshot: &Snapshot, id: u16) -> Result<bool, Error> {
    let snapshot = Snapshot {
        now: WallMs(0),
        ..snapshot.clone()
    };
    match Cursor::new(&snapshot, keys::tree_range(id, &(..))).first() {
        // A dropped keyspace has no merge operator.
        Err(Error::NoMergeOperator { .. }) => Ok(true),
        found => found,
    }
}

fn bad_name(name: &str) -> Error {
    let bytes = name.len() as u64;
    Error::KeyspaceName { bytes }
}
