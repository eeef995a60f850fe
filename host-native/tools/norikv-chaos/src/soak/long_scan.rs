//! Scans the queue so slowly that all its keys are replaced several times meanwhile.
//!
//! **Invariant: the pages show one state of the queue**, which is a run of consecutive keys. The nodes
//! therefore keep a snapshot at almost all times, through their flushes, compactions and faults.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use norikv_client::{Consistency, Error};
use norikv_types::ErrorKind;
use tokio::time::sleep;

use super::clients::{Clients, Counts, is_transient, mismatch};
use super::ledger::Contents;
use super::workloads::{Never, QUEUE_LENGTH, queue_key};
use crate::violation::Violation;

/// A page has one key. In a run with a `duration` of an hour, a scan takes a minute.
pub(super) async fn run(clients: Arc<Clients>, duration: Duration) -> Never {
    let pause = (duration / 1_200).max(PAUSE_MIN);
    loop {
        sleep(pause).await;
        match scan(&clients, pause).await {
            Ok(()) => clients.count(FINISHED),
            Err(error) if error.downcast_ref().is_some_and(is_interruption) => {
                clients.count("long scans interrupted");
            }
            Err(error) => return Err(error.context("in a long scan")),
        }
    }
}

/// Only a finished scan is checked, so a run without one shows nothing about snapshots.
pub(super) fn shortfall(counts: &Counts) -> Option<Violation> {
    (!counts.contains_key(FINISHED)).then(|| Violation::Inconclusive {
        why: "no long scan finished".to_owned(),
    })
}

async fn scan(clients: &Clients, pause: Duration) -> Result<()> {
    let read = clients.begin_read("queue/");
    let mut scan = (clients.client()).scan_all(b"queue/", Consistency::Linearizable);
    let mut seen = Contents::new();
    // A scan that follows the tail would never end.
    while seen.len() as u64 <= QUEUE_LENGTH + 1
        && let Some(items) = scan.next(1).await?
    {
        clients.append(&mut seen, &items)?;
        sleep(pause).await;
    }
    let keys = Vec::from_iter(seen.keys().cloned());
    ensure!(
        is_one_state(&keys),
        mismatch(format!("{keys:?} is no state of the queue"))
    );
    clients.check("a long scan", &read, &seen)
}

/// The workload appends a key, and then deletes the head if the queue is too long.
fn is_one_state(keys: &[String]) -> bool {
    let head = keys.first().and_then(|key| key.strip_prefix("queue/"));
    let head: u64 = head.and_then(|index| index.parse().ok()).unwrap_or(0);
    let shortest = if head == 0 { 0 } else { QUEUE_LENGTH };
    (shortest..=QUEUE_LENGTH + 1).contains(&(keys.len() as u64))
        && (keys.iter().zip(head..)).all(|(key, index)| *key == queue_key(index))
}

fn is_interruption(error: &Error) -> bool {
    is_transient(error)
        || matches!(error, Error::Refused(body) if body.code == ErrorKind::SnapshotLost)
}

const FINISHED: &str = "long scans";
const PAUSE_MIN: Duration = Duration::from_millis(100);

#[test]
fn only_a_full_run_of_consecutive_keys_is_a_state_of_the_queue() {
    let check = |indexes: &mut dyn Iterator<Item = u64>| {
        is_one_state(&Vec::from_iter(indexes.map(queue_key)))
    };
    assert!(check(&mut (0..3)));
    assert!(check(&mut (7..27)));
    assert!(check(&mut (7..28)));
    assert!(!check(&mut (7..26)));
    assert!(!check(&mut (7..29)));
    assert!(!check(&mut (7..28).filter(|index| *index != 9)));
}

#[test]
fn a_run_whose_long_scans_were_all_interrupted_is_inconclusive() {
    let mut counts = Counts::from([("long scans interrupted", 9)]);
    assert!(shortfall(&counts).is_some());
    counts.insert(FINISHED, 1);
    assert!(shortfall(&counts).is_none());
}
