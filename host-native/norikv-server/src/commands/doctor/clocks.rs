//! Checks how far the nodes' clocks differ.
//!
//! The majority outvotes a wrong clock. If most clocks are wrong, values expire early or late.

use super::Finding;
use crate::health::{Clock, Survey};

pub(super) fn check(survey: &Survey) -> Finding {
    evaluate(&survey.clocks)
}

fn evaluate(clocks: &[Clock]) -> Finding {
    let first = clocks.iter().min_by_key(|clock| clock.ahead_ms);
    let last = clocks.iter().max_by_key(|clock| clock.ahead_ms);
    let (Some(first), Some(last)) = (first, last) else {
        return Finding::healthy("clocks", "cluster", "the nodes do not report their time");
    };
    let skew = last.ahead_ms - first.ahead_ms;
    if skew - first.error_ms - last.error_ms > SKEW_MS_MAX {
        Finding::problem(
            "clocks",
            format!("node {}", last.node),
            format!(
                "its clock is {skew} ms ahead of that of node {}",
                first.node
            ),
            "synchronise both clocks with NTP; once most clocks are wrong, values expire early or late",
        )
    } else {
        Finding::healthy(
            "clocks",
            "cluster",
            format!(
                "the clocks are within {} ms",
                skew + first.error_ms + last.error_ms
            ),
        )
    }
}

/// The largest acceptable clock skew. Clocks synchronised by NTP differ by less.
const SKEW_MS_MAX: i64 = 500;

#[cfg(test)]
mod tests;
