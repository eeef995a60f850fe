//! Carries out commands on keys.
//!
//! **Invariant: an error says so if the command has changed, or may have changed, any key.**

use std::collections::{BTreeMap, VecDeque};

use futures::future::join_all;
use norikv_frontend::Service;
use norikv_protocol::{
    Action, Answer, Call, Edit, EditPlan, EditResult, EditStep, Failure, Increment, Put,
};
use norikv_types::{Applied, ErrorKind};

use crate::calls::{
    self, COMMAND_TIMEOUT, KEY_BYTES_MAX, REPLY_BYTES_MAX, STEPS_MAX, VALUE_BYTES_MAX,
};
use crate::data::{Data, Format};
use crate::optimistic;
use crate::reply::Reply;

/// Executes a command outside a transaction.
pub(crate) async fn run<S: Service>(node: &S, groups: u32, data: &Data) -> Result<Reply, Reply> {
    let replies = match &data.plan.steps[..] {
        [step] => return Ok(data.answer([run_step(node, step, data.format).await?])),
        [.., last] if last.chained => {
            replies(node, atomically(node, &data.plan).await?, data.format)
        }
        _ => run_in_batches(node, groups, data).await?,
    };
    Ok(data.answer(replies))
}

/// Executes `plan` atomically, in the state machine if it can.
///
/// # Errors
/// The node's failure; `precondition_failed` if a guard of the whole plan does not hold.
pub(crate) async fn atomically<S: Service>(
    node: &S,
    plan: &EditPlan,
) -> Result<Vec<EditResult>, Failure> {
    if !optimistic::is_single_read(plan) {
        match calls::edit(node, plan).await {
            Err(failure) if failure.needs_upgrade => {}
            Err(failure)
                if (failure.kind, failure.applied) == (ErrorKind::TooLarge, Applied::No) => {}
            decided => return decided,
        }
    }
    // Boxed, so that the future of every command does not have this size.
    Box::pin(optimistic::run(node, plan)).await
}

/// Executes one step. `GET`, `SET` and `INCR` have calls of their own in every cluster version.
async fn run_step<S: Service>(node: &S, step: &EditStep, format: Format) -> Result<Reply, Failure> {
    let call = match (&step.action, format) {
        (Action::Keep, Format::Value) => {
            let item = calls::get(node, &step.key, COMMAND_TIMEOUT).await?;
            return Ok(item.map_or(Reply::Null, |item| Reply::Bulk(item.value)));
        }
        (
            Action::Put {
                value,
                expiry: Some(expiry),
            },
            Format::Ok,
        ) if step.guards.is_empty() => {
            Call::Put(Put::new(step.key.clone(), value.clone()).with_expiry(*expiry))
        }
        (Action::Increment(by), _) => Call::Increment(Increment::new(step.key.clone(), *by)),
        _ => {
            let results = atomically(node, &Edit::new(vec![step.clone()]).plan).await?;
            return replies(node, results, format)
                .pop()
                .ok_or_else(calls::unexpected_answer);
        }
    };
    match node.call(call, COMMAND_TIMEOUT).await? {
        Answer::Written { .. } => Ok(Reply::OK),
        Answer::Counted { value, .. } => Ok(Reply::Integer(value)),
        _ => Err(calls::unexpected_answer()),
    }
}

/// Executes independent steps on keys of any groups. Only the replies of reads keep their order.
async fn run_in_batches<S: Service>(
    node: &S,
    groups: u32,
    data: &Data,
) -> Result<Vec<Reply>, Reply> {
    check_sizes(&data.plan)?;
    let mut waiting = batches(&data.plan, groups);
    let (mut replies, mut size, mut failures) = (Vec::new(), 0, Vec::new());
    while !waiting.is_empty() && failures.is_empty() {
        let round = Vec::from_iter(waiting.drain(..waiting.len().min(CONCURRENCY_MAX)));
        let runs = round
            .iter()
            .map(|batch| run_batch(node, batch, data.format));
        for (result, batch) in join_all(runs).await.into_iter().zip(round) {
            match result {
                Ok(more) => {
                    size += more.iter().map(Reply::size).sum::<usize>();
                    replies.extend(more);
                }
                Err(failure) if failure.needs_upgrade && batch.len() > 1 => {
                    waiting.extend(batch.into_iter().map(|step| vec![step]));
                }
                Err(failure) => failures.push(failure),
            }
        }
        failures.extend((size > REPLY_BYTES_MAX).then(calls::too_long));
    }
    let has_written = data.plan.writes() && replies.iter().any(|it| *it != Reply::Integer(0));
    match failures
        .into_iter()
        .min_by_key(|it| it.applied == Applied::No)
    {
        None => Ok(replies),
        Some(failure) if has_written => Err(Reply::partly_done(failure)),
        Some(failure) => Err(failure.into()),
    }
}

async fn run_batch<S: Service>(
    node: &S,
    batch: &[&EditStep],
    format: Format,
) -> Result<Vec<Reply>, Failure> {
    if let [step] = batch {
        return Ok(vec![run_step(node, step, format).await?]);
    }
    let plan = Edit::new(batch.iter().copied().cloned().collect()).plan;
    Ok(replies(node, calls::edit(node, &plan).await?, format))
}

/// The writes of a group share a log entry. Reads stay single, since a get needs no log entry.
fn batches(plan: &EditPlan, groups: u32) -> VecDeque<Vec<&EditStep>> {
    if !plan.writes() {
        return plan.steps.iter().map(|step| vec![step]).collect();
    }
    let mut by_group = BTreeMap::<_, Vec<_>>::new();
    for step in &plan.steps {
        let group = calls::last_shard(&step.key, groups);
        by_group.entry(group).or_default().push(step);
    }
    let batches = by_group.values().flat_map(|steps| steps.chunks(STEPS_MAX));
    batches.map(<[_]>::to_vec).collect()
}

/// Refuses a bad key or value before the first batch is written.
fn check_sizes(plan: &EditPlan) -> Result<(), Reply> {
    if plan.keys().any(|key| key.is_empty()) {
        return Err(Reply::error("the key is empty"));
    }
    let keys = plan.keys().map(|key| ("key", key.len(), KEY_BYTES_MAX));
    let values = plan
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

fn replies<S: Service>(node: &S, results: Vec<EditResult>, format: Format) -> Vec<Reply> {
    let now = node.cluster_time();
    let replies = results.into_iter().map(|result| format.reply(result, now));
    replies.collect()
}

/// Maximum number of batches of one command, or commands of one client, that run concurrently.
pub(crate) const CONCURRENCY_MAX: usize = 32;

#[cfg(test)]
mod tests;
