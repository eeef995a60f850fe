//! The failure detector: one probe a period (SWIM §3.1), judged at the period's end.

use norikv_types::{Mono, NodeId};

use super::Swim;
use crate::packet::{Message, Record};
use crate::probe::Probe;
use crate::{Event, Member, MemberState};

impl Swim {
    pub(super) fn tick_probe(&mut self, now: Mono) {
        let probe = self.prober.current.as_ref();
        let retry_ping_at = probe.and_then(|probe| probe.retry_ping_at);
        if retry_ping_at.is_some_and(|at| at <= now) && self.prober.period_end > now {
            self.ping_again(now);
        }
        if self.prober.period_end <= now {
            self.end_period(now);
            self.reap(now);
            self.begin_period(now);
        }
    }

    /// Pings the next member (SWIM §3.1). A worse local health score lengthens the period
    /// (Lifeguard §III).
    fn begin_period(&mut self, now: Mono) {
        self.prober.period_end = now + self.health.scaled(self.config.probe_interval);
        let Some(target) = self.prober.next(&self.table, &mut self.prng) else {
            return;
        };
        let Some(incarnation) = self.table.get(target).map(|member| member.incarnation) else {
            return;
        };
        let sequence = self.next_sequence();
        let retry_ping_at = Some(now + self.health.scaled(self.config.probe_timeout));
        self.prober.current = Some(Probe {
            target,
            incarnation,
            sequence,
            retry_ping_at,
            repeats: 0,
            asked: [].into(),
            nacked: [].into(),
        });
        self.send(target, Message::Ping { sequence }, false);
    }

    /// Pings a silent target again, under the same sequence, so that an ack to any ping counts.
    /// With a single ping, a lossy network would have live members suspected all the time, and the
    /// suspicions and refutations would leave no space for other news.
    fn ping_again(&mut self, now: Mono) {
        let Some(probe) = &mut self.prober.current else {
            return;
        };
        let (sequence, target) = (probe.sequence, probe.target);
        let is_first = probe.repeats == 0;
        probe.repeat(now, self.prober.period_end);
        self.send(target, Message::Ping { sequence }, false);
        if is_first {
            self.send_ping_reqs(sequence, target);
        }
    }

    /// Asks k others to probe the target (SWIM §3.1).
    fn send_ping_reqs(&mut self, sequence: u32, target: NodeId) {
        let alive = |state| state == MemberState::Alive;
        let k = self.config.indirect_probes;
        let others = self.table.sample(&mut self.prng, k, target, alive);
        if let Some(probe) = &mut self.prober.current {
            probe.asked = others.iter().copied().collect();
        }
        for other in others {
            self.send(other, Message::PingReq { sequence, target }, false);
        }
    }

    /// Ends the period: the target becomes a suspect if no ack came, directly or indirectly (SWIM
    /// §4.2).
    fn end_period(&mut self, now: Mono) {
        let Some(probe) = self.prober.current.take() else {
            return;
        };
        self.update_health(|health| health.worsen(probe.health_penalty()));
        self.emit(Event::ProbeFailed { node: probe.target });
        self.prober.failed = Some((probe.target, probe.sequence));
        let Some(known) = self.table.get(probe.target) else {
            return;
        };
        let member = Member {
            state: MemberState::Suspect,
            incarnation: probe.incarnation,
            ..known.clone()
        };
        let accuser = self.config.id;
        self.apply_record(now, &Record { member, accuser });
    }

    /// Declares a suspect faulty: it did not refute in time (SWIM §4.2).
    pub(super) fn declare_faulty(&mut self, now: Mono, node: NodeId) {
        self.suspicions.stop(node);
        if let Some(known) = self.table.get(node) {
            let member = Member {
                state: MemberState::Faulty,
                ..known.clone()
            };
            self.apply_record(
                now,
                &Record {
                    member,
                    accuser: NodeId(0),
                },
            );
        }
    }

    pub(super) fn acknowledged(&mut self, from: NodeId, sequence: u32) {
        if let Some(proxied) = self.proxies.acknowledged(sequence, from) {
            #[cfg(feature = "mutants")]
            if super::mutants::drops_indirect_ack() {
                return;
            }
            self.send(
                proxied.asker,
                Message::Ack {
                    sequence: proxied.sequence,
                },
                false,
            );
            return;
        }
        if self
            .prober
            .current
            .as_ref()
            .is_some_and(|probe| probe.accepts(from, sequence))
        {
            self.prober.current = None;
            self.update_health(|health| health.improve());
        } else if self
            .prober
            .failed
            .take_if(|failed| *failed == (from, sequence))
            .is_some()
        {
            self.emit(Event::AnsweredLate { node: from });
        }
    }

    pub(super) fn nacked(&mut self, from: NodeId, sequence: u32) {
        if let Some(probe) = &mut self.prober.current
            && probe.sequence == sequence
            && probe.asked.contains(&from)
        {
            probe.nacked.insert(from);
        }
    }

    /// Probes `target` for `asker` (SWIM §3.1).
    pub(super) fn proxy_probe(&mut self, now: Mono, asker: NodeId, sequence: u32, target: NodeId) {
        if target == self.config.id || target == asker {
            return;
        }
        let own = self.next_sequence();
        let timeout = self.config.probe_timeout;
        if self
            .proxies
            .open(own, asker, sequence, target, now, timeout)
        {
            self.send(target, Message::Ping { sequence: own }, false);
        } else {
            self.emit(Event::ProxyRefused { asker, target });
        }
    }
}
