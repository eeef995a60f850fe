//! A write-ahead log with group commit that distinguishes a torn tail from corruption.
//!
//! The most important type is [`Wal`], which appends atomic batches of records, tracks the durable
//! position, and replays the records after a crash. Threads can share it. [`Options`] (also named
//! [`WalConfig`]) configures it, and in particular selects the [`SyncPolicy`] and the [`OpenMode`].
//! An [`Lsn`] is a position in the log, and an [`Iter`] reads records from a position onwards. Each
//! [`Error`] variant documents the state in which it leaves the log.
//!
//! # Examples
//!
//! `Wal::open_dir` opens a log in a directory, on Unix and Windows:
//!
//! ```no_run
//! use nori_wal::{Error, Wal, WalConfig};
//!
//! fn main() -> Result<(), Error> {
//!     let wal = Wal::open_dir("journal", WalConfig::default())?;
//!
//!     // Replay the records from earlier runs, including runs that crashed.
//!     for record in wal.iter() {
//!         let (lsn, payload) = record?;
//!         println!("{lsn}: {}", String::from_utf8_lossy(&payload));
//!     }
//!
//!     // One atomic batch, durable when this returns.
//!     let end = wal.append(&[b"debit ann 5", b"credit bob 5"])?;
//!
//!     // Once the records' effects are stored elsewhere, the segments before this position can be
//!     // freed.
//!     wal.release_before(end)?;
//!     wal.close()
//! }
//! ```
//!
//! [`Wal::open`] accepts any [`BlockStore`] (in memory, on a raw device, or your own) and does not
//! require an operating system. It passes records to a closure as it verifies them, so the log is
//! read only once:
//!
//! ```
//! use std::sync::Arc;
//!
//! use nori_wal::{Error, MemStore, OsEntropy, Replayed, Wal, WalConfig};
//!
//! fn main() -> Result<(), Error> {
//!     let disk = MemStore::new();
//!     let store = Arc::new(disk.clone());
//!     let (wal, _) = Wal::open(store, Arc::new(OsEntropy), WalConfig::default(), &mut |_| {})?;
//!     wal.append(&[b"put a 1", b"put b 2"])?;
//!     drop(wal); // or a crash
//!
//!     let mut records = Vec::new();
//!     let mut replay = |replayed: Replayed<'_>| {
//!         if let Replayed::Record { payload, .. } = replayed {
//!             records.push(payload.to_vec());
//!         }
//!     };
//!     let (_wal, recovery) =
//!         Wal::open(Arc::new(disk), Arc::new(OsEntropy), WalConfig::default(), &mut replay)?;
//!     assert_eq!(records, [b"put a 1", b"put b 2"]);
//!     assert!(recovery.corrupt.is_empty());
//!     Ok(())
//! }
//! ```
//!
//! # Terms
//!
//! - A *batch* is a list of records that is written atomically. It is first *staged* in memory,
//!   then *written* to the store, and *durable* once it has been synced.
//! - A *commit group* is the set of batches that share one write. It is stored as one checksummed
//!   *frame*.
//! - A *segment* is one object (in a directory, one file) that holds consecutive frames. The log
//!   appends to the *active* segment, and *rotates* to a new one when that is full.
//! - A *spare* is a released or preallocated object that is kept for use as a future segment.
//! - A segment's *table* is an optional byte string that the application stores at the start of the
//!   segment, to describe its state at that position. The log does not interpret it.
//!
//! # Durability and recovery
//!
//! Concurrent writers share one sync (group commit): the first caller writes the group, while the
//! others wait or stage the next group.
//!
//! Each group carries a *watermark*, the position up to which the log had been synced when the
//! group was written. Recovery uses the highest watermark to classify bytes that fail verification:
//!
//! - Below the watermark, they are corruption. Opening either fails ([`OpenMode::Strict`]) or
//!   reports the corrupt ranges ([`OpenMode::Salvage`]).
//! - At or above it, they are a torn tail, which is truncated and reported in
//!   [`Recovery::uncertain`].
//!
//! **After any crash, every record that was acknowledged as durable is either replayed or reported.
//! It is never truncated silently.**
//!
//! With [`SyncPolicy::Interval`] and [`SyncPolicy::Never`], a batch has been handed to the
//! operating system by the time its commit returns, so killing the process loses nothing. A power
//! failure may lose records above [`Wal::durable_lsn`], but the surviving records form a prefix
//! without gaps. The other guarantees still hold: a failed sync poisons the log, and records that
//! were replayed during recovery are never lost afterwards.
//!
//! # Segment sizes
//!
//! When commits wait for a sync, segments are zero-filled in advance, so that a sync does not have
//! to write metadata. The first segment after opening is then 1 MiB. Each subsequent segment is as
//! large as the total written since opening, up to [`Options::segment_bytes`]. Released segments of
//! that size are reused.
//!
//! # Metrics and tracing
//!
//! [`Wal::set_meter`] records sync latency, records per sync, bytes written and the size on disk.
//!
//! With the cargo feature `tracing`, the log reports these events on Unix and Windows, with the
//! target `nori_wal`: corruption (`ERROR`), a truncated torn tail (`WARN`), recovery after an
//! unclean shutdown (`INFO`) and a clean open (`DEBUG`).
//!
//! # Common tasks
//!
//! - **Choose when commits are synced:** set [`Options::sync`], or call [`Wal::sync`] yourself.
//! - **Drive the `Interval` timer:** [`Wal::next_sync`] returns the deadline, and [`Wal::sync_due`]
//!   performs the sync.
//! - **Detect deleted segments:** store the earliest position that you still need outside the log,
//!   and pass it in the `from` field of [`Options`].
//! - **Keep rotation fast:** call [`Wal::prepare`], from any thread, when [`Wal::wants_segment`]
//!   returns `true`.
//! - **Share one log among several users:** give each a [`LogId`], and use [`Wal::append_to`],
//!   [`Wal::iter_log`] and [`Wal::release_log`]. A segment is freed when all users have released
//!   it.
//! - **Resume reading after a record:** pass its position to [`Wal::iter_after`].
//! - **Tail the log:** call [`Wal::iter_from`], and [`Iter::wait`] whenever the iterator ends.
//! - **Use the log from tokio:** calls block, so run them in `spawn_blocking`.
//! - **Compress long records:** set [`Options::compress_min`].
//! - **Observe the log's events:** call [`Wal::drain_events`].
//! - **Inspect a log that may be corrupt:** [`Wal::inspect`], [`Wal::verify`] and [`Wal::replay`]
//!   are all read-only.
//!
//! [The manual][manual] covers concepts, performance and recipes. [The format specification][spec]
//! describes the bytes on disk.
//!
//! [manual]: https://github.com/norikv/norikv/blob/HEAD/docs/embed/nori-wal.md
//! [spec]: https://github.com/norikv/norikv/blob/HEAD/docs/formats/wal.md
#![no_std]
#![forbid(unsafe_code)]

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
mod metrics;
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
pub mod series;
mod shrink;
mod sizing;
mod state;
#[cfg(all(feature = "tracing", any(unix, windows)))]
mod trace;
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
pub use nori_observe;
pub use norikv_types::Mono;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(doctest)]
#[doc = include_str!("../../../docs/embed/nori-wal.md")]
struct Manual;
