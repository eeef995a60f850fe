//! Namespaces: their records, and the entries and lookups that use them.
//! `docs/internals/namespaces.md` explains the design, and `docs/formats/namespaces.md` has the bytes.
//!
//! ```text
//! key record ──► change ──► the previous change ──► … ──► the change that created the key
//!   (live)       (value)
//! grave ───────► the same, for a key that was deleted since
//! ```
//!
//! The *head* has the revision and the counters. The changes are stored in the order of their positions, so
//! they are also the history that watches read.
//!
//! **Invariant: the records depend on the log alone.** Only `Sweep` and `Free` entries remove history, so replicas are
//! equal byte for byte, and snapshots, repairs and comparisons need not know what the records mean.
//!
//! **Invariant: a record that another one points to exists**, for every revision that a read may name. So a
//! missing one is corruption, and never an absent key. The exception is the predecessor of a change before
//! `Head::freed`, which no read follows.
//!
//! | file | job |
//! |---|---|
//! | `layout`, `records` | the stored keys and values |
//! | `head` | the state, and the schedule of compactions |
//! | `head/jumps` | revisions across recoveries, rebuilds and imports |
//! | `store` | buffers the writes of one request, and limits its work |
//! | `meter` | ends a step of a read |
//! | `generations` | the keys as of a revision |
//! | `versions`, `shortcuts` | their versions then, and the page of the history |
//! | `range`, `txn` | reads of ranges, and transactions |
//! | `counts` | spares the pages of a list from counting the rest |
//! | `leases` | grants, renewals and the end of leases |
//! | `sweep` | plans and applies the removal of history |
//! | `lifecycle` | creates, loads and drops a namespace |
//! | `queries` | the lookups of clients and of the leader |
//! | `lookups` | predicts what an entry reads |
//! | `discard` | the namespaces that corruption has hit |
//! | `salvage` | the records that a rescue needs |
//! | `subject` | what a record is about, for an operator |

mod counts;
mod discard;
mod generations;
mod head;
mod layout;
mod leases;
mod lifecycle;
mod lookups;
mod meter;
#[cfg(feature = "mutants")]
mod mutants;
mod queries;
mod range;
mod records;
mod salvage;
mod shortcuts;
mod store;
mod subject;
mod sweep;
mod txn;
mod versions;

use alloc::collections::BTreeSet;

use bytes::Bytes;
use norikv_protocol::namespace::{
    Name, Position, Provenance, Rejection, Reply, Response, Revision, Write,
};
use norikv_types::{GroupId, LogIndex, Term, WallMs};

pub(crate) use self::counts::KnownCounts;
pub(crate) use self::discard::{LostNamespace, lost_namespaces};
use self::head::{Head, State};
use self::layout::Layout;
pub(super) use self::lookups::{is_predictable, visit_lookups};
pub(crate) use self::queries::{Progress, names, query};
pub(crate) use self::salvage::Salvage;
use self::store::{Abort, Store};
pub use self::subject::Subject;
pub(crate) use self::subject::changed_key;
use super::changes::Changes;
use super::records::GroupRecord;
use super::view::StateView;
use crate::PortError;
use crate::command::{NamespaceOp, Rules};

/// A namespace during one entry or lookup.
struct Namespace<'a, V> {
    store: Store<'a, V>,
    /// Its `revision` stays as it was before the entry, until that has succeeded.
    head: Head,
    /// The index of the entry, or of the last one before the lookup.
    index: LogIndex,
    now: WallMs,
    /// The number of keys that the entry has changed so far.
    changed_keys: u32,
    /// The keys that its steps have deleted.
    deleted_keys: BTreeSet<Bytes>,
}

/// Runs `op` as the entry that `record` describes. A rejected one leaves `changes` as they were.
///
/// # Errors
/// Those of the view, and `Corrupt` if a record is missing or malformed.
pub(super) fn apply<V: StateView>(
    view: &V,
    changes: &mut Changes,
    (group, record, rules): (GroupId, GroupRecord, Rules),
    name: &Name,
    op: NamespaceOp,
) -> Result<Response, PortError> {
    let store = Store::new(view, changes, Layout::new(group, name));
    let mut namespace = Namespace::load(store, record.applied.index, record.timestamp)?;
    // A rejected entry stores nothing, not even the upgrade. So its response shows this head.
    let before = namespace.head.clone();
    if rules == Rules::Format8 {
        namespace.head.upgrade(record.applied.index);
    }
    let term = record.applied.term;
    match namespace.run(op) {
        Ok(reply) => {
            namespace.commit(&before);
            Ok(respond(&namespace.head, term, Ok(reply)))
        }
        Err(Abort::Rejected(rejection)) => {
            namespace.store.roll_back();
            Ok(respond(&before, term, Err(rejection)))
        }
        Err(Abort::Storage(error)) => Err(error),
        Err(Abort::Paused) => unreachable!("an entry never pauses"),
    }
}

/// The response of a replica that has `head`, and whose last applied entry is of `term`.
fn respond(head: &Head, term: Term, result: Result<Reply, Rejection>) -> Response {
    let history = head.history();
    Response {
        provenance: Provenance { term, history },
        ..Response::new(head.public_revision(), result)
    }
}

impl<'a, V: StateView> Namespace<'a, V> {
    /// Reads and writes both begin here, so they agree on the revision after a recovery.
    fn load(store: Store<'a, V>, index: LogIndex, now: WallMs) -> Result<Self, PortError> {
        let mut head = store
            .get(&store.layout.head())?
            .unwrap_or_else(Head::absent);
        head.enter_era_of(index);
        Ok(Self {
            store,
            head,
            index,
            now,
            changed_keys: 0,
            deleted_keys: BTreeSet::new(),
        })
    }

    fn run(&mut self, op: NamespaceOp) -> Result<Reply, Abort> {
        match op {
            NamespaceOp::Write(write) => return self.write(write),
            NamespaceOp::Refresh { rebuild } => return self.refresh(rebuild),
            NamespaceOp::Renew(leases) => return self.opened()?.renew(&leases),
            NamespaceOp::Expire(timers) => self.opened()?.expire(&timers)?,
            NamespaceOp::Sweep(sweep) => self.opened()?.sweep(&sweep)?,
            NamespaceOp::Free(sweep) => self.opened()?.free(&sweep)?,
        }
        Ok(Reply::Done)
    }

    fn write(&mut self, write: Write) -> Result<Reply, Abort> {
        match write {
            Write::Create {
                settings,
                is_loading,
            } => return self.create(settings, is_loading),
            Write::Replace { id, settings } => return self.replace(id, settings),
            Write::Drop { id } => return self.drop_all(id),
            Write::Load(load) => return self.import(load),
            Write::Open {
                id,
                loads,
                revision,
            } => return self.open(id, loads, revision, None),
            Write::Restore {
                id,
                loads,
                revision,
                age_ms,
            } => return self.open(id, loads, revision, Some(age_ms)),
            Write::Txn(txn) => return self.opened()?.write_txn(&txn),
            Write::Grant { lease, ttl } => return self.opened()?.grant(lease, ttl),
            Write::Revoke(lease) => self.opened()?.revoke(lease)?,
            Write::Compact(revision) => self.opened()?.head.compact(revision)?,
            Write::Configure(settings) => self.opened()?.head.settings = settings,
            Write::DelaySweep => self.opened()?.head.delay_sweep(),
        }
        Ok(Reply::Done)
    }

    /// The namespace, for the operations that need an open one: all but those of `lifecycle`.
    fn opened(&mut self) -> Result<&mut Self, Rejection> {
        self.head.check_open()?;
        Ok(self)
    }

    fn commit(&mut self, before: &Head) {
        self.head.revision = self.revision();
        if self.head.state == State::Open {
            self.head.schedule(self.now);
        }
        self.head.assert_invariants(before);
        // An entry that changes nothing, such as a read-only transaction, writes nothing.
        if self.head != *before {
            self.store.put(self.store.layout.head(), &self.head);
        }
    }

    /// The revision, with the changes of the entry so far.
    const fn revision(&self) -> Revision {
        self.head.revision + (self.changed_keys > 0) as u64
    }

    /// The position for the entry's next change.
    fn next_position(&mut self) -> Position {
        assert_eq!(
            self.head.state,
            State::Open,
            "an import brings its own revisions"
        );
        self.changed_keys += 1;
        Position::new(self.head.revision + 1, self.changed_keys - 1)
    }
}

#[cfg(test)]
mod tests;
