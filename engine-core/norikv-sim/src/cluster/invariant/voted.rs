//! A node sends its vote to at most one candidate per term, even across restarts (Raft §5.2). This
//! check finds a vote that was lost in a restart, and a stored vote that differs from the vote
//! sent.

use alloc::collections::BTreeMap;

use nori_raft::{Body, Message};
use norikv_types::{GroupId, NodeId, Term};

use crate::cluster::Violation;

/// The candidate that got each node's vote, by term.
#[derive(Debug, Default)]
pub(super) struct Votes(BTreeMap<(NodeId, Term), NodeId>);

impl Votes {
    /// The candidate that got the node's vote.
    pub(super) fn of(&self, node: NodeId, term: Term) -> Option<NodeId> {
        self.0.get(&(node, term)).copied()
    }

    pub(super) fn check(
        &mut self,
        node: NodeId,
        to: NodeId,
        group: GroupId,
        message: &Message,
    ) -> Result<(), Violation> {
        let candidate = match &message.body {
            Body::VoteReply { granted: true } => to,
            Body::Vote { .. } => node,
            _ => return Ok(()),
        };
        let term = message.term;
        let first = *self.0.entry((node, term)).or_insert(candidate);
        if first == candidate {
            return Ok(());
        }
        Err(Violation::VotedTwice {
            node,
            group,
            term,
            first,
            second: candidate,
        })
    }
}
