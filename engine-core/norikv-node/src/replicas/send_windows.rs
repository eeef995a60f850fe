//! One byte window for each peer, which all groups that are led here share.
//!
//! Entries that do not fit stay in their log. So a slow follower costs no memory, and delays neither
//! proposals nor the other followers. While a window is full, its groups take turns, one append each.
//!
//! **Invariant: after a group is drained, it is charged exactly what its Raft has in flight.** The
//! charge is read from Raft and not counted down. So credit returns however the entries end: by an
//! acknowledgement, a lost connection, a lost leadership or a removed replica.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{GroupId, NodeId};

#[cfg(feature = "mutants")]
use crate::base::mutants;

#[derive(Debug)]
pub(super) struct SendWindows {
    bytes_max: u64,
    windows: Vec<Window>,
}

#[derive(Debug)]
struct Window {
    peer: NodeId,
    /// The sum of `charges`.
    bytes: u64,
    /// The groups with entries in flight, ascending.
    charges: Vec<(GroupId, u64)>,
    /// The groups that were denied, in that order.
    waiting: VecDeque<GroupId>,
    /// The group that may send ahead of `waiting`.
    turn: Option<GroupId>,
}

/// The windows, as the Raft of one group uses them.
pub(super) struct GroupWindows<'a> {
    all: &'a mut SendWindows,
    group: GroupId,
}

impl SendWindows {
    pub(super) fn new(bytes_max: u64) -> Self {
        #[cfg(feature = "mutants")]
        let bytes_max = mutants::unlimited_send_window().unwrap_or(bytes_max);
        Self {
            // An empty window admits an append of any size.
            bytes_max: bytes_max.max(1),
            windows: Vec::new(),
        }
    }

    pub(super) const fn of(&mut self, group: GroupId) -> GroupWindows<'_> {
        GroupWindows { all: self, group }
    }

    /// Replaces the charges of a group that was drained or removed.
    pub(super) fn settle(&mut self, group: GroupId, inflight_bytes: impl Fn(NodeId) -> u64) {
        for window in &mut self.windows {
            let bytes = inflight_bytes(window.peer);
            window.update_charge(group, |_| bytes);
        }
    }

    /// A waiting group for which there is room now. The caller drains it before any other.
    pub(super) fn next_turn(&mut self) -> Option<GroupId> {
        let bytes_max = self.bytes_max;
        let mut open = self
            .windows
            .iter_mut()
            .filter(|window| window.bytes < bytes_max);
        open.find_map(|window| {
            window.turn = window.waiting.pop_front();
            window.turn
        })
    }

    /// Frees the memory of a burst.
    pub(super) fn trim(&mut self) {
        self.windows
            .retain(|window| window.bytes > 0 || !window.waiting.is_empty());
    }

    fn window(&mut self, peer: NodeId) -> &mut Window {
        let position = self.windows.iter().position(|window| window.peer == peer);
        let position = position.unwrap_or_else(|| {
            self.windows.push(Window {
                peer,
                bytes: 0,
                charges: Vec::new(),
                waiting: VecDeque::new(),
                turn: None,
            });
            self.windows.len() - 1
        });
        &mut self.windows[position]
    }
}

impl Window {
    fn update_charge(&mut self, group: GroupId, update: impl FnOnce(u64) -> u64) {
        let position = self
            .charges
            .binary_search_by_key(&group, |(group, _)| *group);
        let old = position.map_or(0, |position| self.charges[position].1);
        let new = update(old);
        self.bytes = self.bytes - old + new;
        match (position, new) {
            (Err(_), 0) => {}
            (Err(position), _) => self.charges.insert(position, (group, new)),
            (Ok(position), 0) => _ = self.charges.remove(position),
            (Ok(position), _) => self.charges[position].1 = new,
        }
    }
}

impl raft::SendWindow for GroupWindows<'_> {
    fn admits(&mut self, peer: NodeId) -> bool {
        let bytes_max = self.all.bytes_max;
        let window = self.all.window(peer);
        let is_next = window.turn.take() == Some(self.group) || window.waiting.is_empty();
        let is_admitted = is_next && window.bytes < bytes_max;
        if !is_admitted && !window.waiting.contains(&self.group) {
            window.waiting.push_back(self.group);
        }
        is_admitted
    }

    fn charge(&mut self, peer: NodeId, bytes: u64) {
        let window = self.all.window(peer);
        window.update_charge(self.group, |charge| charge + bytes);
    }
}

#[cfg(test)]
mod tests;
