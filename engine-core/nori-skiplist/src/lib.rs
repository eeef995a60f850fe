//! The ordered map of a memtable.
//!
//! **Invariant: an inserted entry is never changed, moved or removed until the whole list is
//! dropped.** Readers therefore need no lock: an insert can only add neighbours to a position that
//! a reader holds.
#![no_std]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod arena;
mod hints;
mod iter;
mod list;
mod sync;
mod tower;
mod writer;

pub use iter::Iter;
pub use list::{Entry, Position, SkipList};
pub use writer::Writer;
