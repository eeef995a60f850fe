//! Scopes that allow no key.
//!
//! **Invariant: a token of such a scope is a `read` token with one reserved prefix.** Older clients
//! can therefore list it, and older code never grants it an application's keys.

use alloc::format;
use alloc::vec::Vec;

use norikv_types::NodeId;

use super::{Scope, Token};

/// A scope that allows no key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum NarrowScope {
    /// To read metrics, status and health.
    Monitor,
    /// To check the invitation of this node. The token ends with the invitation.
    Join(NodeId),
}

impl NarrowScope {
    /// The first cluster version in which every member enforces these scopes.
    pub const CLUSTER_VERSION_MIN: u16 = 3;

    /// The prefix that gives a `read` token this scope.
    #[must_use]
    pub fn prefix(self) -> Vec<u8> {
        let name = match self {
            Self::Monitor => "monitor".into(),
            Self::Join(node) => format!("join:{}", node.0),
        };
        [RESERVED, name.as_bytes()].concat()
    }

    /// `monitor` or `join`.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Monitor => "monitor",
            Self::Join(_) => "join",
        }
    }

    /// The narrow scope of a token with `scope` and `prefixes`, if it has one.
    #[must_use]
    pub fn of(scope: Scope, prefixes: &[impl AsRef<[u8]>]) -> Option<Self> {
        let (Scope::Read, [only]) = (scope, prefixes) else {
            return None;
        };
        match str::from_utf8(only.as_ref().strip_prefix(RESERVED)?).ok()? {
            "monitor" => Some(Self::Monitor),
            name => Some(Self::Join(NodeId(
                name.strip_prefix("join:")?.parse().ok()?,
            ))),
        }
    }
}

impl Token {
    /// The scope that replaces [`scope`](Self::scope) and the prefixes, if it has one.
    #[must_use]
    pub fn narrow_scope(&self) -> Option<NarrowScope> {
        NarrowScope::of(self.scope, &self.prefixes)
    }

    /// The node whose invitation holds this token.
    #[must_use]
    pub fn invited_node(&self) -> Option<NodeId> {
        if let Some(NarrowScope::Join(node)) = self.narrow_scope() {
            return Some(node);
        }
        // Below cluster version 3, an invitation holds an admin token.
        let node = self
            .name
            .strip_prefix("invitation of node ")?
            .parse()
            .ok()?;
        (self.scope == Scope::Admin && self.expires.is_some()).then_some(NodeId(node))
    }
}

/// No UTF-8 text begins like this.
const RESERVED: &[u8] = b"\xffnorikv:";
