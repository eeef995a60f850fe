//! Asks the cluster for the positions at which a backup ends.
//!
//! **Invariant: the cluster was at all these positions at one moment.**

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use norikv_client::{Client, Cut, Error};
use norikv_types::{GroupId, Remedy, WallMs};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout_at};

use super::changes::Changes;
use super::positions::Positions;
use super::sink::Sink;
use crate::output;

/// How the positions of a backup's groups relate to each other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CutKind {
    /// The cluster was at all of them at one moment.
    Moment,
    /// No transaction is half done at them. Only manifests of releases up to 0.1.3 have this kind.
    WholeTransactions,
    /// Each group was read on its own, as in a backup without native keys or of a release before 0.1.1.
    /// This promises least, so it also stands for unknown kinds.
    #[default]
    #[serde(other)]
    PerGroup,
}

/// Where a backup ends.
#[derive(Debug)]
pub(super) struct End {
    pub(super) positions: Positions,
    /// The time of each group at its position.
    pub(super) times: BTreeMap<GroupId, WallMs>,
}

/// The outcome of one question.
enum Attempt {
    Found(End),
    /// Another question may succeed. Holds the reason, unless the time ran out.
    Again(Option<anyhow::Error>),
}

/// Takes a cut, and collects the changes up to it. Returns their runs. Later changes stay in
/// `changes`.
pub(super) async fn cut<S: Sink>(
    client: &Client,
    changes: &mut Changes<S>,
) -> Result<(Vec<S::Run>, End)> {
    let once = async |deadline| attempt(client, changes, deadline).await;
    let end = keep_asking(CUT_TIMEOUT, once).await?;
    changes.catch_up(&end.positions).await?;
    Ok((changes.collector.close().await?, end))
}

async fn keep_asking(
    timeout: Duration,
    mut attempt: impl AsyncFnMut(Instant) -> Result<Attempt>,
) -> Result<End> {
    let (start, mut last) = (Instant::now(), None);
    while start.elapsed() < timeout {
        match attempt(start + timeout).await? {
            Attempt::Found(end) => return Ok(end),
            Attempt::Again(reason) => last = reason.or(last),
        }
    }
    bail!(
        "the cluster did not provide a point-in-time cut within {} s; run `norikv doctor` to check for leaderless groups and old locks; last error: {}",
        start.elapsed().as_secs(),
        last.map_or_else(
            || "no response".to_owned(),
            |reason| output::sentence(&reason)
        )
    )
}

/// Asks once, and splits `changes` at the response.
async fn attempt<S: Sink>(
    client: &Client,
    changes: &mut Changes<S>,
    deadline: Instant,
) -> Result<Attempt> {
    let question = ask(client);
    let error = match changes.hold_during(timeout_at(deadline, question)).await? {
        Some(Ok(Ok(end))) => {
            if changes.collector.split_at(&end.positions)? {
                return Ok(Attempt::Found(end));
            }
            Some(anyhow!("the cut was older than the collected changes"))
        }
        Some(Ok(Err(error))) if is_transient(&error) => Some(error),
        Some(Ok(Err(error))) => return Err(error),
        Some(Err(_elapsed)) => None,
        None => Some(anyhow!("too many changes arrived before the response")),
    };
    changes.collector.release();
    changes.collector.spill_if_full().await?;
    let pause = async {
        sleep(RETRY_AFTER).await;
        Ok(Attempt::Again(error))
    };
    changes.during(pause).await
}

async fn ask(client: &Client) -> Result<End> {
    let mut cut = client.cut(&Cut::Moment).await?;
    cut.sort_unstable_by_key(|at| at.group);
    Ok(End {
        positions: cut.iter().map(|at| (at.group, at.index)).collect(),
        times: cut.iter().map(|at| (at.group, at.time)).collect(),
    })
}

/// A cluster that is down also ends the watch, so that case does not wait for the whole timeout.
pub(super) fn is_transient(error: &anyhow::Error) -> bool {
    match error.downcast_ref() {
        Some(Error::Refused(body)) => body.code.remedy() == Remedy::Retry,
        Some(Error::Unreachable { .. } | Error::Unanswered { .. } | Error::TooSlow { .. }) => true,
        _ => false,
    }
}

impl CutKind {
    /// Its name in JSON.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Moment => "moment",
            Self::WholeTransactions => "whole_transactions",
            Self::PerGroup => "per_group",
        }
    }

    pub(super) fn is_per_group(&self) -> bool {
        *self == Self::PerGroup
    }
}

impl fmt::Display for CutKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Moment => "a point-in-time snapshot",
            Self::WholeTransactions => "complete transactions, but not a point-in-time snapshot",
            Self::PerGroup => "a separate snapshot of each group",
        })
    }
}

/// How long a cut is asked for in all.
const CUT_TIMEOUT: Duration = Duration::from_secs(600);
const RETRY_AFTER: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
