//! The released node.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use nori_observe::Meter;
use norikv_placement::ClusterMap;
use norikv_protocol::KnownAccess;
use norikv_types::{GroupId, Mono};

use super::{Frozen, downgrade_result, freeze};
use crate::adapters::SwimMembership;
use crate::host::Stored;
use crate::{
    Error, FoundingRole, Input, Membership, NodeConfig, NodeStatus, Output, PersistRef, Router, io,
    node,
};

/// The former name of [`FoundingRole`].
#[deprecated(note = "use `FoundingRole`")]
pub type Standing = FoundingRole;

/// The former name of [`PersistRef`].
#[deprecated(note = "use `PersistRef`")]
pub type LogRecord<'a> = PersistRef<'a>;

/// The released form of [`node::Node`], which documents the methods.
#[deprecated(note = "use `node::Node`")]
#[derive(Debug)]
pub struct Node {
    node: node::Node,
    /// A copy, since [`config`](Self::config) returns a reference.
    config: NodeConfig,
}

#[expect(clippy::missing_errors_doc, reason = "today's node documents them")]
impl Node {
    pub fn new(
        config: NodeConfig,
        restored: BTreeMap<GroupId, Stored>,
        meter: &Meter,
        now: Mono,
    ) -> Result<Self, Error> {
        node::Node::new(config.upgrade(), restored, meter, now).map(Self::wrap)
    }

    pub fn compose(
        config: NodeConfig,
        router: Box<dyn Router>,
        membership: Box<dyn Membership>,
        restored: BTreeMap<GroupId, Stored>,
        meter: &Meter,
        now: Mono,
    ) -> Result<Self, Error> {
        node::Node::compose(config.upgrade(), router, membership, restored, meter, now)
            .map(Self::wrap)
    }

    pub fn groups_of(config: &NodeConfig) -> Result<Vec<GroupId>, Error> {
        node::Node::groups_of(&config.clone().upgrade())
    }

    fn wrap(node: node::Node) -> Self {
        let config = freeze(node.config().clone());
        Self { node, config }
    }

    pub fn handle_input(&mut self, now: Mono, input: Input) {
        self.node.handle_input(now, input.upgrade());
        let directory = &self.node.config().directory;
        if self.config.directory != *directory {
            self.config.directory = directory.clone();
        }
    }

    /// Skips the outputs that were added after the release.
    pub fn poll_output(&mut self) -> Option<Output> {
        core::iter::from_fn(|| self.node.poll_output()).find_map(|output| match output {
            io::Output::Reply { request, result } => Some(Output::Reply {
                request,
                result: downgrade_result(result),
            }),
            output => Output::downgrade(output),
        })
    }

    #[must_use]
    pub fn poll_timeout(&self) -> Option<Mono> {
        self.node.poll_timeout()
    }

    #[must_use]
    pub fn map(&self) -> Option<&ClusterMap> {
        self.node.map()
    }

    #[must_use]
    pub fn access(&self) -> KnownAccess {
        self.node.access()
    }

    #[must_use]
    pub fn ready(&self) -> bool {
        self.node.ready()
    }

    #[must_use]
    pub fn holds(&self, group: GroupId) -> bool {
        self.node.holds(group)
    }

    #[must_use]
    pub fn status(&self) -> NodeStatus {
        freeze(self.node.status())
    }

    #[must_use]
    pub const fn config(&self) -> &NodeConfig {
        &self.config
    }
}

impl SwimMembership {
    /// The former name of [`from_config`](Self::from_config).
    ///
    /// # Errors
    /// When a setting is out of range.
    #[deprecated(note = "use `from_config`")]
    pub fn new(config: &NodeConfig, now: Mono) -> Result<Self, nori_swim::Error> {
        Self::from_config(&config.clone().upgrade(), now)
    }
}
