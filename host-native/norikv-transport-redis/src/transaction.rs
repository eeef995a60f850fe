//! `MULTI`, `EXEC` and `WATCH`.
//!
//! **Invariant: a transaction is atomic, and all its commands see one consistent state.** This
//! module reads the keys and applies the commands locally. The node then stores the results only if
//! every key that was read still has the same version. Otherwise the transaction is retried.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::future::join_all;
use norikv_frontend::Service;
use norikv_protocol::{Answer, Call, Check, Compare, Failure, Step, Transact, Transaction};
use norikv_types::{ErrorKind, Version, WallMs};
use tokio::time::Instant;

use crate::command::Data;
use crate::execution::{COMMAND_TIMEOUT, KeyState, REPLY_BYTES_MAX, left, read, too_long};
use crate::operation::{Change, Entry};
use crate::reply::Reply;

/// The watched keys and their versions at the time of `WATCH`. `None` means that the key did not
/// exist.
pub(crate) type Watched = BTreeMap<Bytes, Option<Version>>;

/// The local state of a transaction's keys, including the changes made by its commands so far.
#[derive(Debug, Default)]
struct View(BTreeMap<Bytes, Key>);

#[derive(Debug, Default)]
struct Key {
    /// The key as it was read. `None` if the key is only overwritten and was therefore not read.
    seen: Option<KeyState>,
    entry: Option<Entry>,
    is_changed: bool,
}

/// Carries out `commands` unless a key in `watched` has another version now.
pub(crate) async fn execute<S: Service>(node: &S, watched: &Watched, commands: &[Data]) -> Reply {
    let deadline = Instant::now() + COMMAND_TIMEOUT;
    loop {
        let mut view = match View::read(node, watched, commands, deadline).await {
            Ok(view) => view,
            Err(failure) => return failure.into(),
        };
        if !view.agrees_with(watched) {
            return Reply::NullArray;
        }
        let now = node.cluster_time();
        let replies: Vec<_> = commands.iter().map(|data| view.apply(data, now)).collect();
        if replies.iter().map(Reply::size).sum::<usize>() > REPLY_BYTES_MAX {
            return too_long();
        }
        // A read of a single key is consistent by itself. Reads of several keys must be validated
        // by the node, even if nothing is written.
        let is_settled = view.0.len() < 2;
        let transaction = view.into_transaction(now);
        if transaction.then.is_empty() && is_settled {
            return Reply::Array(replies);
        }
        let call = Call::Transact(Transact::new(transaction));
        match node.call(call, left(deadline)).await {
            Ok(Answer::Transacted {
                succeeded: true, ..
            }) => return Reply::Array(replies),
            Ok(_changed_meanwhile) => {}
            Err(failure) => return failure.into(),
        }
    }
}

impl View {
    async fn read<S: Service>(
        node: &S,
        watched: &Watched,
        commands: &[Data],
        deadline: Instant,
    ) -> Result<Self, Failure> {
        let mut view = Self::default();
        let parts = commands.iter().flat_map(|data| &data.parts);
        let named = parts.map(|(key, operation)| (key, operation.reads()));
        for (key, reads) in named.chain(watched.keys().map(|key| (key, true))) {
            let key = view.0.entry(key.clone()).or_default();
            if reads {
                key.seen = Some(KeyState::default());
            }
        }
        let count = view.0.values().filter(|key| key.seen.is_some()).count();
        if count > READS_MAX {
            let why =
                format!("a transaction that reads {count} keys is over the limit of {READS_MAX}");
            return Err(Failure::refused(ErrorKind::TooLarge, why));
        }
        let unread = view.0.iter_mut().filter(|(_, key)| key.seen.is_some());
        let reads = unread.map(|(name, key)| async move {
            let seen = read(node, name, left(deadline)).await?;
            key.entry.clone_from(&seen.entry);
            key.seen = Some(seen);
            Ok::<_, Failure>(())
        });
        join_all(reads)
            .await
            .into_iter()
            .collect::<Result<(), _>>()?;
        Ok(view)
    }

    fn agrees_with(&self, watched: &Watched) -> bool {
        watched.iter().all(|(name, version)| {
            let seen = self.0.get(name).and_then(|key| key.seen.as_ref());
            seen.is_some_and(|seen| seen.version == *version)
        })
    }

    /// Applies a command to the state that the commands before it left.
    fn apply(&mut self, data: &Data, now: WallMs) -> Reply {
        let replies = data.parts.iter().map(|(name, operation)| {
            let key = self.0.entry(name.clone()).or_default();
            let (reply, change) = operation.apply(key.entry.as_ref(), now);
            if let Some(change) = change {
                key.is_changed = true;
                key.entry = match change {
                    Change::Put(entry) => Some(entry),
                    Change::Delete => None,
                };
            }
            reply
        });
        data.answer(replies.collect())
    }

    fn into_transaction(self, now: WallMs) -> Transaction {
        let mut transaction = Transaction::default();
        for (name, key) in self.0 {
            if let Some(seen) = key.seen {
                transaction.compares.push(Compare {
                    key: name.clone(),
                    check: seen.version.map_or(Check::Absent, Check::Version),
                });
            }
            if !key.is_changed {
                continue;
            }
            transaction.then.push(match key.entry {
                Some(Entry { value, expiry }) => Step::Put {
                    key: name,
                    value,
                    // A value whose expiry time has just passed expires after 1 ms.
                    ttl_ms: expiry.at(now).map(|at| at.0.saturating_sub(now.0).max(1)),
                },
                None => Step::Delete { key: name },
            });
        }
        transaction
    }
}

/// The node compares at most this many keys. Refusing more here avoids reading their values first.
const READS_MAX: usize = 128;

#[cfg(test)]
mod tests;
