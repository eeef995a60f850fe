//! A silent target is pinged again, a bounded number of times, before it is suspected.

use super::*;

/// One probe of a target that hears only one of its pings.
struct Probed {
    target: u64,
    /// Milliseconds from the first ping to each.
    pings_ms: Vec<u128>,
    /// The events at the end of the probe.
    events: Vec<Event>,
}

impl Probed {
    /// Acks only ping number `heard`, counted from 1; all indirect pings are lost.
    fn run(rig: &mut Rig, heard: usize) -> Self {
        let (target, sequence) = rig.until_ping();
        let (began, period_end) = (rig.now, rig.swim.prober.period_end);
        let (mut pings_ms, mut events) = (vec![0], vec![]);
        loop {
            if pings_ms.len() == heard {
                rig.receive(target, 0, Message::Ack { sequence }, &[]);
            }
            if rig.now >= period_end {
                break;
            }
            let (sent, emitted) = rig.tick();
            let ping = Message::Ping { sequence };
            let again = |(to, message, _): &&Sent| *to == target && *message == ping;
            let again = sent.iter().filter(again);
            pings_ms.extend(again.map(|_| rig.now.since(began).as_millis()));
            events = emitted;
        }
        Self {
            target,
            pings_ms,
            events,
        }
    }

    fn failed(&self) -> usize {
        let node = NodeId(self.target);
        let failed = self.events.iter();
        failed
            .filter(|event| **event == Event::ProbeFailed { node })
            .count()
    }
}

#[test]
fn ack_to_any_ping_ends_the_probe_successfully() {
    for heard in 1..=5 {
        let mut rig = Rig::new(6);
        let probed = Probed::run(&mut rig, heard);
        assert_eq!(rig.state(probed.target), MemberState::Alive, "{heard}");
        assert_eq!((probed.failed(), rig.swim.health()), (0, 0), "{heard}");
        assert_eq!(probed.pings_ms.len(), heard, "none after the answer");
    }
}

#[test]
fn silent_target_is_pinged_five_times_per_scaled_period() {
    for (score, pings_ms) in [
        (0, [0, 500, 625, 750, 875]),
        (2, [0, 1_500, 1_875, 2_250, 2_625]),
    ] {
        let mut rig = Rig::new(6);
        rig.swim.health.worsen(score);
        let probed = Probed::run(&mut rig, 0);
        assert_eq!(probed.pings_ms, pings_ms);
        assert_eq!(rig.state(probed.target), MemberState::Suspect);
    }
}

/// Lifeguard §III: a point for a failed probe, however many pings it had.
#[test]
fn a_failed_probe_counts_once() {
    let mut rig = Rig::new(2);
    let probed = Probed::run(&mut rig, 0);
    assert_eq!((probed.pings_ms.len(), probed.failed()), (5, 1));
    assert_eq!(rig.swim.health(), 1);
}
