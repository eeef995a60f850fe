//! Tracks the links to peers that are alive: those that are cut, and those that are congested.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::MemberState;
use norikv_types::{Mono, NodeId};

use super::Liveness;
use crate::base::context::Context;
use crate::membership::map::MapCopy;

impl Liveness {
    /// The members from which nothing has arrived for a while, ascending.
    pub(crate) fn unheard(&self, now: Mono, map: &MapCopy) -> Vec<NodeId> {
        let is_unheard = |node: &NodeId| {
            let silent = self.heard.get(node).filter(|peer| peer.is_silent());
            let is_long = |since: Mono| now.since(since) >= UNHEARD_AFTER;
            silent.is_some_and(|peer| is_long(peer.at))
                || self.down.get(node).is_some_and(|since| is_long(*since))
        };
        map.nodes().iter().copied().filter(is_unheard).collect()
    }

    /// Whether a member is unheard here, while SWIM still reaches it through other nodes.
    pub(crate) fn has_cut_link(&self, cx: &Context, map: &MapCopy) -> bool {
        let unheard = self.unheard(cx.now, map);
        let is_alive = |node| self.nodes_in(&[MemberState::Alive]).contains(node);
        unheard.iter().any(is_alive)
    }

    pub(crate) fn set_congested(&mut self, peer: NodeId, is_congested: bool) {
        if is_congested {
            self.congested.insert(peer);
        } else {
            self.congested.remove(&peer);
        }
    }

    /// See [`Input::Congested`](crate::io::Input::Congested).
    pub(crate) fn is_congested(&self, peer: NodeId) -> bool {
        self.congested.contains(&peer)
    }
}

/// Longer than a reconnection takes, and than a busy node is late.
const UNHEARD_AFTER: Duration = Duration::from_secs(3);
