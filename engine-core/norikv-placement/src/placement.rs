//! Maps shards to groups, and groups to replicas.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;

use norikv_types::{GroupId, NodeId, ShardId};

use crate::shard::MAP_SHARD;
use crate::{Error, SHARD_COUNT, plan::plan};

/// Which group serves a shard and which nodes replicate a group.
///
/// Group g serves the contiguous shards `g·(1024 / groups) .. (g + 1)·(1024 / groups)`. An
/// additional group stores the cluster map. It has its own shard, numbered after the last data
/// shard. No key hashes to that shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placement {
    /// The replicas of all groups in one list, the preferred leader of each group first. Every
    /// group has as many replicas as the map's group.
    replicas: Vec<NodeId>,
    /// The replicas of the map's group: the nodes with the lowest ids.
    map_replicas: Vec<NodeId>,
    shards_per_group: u16,
    groups: u32,
}

impl Placement {
    /// The default number of groups.
    pub const GROUPS_DEFAULT: u32 = 8;
    /// The default number of replicas of a group.
    pub const REPLICATION_DEFAULT: u32 = 3;

    /// The plan for `nodes` (in any order), `groups` and `replication`. If there are fewer nodes
    /// than `replication`, every node holds every group.
    ///
    /// # Errors
    /// [`Error::NoNodes`], [`Error::DuplicateNode`], [`Error::GroupCount`] unless `groups` divides
    /// 1,024, [`Error::NoReplication`].
    pub fn new(nodes: &[NodeId], groups: u32, replication: u32) -> Result<Self, Error> {
        let mut distinct = BTreeSet::new();
        for node in nodes {
            if !distinct.insert(*node) {
                return Err(Error::DuplicateNode(*node));
            }
        }
        if distinct.is_empty() {
            return Err(Error::NoNodes);
        }
        if groups == 0 || u32::from(SHARD_COUNT) % groups != 0 {
            return Err(Error::GroupCount(groups));
        }
        if replication == 0 {
            return Err(Error::NoReplication);
        }
        let Ok(shards_per_group) = u16::try_from(u32::from(SHARD_COUNT) / groups) else {
            return Err(Error::GroupCount(groups));
        };
        let first = usize::try_from(replication).unwrap_or(usize::MAX);
        Ok(Self {
            replicas: plan(&distinct, groups, replication).concat(),
            map_replicas: distinct.into_iter().take(first).collect(),
            shards_per_group,
            groups,
        })
    }

    /// All groups, ascending.
    pub fn groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.groups).map(GroupId)
    }

    /// The group that serves `shard`.
    ///
    /// # Panics
    /// When `shard` is neither below [`SHARD_COUNT`] nor the shard of the map's group.
    #[must_use]
    pub fn group_of(&self, shard: ShardId) -> GroupId {
        if shard == MAP_SHARD {
            return GroupId::MAP;
        }
        assert!(shard.0 < SHARD_COUNT, "{shard} is not one of {SHARD_COUNT}");
        GroupId(u32::from(shard.0 / self.shards_per_group))
    }

    /// The shards that `group` serves; the end is exclusive and may be 1,024.
    ///
    /// # Panics
    /// When `group` is not part of this plan.
    #[must_use]
    pub fn shards(&self, group: GroupId) -> Range<ShardId> {
        if group == GroupId::MAP {
            return MAP_SHARD..ShardId(MAP_SHARD.0 + 1);
        }
        assert!(group.0 < self.groups, "{group} is not of this plan");
        let first =
            u16::try_from(group.0).map_or(SHARD_COUNT, |index| index * self.shards_per_group);
        ShardId(first)..ShardId(first + self.shards_per_group)
    }

    /// The nodes that replicate `group`, the preferred leader first, the others ascending.
    ///
    /// # Panics
    /// When `group` is not part of this plan.
    #[must_use]
    pub fn replicas(&self, group: GroupId) -> &[NodeId] {
        if group == GroupId::MAP {
            return &self.map_replicas;
        }
        let index = usize::try_from(group.0).unwrap_or(usize::MAX);
        let mut plans = self.replicas.chunks(self.map_replicas.len());
        let Some(replicas) = plans.nth(index) else {
            panic!("{group} is not of this plan");
        };
        replicas
    }

    /// The replica that should lead `group` when all nodes are up. A node is the preferred leader
    /// of at most ⌈groups / nodes⌉ groups.
    ///
    /// # Panics
    /// When `group` is not part of this plan.
    #[must_use]
    pub fn preferred_leader(&self, group: GroupId) -> NodeId {
        let Some(leader) = self.replicas(group).first() else {
            unreachable!("every group has a replica");
        };
        *leader
    }

    /// The groups that `node` replicates, ascending.
    pub fn groups_of(&self, node: NodeId) -> impl Iterator<Item = GroupId> + '_ {
        self.groups()
            .filter(move |group| self.replicas(*group).contains(&node))
    }
}
