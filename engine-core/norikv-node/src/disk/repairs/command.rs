//! An operator's request about the corruption of one group. Any node can coordinate it.
//!
//! A discard cannot go through the log, since the replicas may be blocked before its entry. Instead:
//!
//! 1. Every replica reports. The list of lost keys must be the one that the operator has confirmed.
//! 2. Every replica freezes, durably.
//! 3. Every replica reports again, which shows that none was added meanwhile, and which is furthest ahead.
//! 4. That one deletes the keys, and continues. The others continue once they have fetched its snapshot.
//!
//! **Invariant: no replica is further than the one that discards.** So every entry has the same result
//! everywhere. The coordinator stores nothing: after a failure, the operator repeats the request.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Admin, Answer, Corruption, CorruptionState, Failure};
use norikv_types::{Applied, ErrorKind, GroupId, Mono, NodeId};

use super::Env;
use super::calls::{Caller, Calls};
use super::verdict::{self, Reports};
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::ports::repair::Step;
use crate::state_machine::Discards;
use crate::wire::{Activity, ReplicaReport};
use crate::{PortError, RequestId};

#[derive(Debug)]
pub(super) struct Command {
    request: RequestId,
    group: GroupId,
    goal: Goal,
    started: Mono,
    deadline: Mono,
    round: Round,
    /// The nodes that this round has asked; `None` until one responds.
    results: BTreeMap<NodeId, Option<Result<ReplicaReport, PortError>>>,
}

#[derive(Debug, Clone)]
enum Goal {
    List,
    Discard { confirmation: u64 },
    Salvage { from: Bytes },
}

#[derive(Debug, Clone)]
enum Round {
    Survey { not_before: Mono },
    Freeze { discard: u64 },
    Verify { discard: u64 },
    Discard(Corruption),
    Salvage(CorruptionState),
}

/// Breaks with the response to the operator.
type Flow = ControlFlow<Result<Answer, Failure>>;

impl Command {
    pub(super) fn new(
        env: &Env<'_>,
        request: RequestId,
        admin: Admin,
        deadline: Mono,
    ) -> Result<Self, Failure> {
        let invalid = |message: &str| Err(Failure::refused(ErrorKind::Invalid, message));
        let (group, goal) = match admin {
            Admin::ListCorruption { group } => (group, Goal::List),
            Admin::DiscardCorruption {
                group,
                confirmation,
            } => (group, Goal::Discard { confirmation }),
            Admin::Salvage { group, from } if group != GroupId::MAP => {
                (group, Goal::Salvage { from })
            }
            _ => return invalid("this node does not support the request"),
        };
        if !env.cx.has_group(group) {
            return invalid(&format!("there is no {group} in this cluster"));
        }
        if !env.can_call_peers() {
            let remedy = env.map.version_remedy(env.cx, env.bootstrap, 5);
            return invalid(&format!("this needs cluster version 5; {remedy}"));
        }
        let started = env.cx.now;
        Ok(Self {
            request,
            group,
            goal,
            started,
            deadline,
            round: Round::Survey {
                not_before: started,
            },
            results: BTreeMap::new(),
        })
    }

    pub(super) fn handle_result(&mut self, from: NodeId, result: Result<ReplicaReport, PortError>) {
        self.results.insert(from, Some(result));
    }

    /// Breaks once the operator has the response.
    pub(super) fn poll(&mut self, env: &mut Env<'_>, calls: &mut Calls) -> ControlFlow<()> {
        self.advance(env, calls).map_break(|result| {
            calls.cancel(Caller::Command(self.request));
            self.respond(env.cx, result);
        })
    }

    pub(super) fn respond(&self, cx: &mut Context, result: Result<Answer, Failure>) {
        cx.reply_to_host(self.request, CallKind::Admin, self.started, result);
    }

    fn advance(&mut self, env: &mut Env<'_>, calls: &mut Calls) -> Flow {
        let is_late = env.cx.now >= self.deadline;
        match self.round {
            Round::Survey { not_before } if is_late && not_before > self.started => {
                return self.fail(ErrorKind::TimedOut, "it is still being repaired");
            }
            Round::Survey { not_before } if env.cx.now < not_before => return Continue(()),
            Round::Survey { .. } | Round::Verify { .. } => self.ask_new_members(env, calls),
            Round::Freeze { .. } | Round::Discard(_) | Round::Salvage(_) => {}
        }
        let is_awaited = |(node, result): (&NodeId, &Option<_>)| {
            result.is_none() && env.liveness.is_live(env.cx, *node)
        };
        if !is_late && self.results.iter().any(is_awaited) {
            return Continue(());
        }
        calls.cancel(Caller::Command(self.request));
        let (mut reports, mut missing) = (Reports::new(), None);
        for (node, result) in core::mem::take(&mut self.results) {
            match result {
                None => missing = Some(node),
                Some(Ok(report)) if report.activity == Activity::NoReplica => {}
                Some(Ok(report)) => drop(reports.insert(node, report)),
                Some(Err(error)) => {
                    return self.fail(ErrorKind::NoLeader, &format!("{node} reports: {error}"));
                }
            }
        }
        // A node that is down is no obstacle as long as nothing is given up.
        let is_intact = !reports.is_empty()
            && verdict::judge(self.group, &reports).state == CorruptionState::Intact;
        let needs_all = !matches!(self.round, Round::Survey { .. })
            || !is_intact && !matches!(self.goal, Goal::Salvage { .. });
        if let Some(node) = missing.filter(|_| needs_all || is_late) {
            let kind = if is_late {
                ErrorKind::TimedOut
            } else {
                ErrorKind::Corrupt
            };
            return self.fail(kind, &format!("{node} does not respond, and may have an intact copy; start it, or remove it from the cluster"));
        }
        self.end_round(env.cx, calls, reports)
    }

    /// Asks the members that this node knows, and those that their reports name.
    fn ask_new_members(&mut self, env: &mut Env<'_>, calls: &mut Calls) {
        let step = match self.goal {
            Goal::List | Goal::Discard { .. } => Step::Report,
            Goal::Salvage { .. } => Step::Inspect,
        };
        let reports = self.results.values().flatten().flatten();
        let named = reports.flat_map(|report| report.members.iter().copied());
        for node in Vec::from_iter(named.chain(env.members(self.group))) {
            if !self.results.contains_key(&node) {
                self.ask(env.cx, calls, node, step.clone());
            }
        }
    }

    fn end_round(&mut self, cx: &mut Context, calls: &mut Calls, reports: Reports) -> Flow {
        let Some((furthest, state)) = verdict::furthest(&reports) else {
            return self.fail(ErrorKind::NoLeader, "no live node has a replica");
        };
        let corruption = verdict::judge(self.group, &reports);
        self.round = match (self.round.clone(), self.goal.clone()) {
            (Round::Survey { .. }, Goal::Salvage { from }) => {
                // Without their own records, the replicas cannot gather all copies in one of them.
                let asks_all = corruption.state == CorruptionState::OwnRecordsLost;
                for &node in reports.keys().filter(|node| asks_all || **node == furthest) {
                    self.ask(cx, calls, node, Step::Salvage { from: from.clone() });
                }
                Round::Salvage(corruption.state)
            }
            (Round::Survey { .. }, Goal::Discard { .. })
                if corruption.state == CorruptionState::Lost =>
            {
                self.check_confirmation(&corruption)?;
                let discard = verdict::last_discard(&reports) + 1;
                for (node, _) in must_freeze(&reports) {
                    self.ask(cx, calls, node, Step::Freeze { discard });
                }
                Round::Freeze { discard }
            }
            (Round::Survey { .. }, _) => return Break(Ok(Answer::Corruption(corruption))),
            (Round::Freeze { discard }, _) => Round::Verify { discard },
            (Round::Verify { discard }, _) => {
                if let Some((node, _)) =
                    must_freeze(&reports).find(|(_, own)| !own.is_frozen() || own.begun != discard)
                {
                    return self.fail(
                        ErrorKind::NoLeader,
                        &format!("the replica of {node} has changed meanwhile"),
                    );
                }
                self.check_confirmation(&corruption)?;
                self.ask(
                    cx,
                    calls,
                    furthest,
                    Step::Discard {
                        discard,
                        holes: state.holes.clone(),
                    },
                );
                Round::Discard(corruption)
            }
            (Round::Discard(mut discarded), _) => {
                discarded.state = CorruptionState::Discarded;
                return Break(Ok(Answer::Corruption(discarded)));
            }
            (Round::Salvage(verdict), _) => match verdict::best_page(reports) {
                Some(mut page)
                    if page.lost.is_empty()
                        || matches!(
                            verdict,
                            CorruptionState::Lost | CorruptionState::OwnRecordsLost
                        ) =>
                {
                    // The time of a blocked group stands still.
                    page.items
                        .retain(|item| item.expires_at.is_none_or(|at| at > cx.wall()));
                    return Break(Ok(Answer::Salvaged(Box::new(page))));
                }
                // Nothing is skipped while a peer may have it.
                _ => Round::Survey {
                    not_before: cx.now + REPAIR_TIME,
                },
            },
        };
        Continue(())
    }

    fn check_confirmation(&self, corruption: &Corruption) -> Flow {
        match self.goal {
            Goal::Discard { confirmation } if confirmation == corruption.confirmation => {
                Continue(())
            }
            _ => self.fail(
                ErrorKind::PreconditionFailed,
                "its unreadable keys are not those that were confirmed; list them again",
            ),
        }
    }

    fn ask(&mut self, cx: &mut Context, calls: &mut Calls, node: NodeId, step: Step) {
        self.results.insert(node, None);
        calls.call(cx, Caller::Command(self.request), node, self.group, step);
    }

    fn fail(&self, kind: ErrorKind, reason: &str) -> Flow {
        let group = self.group;
        Break(Err(match self.round {
            Round::Survey { .. } | Round::Salvage(_) => {
                Failure::refused(kind, format!("{group}: {reason}"))
            }
            Round::Freeze { .. } | Round::Verify { .. } | Round::Discard(_) => Failure::new(
                kind,
                Applied::Unknown,
                format!(
                    "{group}: {reason}. The group may serve nothing until the discard is repeated"
                ),
            ),
        }))
    }
}

/// A replica that cannot read its record of discards needs a snapshot anyway.
fn must_freeze(reports: &Reports) -> impl Iterator<Item = (NodeId, Discards)> {
    reports.iter().filter_map(|(node, report)| {
        #[cfg(feature = "mutants")]
        if crate::base::mutants::discards_without_freeze() && verdict::furthest(reports)?.0 != *node
        {
            return None;
        }
        Some((*node, report.stored.state.discards?))
    })
}

const REPAIR_TIME: Duration = Duration::from_secs(1);
