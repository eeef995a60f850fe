//! Carries out commands on keys.
//!
//! **Invariant: a command that writes is one call, so it changes all of its keys or none.**

use norikv_frontend::{Guarded, KeySetRead};
use norikv_protocol::{Action, Failure, Increment, Put, StepResult, Txn, TxnStep};

use crate::calls::{self, COMMAND_TIMEOUT, KEY_BYTES_MAX, REPLY_BYTES_MAX, VALUE_BYTES_MAX};
use crate::data::{Data, Format};
use crate::optimistic;
use crate::reply::Reply;

/// Executes a command outside a transaction.
pub(crate) async fn run(node: &Guarded, groups: u32, data: &Data) -> Result<Reply, Reply> {
    let replies = match &data.txn.then[..] {
        [step] => return Ok(data.respond([run_step(node, step, data.format).await?])),
        _ if data.txn.writes() => write_keys(node, data).await?,
        _ => read_keys(node, groups, data).await?,
    };
    Ok(data.respond(replies))
}

/// Executes `txn` atomically, in one call if it can. Returns the result of each step, or `None` if a
/// comparison fails.
pub(crate) async fn atomically(
    node: &Guarded,
    txn: &Txn,
) -> Result<Option<Vec<StepResult>>, Failure> {
    if txn.then.len() > Txn::STEPS_MAX {
        return calls::execute_bulk(node, txn).await;
    }
    if !optimistic::is_single_read(txn) {
        match calls::execute(node, txn).await {
            Err(failure) if calls::is_too_large(&failure) => {}
            decided => return decided,
        }
    }
    // Boxed, so that the future of every command does not have this size.
    Box::pin(optimistic::run(node, txn)).await
}

/// Executes one step. `GET`, `SET` and `INCR`  have calls of their own.
async fn run_step(node: &Guarded, step: &TxnStep, format: Format) -> Result<Reply, Failure> {
    match (&step.action, format) {
        (Action::Keep, Format::Value) => {
            let item = calls::get(node, &step.key, COMMAND_TIMEOUT).await?;
            Ok(item.map_or(Reply::Null, |item| Reply::Bulk(item.value)))
        }
        (
            Action::Put {
                value,
                expiry: Some(expiry),
            },
            Format::Ok,
        ) if step.guards.is_empty() => {
            let put = Put::new(step.key.clone(), value.clone()).with_expiry(*expiry);
            node.request(put, COMMAND_TIMEOUT).await.map(|_| Reply::OK)
        }
        (Action::Increment(by), _) => {
            let sum = node.request(Increment::new(step.key.clone(), *by), COMMAND_TIMEOUT);
            Ok(Reply::Integer(sum.await?.value))
        }
        _ => {
            let results = atomically(node, &calls::lenient(vec![step.clone()])).await?;
            let result = results.and_then(|mut results| results.pop());
            let now = calls::time_of(node, &step.key, node.cluster_time());
            Ok(format.reply(result.ok_or_else(calls::missing_results)?, now))
        }
    }
}

/// Writes several keys in one transaction.
async fn write_keys(node: &Guarded, data: &Data) -> Result<Vec<Reply>, Reply> {
    check_sizes(&data.txn)?;
    let (count, max) = (data.txn.then.len(), Txn::BULK_STEPS_MAX);
    if count > max {
        return Err(Reply::error(format_args!(
            "a command on {count} keys is over the limit of {max}, and nothing was written; split it into several commands"
        )));
    }
    Ok(replies(
        node,
        atomically(node, &data.txn).await?,
        data.format,
    )?)
}

/// Reads the keys of an `MGET`, `EXISTS` or `TOUCH` at one point in time.
async fn read_keys(node: &Guarded, groups: u32, data: &Data) -> Result<Vec<Reply>, Reply> {
    check_sizes(&data.txn)?;
    let has_values = data.format == Format::Value;
    let mut read = KeySetRead::new(node, data.txn.keys().cloned().collect(), COMMAND_TIMEOUT);
    if has_values {
        read = read.with_values(REPLY_BYTES_MAX as u64);
    }
    // Boxed, so that the future of every command does not have this size.
    let items = match Box::pin(read.atomically(groups as usize)).await {
        Err(failure) if calls::is_too_large(&failure) => return Err(calls::too_long().into()),
        items => items?,
    };
    let found = data.txn.then.iter().map(|step| items.get(&step.key));
    if !has_values {
        return Ok(found
            .map(|item| Reply::Integer(item.is_some().into()))
            .collect());
    }
    let values = found.map(|item| item.map_or(Reply::Null, |item| Reply::Bulk(item.value.clone())));
    let replies = Vec::from_iter(values);
    // A key may be named many times.
    if replies.iter().map(Reply::size).sum::<usize>() > REPLY_BYTES_MAX {
        return Err(calls::too_long().into());
    }
    Ok(replies)
}

/// Rejects a bad key or value before anything is written.
pub(crate) fn check_sizes(txn: &Txn) -> Result<(), Reply> {
    if txn.keys().any(|key| key.is_empty()) {
        return Err(Reply::error("the key is empty"));
    }
    let keys = txn.keys().map(|key| ("key", key.len(), KEY_BYTES_MAX));
    let values = txn
        .values()
        .map(|value| ("value", value.len(), VALUE_BYTES_MAX));
    match keys
        .chain(values)
        .find(|(_, len, max)| *len > *max as usize)
    {
        Some((what, len, max)) => Err(Reply::error(format_args!(
            "a {what} of {len} bytes is over the limit of {max} bytes"
        ))),
        None => Ok(()),
    }
}

/// The replies of a single command. It has no comparison that could fail.
fn replies(
    node: &Guarded,
    results: Option<Vec<StepResult>>,
    format: Format,
) -> Result<Vec<Reply>, Failure> {
    let (results, now) = (
        results.ok_or_else(calls::missing_results)?,
        node.cluster_time(),
    );
    let replies = results.into_iter().map(|result| format.reply(result, now));
    Ok(replies.collect())
}

#[cfg(test)]
mod read_tests;
#[cfg(test)]
mod tests;
