#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod access;
mod admin;
mod branch;
mod call;
pub mod cluster_version;
mod compaction;
mod comparison;
mod corruption;
mod cut;
mod failure;
mod member;
pub mod namespace;
mod ranges;
mod reads;
mod replica;
pub mod request;
mod response;
mod snapshot;
mod source;
mod status;
mod turn;
mod txn;
mod txn_subsets;
mod values;
mod writes;

pub use access::KnownAccess;
pub use admin::{Admin, Recovery};
pub use branch::{Branch, BranchId, Branches};
pub use call::Call;
pub use compaction::Compaction;
pub use comparison::{DifferingRecord, Divergence, ReplicaComparison, Unchecked};
pub use corruption::{Corruption, CorruptionState, Lost, SalvagePage};
pub use cut::{Cut, GroupPosition};
pub use failure::Failure;
pub use member::{Member, MemberState};
pub use ranges::{Bounds, Count, DeleteRange, Listing, Position, Walk, Walked};
pub use reads::{Get, GetGroup, Scan, ScanShards, Watch};
pub use replica::{Configuration, PeerState, PeerStatus, ReplicaStatus, Role};
pub use response::{Holder, Replicas, Response, WatchPage};
pub use snapshot::{
    Continuity, FirstPage, Resume, SnapshotId, SnapshotLease, SnapshotPage, SnapshotScan,
};
pub use source::Source;
pub use status::{GroupStatus, LockStatus, MapStatus, NodeStatus, RepairState, WaitingMove};
pub use turn::Turn;
pub use txn::{
    Action, Comparison, EditState, EditStatus, Effect, Execute, Executed, Rejection, Relation,
    StepResult, Test, Txn, TxnStep, parse_float, parse_integer,
};
pub use txn_subsets::{
    Check, Compare, Condition, Dialect, EditPlan, EditResult, EditStep, Guard, Step, StepAnswer,
    Transaction,
};
pub use values::{Change, Consistency, Expect, Item, Page, WatchEvent};
pub use writes::{Delete, Expiry, Idempotency, Increment, Put};
