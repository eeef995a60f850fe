//! The names of messages and of their arguments in the papers.

use nori_raft::{AppendOutcome, Body, Message};

use super::MessageItem;

/// Follows figure 2 of the Raft paper, and the dissertation for what the paper lacks.
pub(super) fn of_raft(message: &Message) -> Option<String> {
    let mut term = message.term;
    let last_entry = |last: norikv_types::Version| {
        format!(", lastLogIndex: {}, lastLogTerm: {}", last.index, last.term)
    };
    let (name, arguments) = match message.body {
        Body::PreVote { campaign, last } => {
            term = campaign;
            ("PreVote", last_entry(last))
        }
        Body::Vote { last } | Body::TransferVote { last, .. } => ("RequestVote", last_entry(last)),
        Body::PreVoteReply { granted, .. } => {
            ("PreVote reply", format!(", voteGranted: {granted}"))
        }
        Body::VoteReply { granted } => ("RequestVote reply", format!(", voteGranted: {granted}")),
        Body::Append(ref append) => (
            "AppendEntries",
            format!(
                ", prevLogIndex: {}, prevLogTerm: {}, entries: {}, leaderCommit: {}",
                append.prev.index,
                append.prev.term,
                append.entries.len(),
                append.commit_index
            ),
        ),
        Body::AppendReply(reply) => {
            let success = matches!(reply.outcome, AppendOutcome::Accepted { .. });
            ("AppendEntries reply", format!(", success: {success}"))
        }
        Body::TimeoutNow { .. } => ("TimeoutNow", String::new()),
        Body::ReadIndex(_) => ("ReadIndex", String::new()),
        Body::ReadIndexReply { index, .. } => ("ReadIndex reply", format!(", readIndex: {index}")),
        Body::Quiesce(_) | Body::QuiesceReply { .. } | Body::FetchEntries(_) | Body::Entries(_) => {
            return None;
        }
    };
    Some(format!("{name}(term: {term}{arguments})"))
}

/// Follows the SWIM paper, and Lifeguard for `nack`.
pub(super) fn of_gossip(item: &MessageItem) -> Option<String> {
    Some(match *item {
        MessageItem::Ping => "ping".into(),
        MessageItem::Ack => "ack".into(),
        MessageItem::Nack => "nack".into(),
        MessageItem::PingReq { target } => format!("ping-req({target})"),
        MessageItem::Rumour {
            member,
            state,
            incarnation,
        } => {
            let name = match state {
                "alive" => "Alive",
                "suspect" => "Suspect",
                "faulty" => "Confirm",
                _ => return None,
            };
            format!("{name}({member}, incarnation: {incarnation})")
        }
        _ => return None,
    })
}
