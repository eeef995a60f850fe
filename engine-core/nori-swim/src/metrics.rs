//! The metric definitions that all hosts share.

use nori_observe::{Error, Gauge, Meter};

/// Registers the gauge `norikv_members` for one state, or returns it if it is already registered.
///
/// `state` is usually a [`MemberState::as_str`](crate::MemberState::as_str). A host may add states
/// of its own. The host keeps the gauge up to date by counting [`Swim::members`](crate::Swim::members).
///
/// # Errors
/// Returns an error if `meter` has a different metric with this name, or adds a label `state`.
pub fn members_gauge(meter: &Meter, state: &str) -> Result<Gauge, Error> {
    let help = "Cluster nodes, by SWIM state.";
    let meter = meter.sharing_series();
    meter.gauge("norikv_members", help, &[("state", state)])
}
