//! The metrics of an agent.
//!
//! **Invariant: an agent only adds to the gauges, and subtracts its part when it stops.** So a new
//! agent can continue the series of an old one.

use nori_swim::nori_observe::{Counter, Error, GaugeShare, Meter};
use nori_swim::{Event, MemberState, Swim, members_gauge};

/// The series of one agent.
#[derive(Debug)]
pub(crate) struct Metrics {
    members: Vec<(MemberState, GaugeShare)>,
    /// The membership has changed since the members were counted.
    is_stale: bool,
    failed_probes: Counter,
    suspicions: Counter,
    pub dropped_datagrams: Counter,
}

impl Metrics {
    pub(crate) fn register(meter: &Meter) -> Result<Self, Error> {
        let meter = meter.sharing_series();
        let counter = |name, help| meter.counter(name, help, &[]);
        let members = STATES
            .into_iter()
            .map(|state| members_gauge(&meter, state.as_str()).map(|gauge| (state, gauge.share())));
        Ok(Self {
            members: members.collect::<Result<_, _>>()?,
            is_stale: true,
            failed_probes: counter(
                "norikv_swim_probes_failed",
                "Probes from this member that got no direct or indirect response.",
            )?,
            suspicions: counter(
                "norikv_swim_suspicions",
                "Number of times another member became a suspect.",
            )?,
            dropped_datagrams: counter(
                "norikv_swim_datagrams_dropped",
                "Datagrams that were corrupt, or meant for another member, cluster or protocol.",
            )?,
        })
    }

    pub(crate) fn observe(&mut self, event: &Event) {
        match event {
            Event::MemberChanged { state, .. } => {
                self.is_stale = true;
                if *state == MemberState::Suspect {
                    self.suspicions.add(1);
                }
            }
            Event::MemberForgotten { .. } => self.is_stale = true,
            Event::ProbeFailed { .. } => self.failed_probes.add(1),
            _ => {}
        }
    }

    /// Counts the members if they have changed. One packet can change many, so this is separate
    /// from [`observe`](Self::observe).
    pub(crate) fn count_members(&mut self, swim: &Swim) {
        if !std::mem::take(&mut self.is_stale) {
            return;
        }
        for (state, count) in &mut self.members {
            let members = swim.members().filter(|member| member.state == *state);
            count.set(members.count() as u64);
        }
    }
}

const STATES: [MemberState; 4] = [
    MemberState::Alive,
    MemberState::Suspect,
    MemberState::Faulty,
    MemberState::Left,
];
