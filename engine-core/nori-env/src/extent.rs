//! The object store on a raw device. `docs/formats/extent-store.md` has the bytes.
//!
//! **Invariant: no block is written while a table that could survive a crash refers to it**, except
//! to append to the block's object.
//!
//! ```text
//! | slot A | slot B | data …                                   |
//!   \______________/
//!    the same table twice: names, and for each object its length and its extents
//! ```
//!
//! A change of the table takes four steps: flush (the data and the previous slot B), write slot A,
//! flush, write slot B. It is durable after the second flush. One slot is valid at any moment, so a
//! crash leaves the old or the new table. Once both slots are durable, one damaged block does not
//! bring back an older table. An object with a reserve (a segment of a log) needs none of this once
//! its name is durable: its `sync` is one flush.

mod allocator;
mod map;
mod object;
mod store;
mod table;

pub use self::store::ExtentStore;
