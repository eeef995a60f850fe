//! Statements about a member, and their order of precedence.
//!
//! **Invariant: statements about one member are totally ordered by (incarnation, state, metadata),
//! and a member's record only ever moves up.** So tables converge even if statements are reordered
//! or repeated: two nodes that received the same statements have the same table (SWIM §4.2). An
//! `Alive` of a higher incarnation also overrides `Faulty` and `Left`, so nodes can return.
//!
//! Metadata has no version of its own: a member that changes it takes the next incarnation, so the
//! newest wins. Only a member that restarted can have two values at one incarnation. All nodes then
//! agree on the greater bytes, and the running member refutes them if they are not its own.

use core::cmp::Ordering;
use core::fmt;

use bytes::Bytes;
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::Error;

/// A counter that orders the updates about a member (SWIM §4.2).
///
/// Only the member itself increments it: after a restart, to refute a suspicion, or to change its
/// metadata.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Incarnation(pub u32);

/// The state of a member. Within one incarnation, later variants override earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberState {
    /// The member is responding.
    Alive,
    /// The member failed to respond to another member's probe. It can still refute the suspicion.
    Suspect,
    /// The member did not refute a suspicion in time. It is still pinged occasionally.
    Faulty,
    /// The member announced that it has left the cluster.
    Left,
}

/// This node's record of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's id.
    pub node: NodeId,
    /// The member's state.
    pub state: MemberState,
    /// The incarnation to which `state` applies.
    pub incarnation: Incarnation,
    /// The member's metadata, at most [`METADATA_BYTES_MAX`] bytes.
    pub metadata: Bytes,
}

/// The maximum size of a member's metadata, in bytes.
pub const METADATA_BYTES_MAX: u8 = 128;

impl Incarnation {
    /// The highest valid incarnation. A packet that contains a higher one is dropped.
    pub const MAX: Self = Self(u32::MAX - 1);

    /// Returns the next incarnation, saturating at [`Incarnation::MAX`].
    #[must_use]
    pub const fn next(self) -> Self {
        if self.0 < Self::MAX.0 {
            Self(self.0 + 1)
        } else {
            Self::MAX
        }
    }
}

impl MemberState {
    /// Whether the state is `Alive` or `Suspect`.
    #[must_use]
    pub const fn is_live(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }

    /// The state's name: `alive`, `suspect`, `faulty` or `left`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Alive => "alive",
            Self::Suspect => "suspect",
            Self::Faulty => "faulty",
            Self::Left => "left",
        }
    }
}

impl Member {
    /// Whether this statement overrides `known`, which is about the same member.
    #[must_use]
    pub(crate) fn overrides(&self, known: &Self) -> bool {
        #[cfg(feature = "mutants")]
        if let Some(overrides) = crate::mutants::old_alive_overrides(self, known) {
            return overrides;
        }
        match (self.incarnation, self.state).cmp(&(known.incarnation, known.state)) {
            Ordering::Greater => true,
            // A suspicion keeps its metadata: the refutation will bring the right one.
            Ordering::Equal => self.state == MemberState::Alive && self.metadata > known.metadata,
            Ordering::Less => false,
        }
    }
}

/// Rejects metadata that is too long for a packet.
pub(crate) fn check_metadata(metadata: &Bytes) -> Result<(), Error> {
    if metadata.len() <= usize::from(METADATA_BYTES_MAX) {
        Ok(())
    } else {
        Err(Error::MetadataSize {
            got: metadata.len() as u64,
        })
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests;
