//! Executes consecutive commands on keys, a *run*, in order and in few calls.
//!
//! **Invariant: one part of a run is in progress at a time, and each part is atomic.** So no client can
//! see the effect of a command without those of the commands before it, and the same holds for reads.
//!
//! | part | executed as |
//! |---|---|
//! | one command | that command's own call |
//! | reads only | two rounds of reads that agree, without a log entry |
//! | any other | one transaction that goes on after a rejected step, like `EXEC` |
//!
//! A part that fails has changed nothing, unless its outcome is unknown. It is then split until each
//! error has reached the command that caused it.

use core::iter::Peekable;
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use futures::future::join_all;
use norikv_frontend::{Guarded, KeySetRead};
use norikv_protocol::{Call, Execute, Failure, GetGroup, StepResult, Txn};
use norikv_types::{Applied, ErrorKind, ShardId};

use crate::command::Command;
use crate::data::Data;
use crate::reply::Reply;
use crate::view::View;
use crate::{calls, execution, optimistic, transaction};

/// The commands of a run whose replies have not been sent.
#[derive(Debug, Default)]
pub(crate) struct Run {
    entries: VecDeque<Entry>,
    /// Halves when a part must be split, and doubles after any other.
    part_len_max: usize,
}

#[derive(Debug)]
struct Entry {
    data: Data,
    /// `None` while the command waits.
    reply: Option<Reply>,
}

/// What became of a part with several commands.
#[derive(PartialEq, Eq)]
enum Progress {
    /// At least one of them has its reply.
    Replied,
    /// None was executed, and fewer must be tried.
    Split,
}

impl Run {
    /// Takes `first`, and as many of the commands after it as fit into a transaction. Each counts
    /// against the rate limit.
    pub(crate) fn gather(
        node: &Guarded,
        first: Data,
        commands: &mut Peekable<impl Iterator<Item = Result<Command, Reply>>>,
    ) -> Self {
        let (mut steps, mut bytes) = (first.txn.then.len(), first.txn.bytes());
        let mut fits = |command: &Result<Command, Reply>| {
            let Ok(Command::Data(next)) = command else {
                return false;
            };
            steps += next.txn.then.len();
            bytes += next.txn.bytes();
            steps <= Txn::STEPS_MAX && bytes <= RUN_BYTES_MAX
        };
        let entry = |data| Entry {
            data,
            reply: node.count_request().err().map(Reply::from),
        };
        let mut entries = VecDeque::from([entry(first)]);
        while let Some(Ok(Command::Data(next))) = commands.next_if(&mut fits) {
            entries.push_back(entry(next));
        }
        Self {
            part_len_max: entries.len(),
            entries,
        }
    }

    /// Removes the first command, if it has its reply.
    pub(crate) fn pop_replied(&mut self) -> Option<(Data, Reply)> {
        let reply = self.entries.front_mut()?.reply.take()?;
        Some((self.entries.pop_front()?.data, reply))
    }

    /// Gives every command that waits this error.
    pub(crate) fn reject(&mut self, error: &Reply) {
        for entry in &mut self.entries {
            entry.reply.get_or_insert_with(|| error.clone());
        }
    }

    /// Attempts the next part. Its replies have at most [`calls::REPLY_BYTES_MAX`] bytes.
    pub(crate) async fn advance(&mut self, node: &Guarded, groups: u32) {
        let waiting = self
            .entries
            .iter_mut()
            .filter(|entry| entry.reply.is_none());
        let mut part = Vec::from_iter(waiting.take(self.part_len_max));
        part.truncate(len_worth_joining(&part, groups));
        if let [entry] = &mut part[..] {
            let reply = execution::run(node, groups, &entry.data).await;
            entry.reply = Some(reply.unwrap_or_else(|error| error));
        } else if !part.is_empty()
            // Boxed, so that the future of every connection does not have this size.
            && Box::pin(execute_part(node, groups, &mut part)).await == Progress::Split
        {
            self.part_len_max = part.len() / 2;
            return;
        }
        self.part_len_max = self.part_len_max.saturating_mul(2);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

/// How many commands at the start of `part` to execute together.
///
/// A transaction across groups holds locks for three rounds of replication, so all clients that share a
/// key take turns. Commands that change the group only a few times are better off group by group.
fn len_worth_joining(part: &[&mut Entry], groups: u32) -> usize {
    if part.len() <= 1 || !part.iter().any(|entry| entry.data.txn.writes()) {
        return part.len();
    }
    let group_of = |entry: &Entry| {
        let mut all = (entry.data.txn.keys()).map(|key| calls::last_shard(key, groups));
        let first = all.next()?;
        all.all(|group| group == first).then_some(first)
    };
    let mut stretches =
        part.chunk_by(|one, next| group_of(one).is_some_and(|group| group_of(next) == Some(group)));
    let first_len = stretches.next().map_or(0, <[_]>::len);
    match stretches.nth(GROUP_CHANGES_MAX) {
        None => first_len,
        Some(_) => part.len(),
    }
}

async fn execute_part(node: &Guarded, groups: u32, part: &mut [&mut Entry]) -> Progress {
    let steps = part.iter().flat_map(|entry| &entry.data.txn.then);
    let txn = calls::lenient(steps.cloned().collect());
    let failure = match execute_atomically(node, groups, &txn).await {
        Ok(Some(results)) => {
            let mut results = transaction::with_times(node, &txn, results, node.cluster_time());
            for entry in part {
                entry.reply = Some(entry.data.reply_from(&mut results));
            }
            return Progress::Replied;
        }
        Ok(None) => return Progress::Split,
        Err(failure) => failure,
    };
    if failure.applied == Applied::No {
        match failure.kind {
            // Splitting would wait for the timeout again and again.
            ErrorKind::NoLeader | ErrorKind::NotLeader | ErrorKind::TimedOut => {
                if reject_unavailable(node, groups, &txn, part).await {
                    return Progress::Replied;
                }
            }
            // The call has been repeated for 30 s already.
            ErrorKind::Overloaded => {}
            _ => return Progress::Split,
        }
    }
    for entry in part {
        let mut own = failure.clone();
        if !entry.data.txn.writes() {
            own.applied = Applied::No;
        }
        entry.reply = Some(own.into());
    }
    Progress::Replied
}

/// The result of each step, or `None` if the steps cannot be executed together.
async fn execute_atomically(
    node: &Guarded,
    groups: u32,
    txn: &Txn,
) -> Result<Option<Vec<StepResult>>, Failure> {
    // Only the forbidden command itself belongs in the audit log.
    if !node.is_allowed(&Call::Execute(Execute::new(txn.clone()))) {
        return Ok(None);
    }
    if txn.writes() {
        return calls::execute(node, txn).await;
    }
    if optimistic::is_single_read(txn) {
        return optimistic::run(node, txn).await;
    }
    // After a conflict, a transaction would make the writers of a busy key wait for this reader.
    let read = KeySetRead::new(node, txn.keys().cloned().collect(), calls::COMMAND_TIMEOUT);
    let read = read.with_values(Txn::READ_BYTES_MAX);
    let Some(items) = read.optimistically(groups as usize).await? else {
        return Ok(None);
    };
    let mut view = View::new(node.cluster_time());
    let items = items.into_iter().map(|(key, item)| (key, Some(item)));
    view.read.extend(items);
    view.apply(txn)
}

/// Rejects the commands of `part` in whose groups the keys of `txn` cannot be read. Returns whether
/// there was one.
async fn reject_unavailable(
    node: &Guarded,
    groups: u32,
    txn: &Txn,
    part: &mut [&mut Entry],
) -> bool {
    let probe = async |(group, mut keys): (ShardId, Vec<Bytes>)| {
        // A rename has two keys, so there may be more than a get takes.
        keys.truncate(Txn::STEPS_MAX);
        let page = node.request(GetGroup::new(keys, true), PROBE_TIMEOUT);
        Some((group, page.await.err()?))
    };
    let probes = join_all(calls::keys_by_group(txn, groups).into_iter().map(probe)).await;
    let failures: BTreeMap<ShardId, Failure> = probes.into_iter().flatten().collect();
    for entry in part {
        let failure =
            (entry.data.txn.keys()).find_map(|key| failures.get(&calls::last_shard(key, groups)));
        entry.reply = failure.cloned().map(Reply::from);
    }
    !failures.is_empty()
}

/// The limit on the keys and values of a run with several commands. It is half of a transaction's.
const RUN_BYTES_MAX: usize = 1 << 20;
/// Up to this many changes of the group, a run with writes takes no locks.
const GROUP_CHANGES_MAX: usize = 3;
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
