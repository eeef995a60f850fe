//! The list of members, if the host gives one, and when dead members are forgotten.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{Mono, NodeId};

use super::Swim;
use crate::packet::Record;
use crate::{Error, Event};

impl Swim {
    /// Restricts the cluster to `nodes` and this node. By default, any node may be a member.
    ///
    /// This node sends join requests to the listed nodes that it does not know yet. It removes
    /// members that are not listed, and drops their packets and any records about them. Listed
    /// members stay in the table no matter how long they have been dead.
    ///
    /// # Errors
    /// Returns [`Error::Left`] if this member has left. The state is unchanged.
    pub fn set_members(
        &mut self,
        now: Mono,
        nodes: impl IntoIterator<Item = NodeId>,
    ) -> Result<(), Error> {
        self.check_not_left()?;
        let mut nodes: Vec<NodeId> = nodes.into_iter().chain([self.config.id]).collect();
        nodes.sort_unstable();
        nodes.dedup();
        let belongs = |node: &NodeId| nodes.binary_search(node).is_ok();
        let gone = self.table.others(|_| true).into_iter();
        let gone: Vec<NodeId> = gone.filter(|node| !belongs(node)).collect();
        self.joining.retain_seeds(belongs);
        self.roster = Some(nodes.clone());
        for node in gone {
            self.forget(node);
        }
        self.add_seeds(now, nodes)
    }

    /// Sets how long a member that left or failed stays in the table. The default is one day, and
    /// the precision is one protocol period.
    ///
    /// All members should use the same value. If it is shorter than a minute or two, gossip may
    /// report a removed member as dead again.
    pub const fn set_reap_after(&mut self, time: Duration) {
        self.reap_after = time;
    }

    /// Whether `node` may be a member; without a list every node may.
    pub(super) fn admits(&self, node: NodeId) -> bool {
        let roster = self.roster.as_ref();
        roster.is_none_or(|nodes| nodes.binary_search(&node).is_ok())
    }

    /// Drops statements about nodes outside the cluster. From a table it also drops dead members
    /// that this node does not know. Nodes forget dead members at different times, so table
    /// exchanges would otherwise bring them back for ever.
    pub(super) fn drop_non_members(
        &mut self,
        from: NodeId,
        by_table: bool,
        records: &mut Vec<Record>,
    ) {
        let before = records.len();
        records.retain(|Record { member, .. }| {
            let forgotten = !member.state.is_live() && self.table.get(member.node).is_none();
            self.admits(member.node) && !(by_table && forgotten)
        });
        let count = u32::try_from(before - records.len()).unwrap_or(u32::MAX);
        if count > 0 {
            self.emit(Event::StatementsDropped { from, count });
        }
    }

    /// Forgets members that have been dead for long. Those on the host's list stay until the host removes
    /// them.
    pub(super) fn reap(&mut self, now: Mono) {
        if self.roster.is_none() {
            for node in self.reaper.due(now, self.reap_after) {
                self.forget(node);
            }
        }
    }

    fn forget(&mut self, node: NodeId) {
        let Some(member) = self.table.remove(node) else {
            return;
        };
        self.reaper.untrack(node);
        self.suspicions.stop(node);
        self.gossip.forget(node);
        if self.prober.current.as_ref().map(|probe| probe.target) == Some(node) {
            self.prober.current = None;
        }
        self.emit(Event::MemberForgotten {
            node,
            state: member.state,
        });
    }
}

/// How long dead members are remembered, unless the host sets another time.
pub(super) const REAP_AFTER: Duration = Duration::from_secs(24 * 3_600);
