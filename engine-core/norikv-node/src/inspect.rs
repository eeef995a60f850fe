//! Describes the frames between nodes, and the records of namespaces, to observers.

use alloc::vec::Vec;

use norikv_types::GroupId;

pub use crate::state_machine::namespace::Subject;
use crate::wire::{Envelope, Item};

/// One item of a frame.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FrameItem {
    /// A message between two replicas of a group.
    Raft(GroupId, nori_raft::Message),
    /// A client's call that a node forwards to a group.
    Call(GroupId),
    /// The response to a forwarded call.
    Response,
    /// A step of a snapshot transfer, by name.
    Snapshot(&'static str),
    /// A notice from one node to another, by name.
    Notice(&'static str),
}

/// Returns the items of a frame, up to the first that does not decode.
#[must_use]
pub fn frame(bytes: &[u8]) -> Vec<FrameItem> {
    let mut items = Vec::new();
    let Ok((_, mut rest)) = postcard::take_from_bytes::<Envelope>(bytes) else {
        return items;
    };
    while let Ok((item, after)) = postcard::take_from_bytes(rest) {
        items.push(describe(item));
        rest = after;
    }
    items
}

fn describe(item: Item) -> FrameItem {
    use FrameItem::{Notice, Snapshot};
    match item {
        Item::Raft { group, message } => FrameItem::Raft(group, message),
        Item::Request(request) => FrameItem::Call(request.group),
        Item::Reply(_) => FrameItem::Response,
        Item::Offer(_) => Snapshot("snapshot offer"),
        Item::Fetch(_) => Snapshot("snapshot fetch"),
        Item::Chunk(_) => Snapshot("snapshot"),
        Item::Progress(_) => Snapshot("snapshot progress"),
        Item::NoExport(_) => Snapshot("no such snapshot"),
        Item::Alive { .. } => Notice("alive"),
        Item::NoReplica { .. } => Notice("no replica"),
        Item::Join { .. } | Item::Invite { .. } => Notice("invitation"),
        Item::MemberQuery { .. } => Notice("member query"),
        Item::NotMember { .. } => Notice("not a member"),
        Item::Introduction { .. } => Notice("introduction"),
        Item::MapRevision { .. } => Notice("map revision"),
        Item::Map { .. } => Notice("map"),
        Item::Clock { .. } => Notice("wall clock"),
        Item::Sent { .. } => Notice("timestamp"),
        Item::LostEntries(_) => Notice("lost entries"),
        Item::Space(_) | Item::Size(_) => Notice("space"),
        Item::Disk(_) | Item::Behind(_) => Notice("disk report"),
        Item::AskTerms(_) | Item::AskGroupTerms(..) => Notice("ask for terms"),
        Item::Blocked { .. } => Notice("blocked"),
        Item::Pull(_) | Item::Changes(_) => Notice("changes"),
        Item::Repair(_) => Snapshot("repair"),
        Item::Verify(_) => Notice("comparison"),
        Item::AwaitsCommit(_) | Item::Committed(_) => Notice("commit index"),
        Item::Terms(..) => Notice("terms"),
        Item::Host { .. } => Notice("report"),
    }
}
