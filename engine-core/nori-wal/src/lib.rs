//! A write-ahead log that distinguishes a torn tail from corruption.
//!
//! **Invariant: every acknowledged record is replayed after any crash, or reported as damaged. It
//! is never cut silently.** Every commit group carries a watermark: all bytes below it had been
//! synced. Bytes that do not verify are corruption below the highest watermark, and a torn tail
//! above it.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(any(test, unix, windows))]
extern crate std;

mod commit;
mod error;
mod event;
mod format;
#[cfg(feature = "fuzzing")]
pub mod fuzz;
mod inspect;
mod iter;
mod lsn;
mod mark;
#[cfg(feature = "mutants")]
mod mutants;
mod options;
mod prepare;
mod record;
mod recovery;
mod release;
mod resume;
mod rotate;
mod segment;
mod shrink;
mod sizing;
mod state;
mod wal;
mod walker;

pub use error::{CorruptRange, Damage, Error, Limit};
pub use event::Event;
pub use inspect::{
    BadPart, FrameInfo, FrameKind, HeaderInfo, Inspected, Rest, Verified, VerifiedSegment,
};
pub use iter::Iter;
pub use lsn::{Lsn, LsnRange};
pub use options::{OpenMode, Options, SyncPolicy, WalConfig};
pub use record::LogId;
pub use recovery::{LogEnd, Recovery, Replayed};
pub use segment::SegmentInfo;
pub use wal::Wal;

// The types of other crates that appear in this crate's signatures, and their implementations.
pub use nori_env::sync::Waited;
pub use nori_env::{
    BlockStore, Clock, Entropy, IoError, IoErrorKind, IoOp, MemStore, ObjectId, ObjectKind, Owner,
};
#[cfg(any(unix, windows))]
pub use nori_env::{DirStore, OsEntropy, SystemClock};
pub use norikv_types::Mono;

#[cfg(doctest)]
#[doc = include_str!("../../../docs/embed/nori-wal.md")]
struct Manual;
