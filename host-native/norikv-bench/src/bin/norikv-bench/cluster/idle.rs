//! Measures the cost of an idle cluster that has the maximum number of groups.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;
use tokio::time::sleep;

use super::usage::{ByThread, Sample};

/// The cost of all three nodes together.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Idle {
    /// Resource usage per second.
    pub(super) by_thread: ByThread,
    pub(super) resident_bytes: u64,
}

/// Waits until the groups are quiescent, then samples `processes` for twice `time`, rounded up to
/// whole seconds. An idle node works in rare bursts, which a short window would miss or overweight.
pub(super) async fn measure(processes: &[u32], time: Duration) -> Result<Idle> {
    sleep(SETTLE).await;
    let before = Sample::take(processes).await?;
    let begin = Instant::now();
    sleep(Duration::from_secs_f64((2.0 * time.as_secs_f64()).ceil())).await;
    let after = Sample::take(processes).await?;
    Ok(Idle {
        by_thread: after.since(&before, begin.elapsed().as_secs_f64()),
        resident_bytes: after.resident_bytes,
    })
}

pub(super) const GROUPS: u32 = 1_024;
/// A group becomes quiescent after one second without requests.
const SETTLE: Duration = Duration::from_secs(3);
