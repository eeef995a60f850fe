//! Sends the rare events of a store to `tracing`.

use crate::base::event::Event;
use crate::base::observer::Observation;

/// `store` is the directory of the store, if it is in one.
pub(super) fn trace(store: Option<&str>, observation: Observation<'_>) {
    match observation {
        Observation::Recovered {
            last_seqno,
            unflushed_bytes,
        } => tracing::info!(
            target: TARGET,
            store,
            last_seqno = last_seqno.0,
            unflushed_bytes,
            "recovered the store"
        ),
        Observation::Corrupt(error) => {
            tracing::error!(target: TARGET, store, %error, "found corruption");
        }
        Observation::Event(Event::Failed { kind, error }) if error.damaged_object().is_some() => {
            tracing::error!(target: TARGET, store, job = ?kind, %error, "found corruption");
        }
        Observation::Event(Event::Failed { kind, error }) => {
            tracing::warn!(target: TARGET, store, job = ?kind, %error, "a background job failed");
        }
        Observation::Event(Event::Stalled) => {
            tracing::warn!(target: TARGET, store, "a write stalled: flushes or compactions are behind");
        }
        Observation::Stalled(duration) => {
            tracing::info!(target: TARGET, store, ?duration, "the stall ended");
        }
        // These are too frequent for a log.
        Observation::Event(_)
        | Observation::Changed
        | Observation::Rejected
        | Observation::Delayed(_) => {}
    }
}

const TARGET: &str = "nori_lsm";
