//! The member table: what this node knows of every member, itself included.
//!
//! **Invariant: it is ascending by id, this node's own record is in it, and records only move up**
//! (see [`crate::Member`]). A member that was forgotten is new if it comes back.

use alloc::vec;
use alloc::vec::Vec;

use norikv_types::{NodeId, Prng};
use xxhash_rust::xxh64::Xxh64;

use crate::{Member, MemberState};

/// All members, ascending by id. A sorted list rather than a tree: it takes less memory, and a
/// random member can be drawn by index.
#[derive(Debug, Clone)]
pub(crate) struct Table {
    members: Vec<Member>,
    me: NodeId,
    /// Members that are alive or suspect, this node included if it is.
    live: u32,
}

impl Table {
    pub(crate) fn new(own: Member) -> Self {
        Self {
            me: own.node,
            members: vec![own],
            live: 1,
        }
    }

    pub(crate) fn get(&self, node: NodeId) -> Option<&Member> {
        self.place(node).ok().and_then(|at| self.members.get(at))
    }

    pub(crate) fn own(&self) -> &Member {
        let Some(own) = self.get(self.me) else {
            unreachable!("a node's own record is always there");
        };
        own
    }

    /// Inserts or replaces `member`. An insertion shifts all later records.
    pub(crate) fn set(&mut self, member: Member) {
        let now_live = member.state.is_live();
        let mut was_live = false;
        match self.place(member.node) {
            Ok(at) => {
                if let Some(known) = self.members.get_mut(at) {
                    was_live = known.state.is_live();
                    *known = member;
                }
            }
            Err(at) => {
                if self.members.len() == self.members.capacity() {
                    // Doubling would leave up to half of a large table unused.
                    self.members.reserve_exact(self.members.len() / 8 + 4);
                }
                self.members.insert(at, member);
            }
        }
        self.live = self.live + u32::from(now_live) - u32::from(was_live);
    }

    /// Forgets `node`, which is not this one.
    pub(crate) fn remove(&mut self, node: NodeId) -> Option<Member> {
        debug_assert_ne!(node, self.me, "a node never forgets itself");
        let member = self.members.remove(self.place(node).ok()?);
        self.live -= u32::from(member.state.is_live());
        Some(member)
    }

    pub(crate) const fn live(&self) -> u32 {
        self.live
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Member> {
        self.members.iter()
    }

    /// The members `first..=last`.
    pub(crate) fn range(&self, first: NodeId, last: NodeId) -> impl Iterator<Item = &Member> {
        let from = self.members.partition_point(|member| member.node < first);
        let rest = self.members.iter().skip(from);
        rest.take_while(move |member| member.node <= last)
    }

    /// The other members whose state `wanted` accepts, ascending.
    pub(crate) fn others(&self, wanted: impl Fn(MemberState) -> bool) -> Vec<NodeId> {
        let mut others = Vec::with_capacity(self.members.len());
        others.extend(
            self.iter()
                .filter(|member| member.node != self.me && wanted(member.state))
                .map(|member| member.node),
        );
        others
    }

    /// Up to `count` others in one of the wanted states, uniformly drawn, without `except`.
    pub(crate) fn sample(
        &self,
        prng: &mut Prng,
        count: u32,
        except: NodeId,
        wanted: impl Fn(MemberState) -> bool,
    ) -> Vec<NodeId> {
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        let mut drawn = Vec::new();
        // Usually most members qualify, so a few random draws avoid building a list of candidates.
        for _ in 0..DRAWS {
            if drawn.len() == count {
                return drawn;
            }
            let pick = prng.below(self.members.len() as u64);
            let member = usize::try_from(pick)
                .ok()
                .and_then(|at| self.members.get(at));
            drawn.extend(member.and_then(|member| {
                let node = member.node;
                let new = node != self.me && node != except && !drawn.contains(&node);
                (new && wanted(member.state)).then_some(node)
            }));
        }
        let mut rest = self.others(wanted);
        rest.retain(|node| *node != except && !drawn.contains(node));
        while drawn.len() < count && !rest.is_empty() {
            let pick = prng.below(rest.len() as u64);
            drawn.push(rest.swap_remove(usize::try_from(pick).unwrap_or(0)));
        }
        drawn
    }

    /// A hash of the live members' states, incarnations and metadata. Equal views have equal
    /// digests. Dead members are excluded, because each node forgets them at a different time and
    /// new nodes never learn of them.
    pub(crate) fn digest(&self) -> u64 {
        let mut hash = Xxh64::new(0);
        for member in self.iter().filter(|member| member.state.is_live()) {
            hash.update(&member.node.0.to_le_bytes());
            hash.update(&member.incarnation.0.to_le_bytes());
            hash.update(member.state.as_str().as_bytes());
            hash.update(&member.metadata);
        }
        hash.digest()
    }

    fn place(&self, node: NodeId) -> Result<usize, usize> {
        self.members
            .binary_search_by_key(&node, |member| member.node)
    }
}

/// Random draws to try before building a list of candidates.
const DRAWS: usize = 16;

#[cfg(test)]
mod tests;
