//! The protocol's vocabulary: settings, entries, messages, configurations and their quorums,
//! inputs, outputs and errors.
//!
//! This is plain data: it owns no state of a replica and uses no other module.

mod config;
mod configuration;
mod entries;
mod entry;
mod error;
mod event;
mod io;
mod message;
#[cfg(feature = "mutants")]
mod mutants;
mod outbox;
mod quorum;
mod recovery;
mod status;

pub use self::config::{Config, PRIORITY_MAX};
pub use self::configuration::{Change, Configuration, ConfigurationFault, MembershipChange};
pub(crate) use self::entries::Buffers;
pub use self::entries::Entries;
pub use self::entry::{Entry, HardState, IndexRange, Payload, Restored, SnapshotMeta};
pub use self::error::{ConfigFault, Error, Misuse, RestoredFault};
pub use self::event::Event;
pub use self::io::{
    Input, Output, Persist, ProposalId, ReadId, ReadMode, Reader, Refusal, WriteId,
};
pub use self::message::{
    Append, AppendOutcome, AppendReply, Body, LogPiece, Message, Quiesce, ReadIndex,
};
pub(crate) use self::message::{INDEX_MAX, TERM_MAX};
pub(crate) use self::outbox::Outbox;
pub use self::quorum::{JointQuorum, MajorityQuorum, VoteResult};
pub use self::recovery::{Recovery, RecoveryFault};
pub use self::status::{ElectionStatus, PeerState, PeerStatus, Role, Status};
