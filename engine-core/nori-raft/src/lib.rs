//! A Raft replica of one group, as a sans-IO state machine.
//!
//! **Invariant: no message that depends on durable state leaves before the host has reported that
//! state durable.** Votes, append acknowledgements and the terms they carry wait inside until
//! [`Input::Durable`] names the write that stored them, and only entries that are committed *and*
//! locally durable are applied.
//!
//! # The host's duties
//! 1. Build [`Raft::new`] from what storage holds ([`Restored`]).
//! 2. Feed [`Raft::handle_input`] with messages, proposals, reads, and [`Input::Timeout`] when
//!    [`Raft::poll_timeout`] says so. Read `now` after taking the input off its queue, never once
//!    for a batch.
//! 3. Then drain [`Raft::poll_output`] until `None`. Several inputs may be fed before draining:
//!    what they produce is batched into fewer writes and messages.
//! 4. Execute every [`Output::Persist`] **in order**, and report each write by its id once a crash
//!    can no longer undo it. A write that failed is never reported.
//! 5. Execute [`Output::Apply`] and [`Output::InstallSnapshot`] in order, and report
//!    [`Input::Applied`] and [`Input::SnapshotInstalled`]. Once [`Config::unapplied_bytes_max`] is
//!    reached, further entries wait for these reports. An applied [`Payload::Configuration`] is
//!    part of the state: keep the newest one with the applied position, carry it in snapshots, and
//!    hand it back in [`Restored::configuration`] and [`Input::SnapshotInstalled`].
//! 6. A replica that applies a configuration without itself has been removed. Delete everything it
//!    stored before its node joins the group again. A node that lost its storage rejoins as a
//!    learner, because it has forgotten its votes.
//! 7. Feed [`Input::ClockJumped`] when the clock went back or may have stopped.
//! 8. Answer each [`Output::FetchEntries`] with [`Input::EntriesFetched`], once. The machine keeps
//!    only a bounded part of the log in memory and reads the rest back.
//! 9. If [`Config::quiesce_after`] is set: for each sleeping replica ([`Raft::is_quiescent`]),
//!    watch its leader's node, and feed [`Input::Wake`] when that node falls silent or has
//!    restarted.
//! 10. Messages may be lost, duplicated, reordered and delayed, but the transport must prove their
//!     sender. If it lets heartbeats overtake entries, see [`Raft::is_loss_probe`].
//!
//! # Source layout
//! Each module uses only modules that are listed in an earlier item.
//! 1. `protocol`: settings, entries, messages, configurations, inputs, outputs and errors.
//! 2. `log` (the log, its writes and its application) and `membership` (the configuration in force).
//! 3. The sub-protocols, each with its own state: `election`, `replication`, `reads`, `repair` and
//!    `quiescence`. They return decisions or write to an outbox, and none uses another.
//! 4. `raft`: [`Raft`] passes inputs to the sub-protocols and changes roles.
//! 5. `replica`: [`Replica`] keeps a sleeping [`Raft`] in a compact form.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;

mod compat;
mod election;
mod log;
mod membership;
mod protocol;
mod quiescence;
mod raft;
mod reads;
mod repair;
mod replica;
mod replication;

#[expect(deprecated, reason = "the former name stays available")]
pub use compat::Stretch;
pub use election::{log_loss_epoch, term_after_log_loss};
pub use protocol::{
    Append, AppendOutcome, AppendReply, Body, Change, Config, ConfigFault, Configuration,
    ConfigurationFault, ElectionStatus, Entries, Entry, Error, Event, HardState, IndexRange, Input,
    JointQuorum, LogPiece, MajorityQuorum, MembershipChange, Message, Misuse, Output, PRIORITY_MAX,
    Payload, PeerState, PeerStatus, Persist, ProposalId, Quiesce, ReadId, ReadIndex, ReadMode,
    Reader, Recovery, RecoveryFault, Refusal, Restored, RestoredFault, Role, SnapshotMeta, Status,
    VoteResult, WriteId,
};
pub use raft::{Common, Raft};
pub use replica::Replica;
pub use replication::{SendWindow, next_beat};

// The types of other crates that appear in this crate's signatures.
pub use bytes::Bytes;
pub use norikv_types::{LogIndex, Mono, NodeId, Term, Version};
