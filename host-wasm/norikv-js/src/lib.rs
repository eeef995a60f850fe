//! `nori-lsm` for JavaScript. The package's TypeScript in `js/` is its only caller.
//!
//! **Invariant: no call waits.** JavaScript owns the files, the timers and the order of requests.
//! Requests and answers cross the border as bytes, many at a time.
#![forbid(unsafe_code)]

mod engine;
mod failure;
mod files;
mod host;
mod keyspaces;
mod read;
mod request;
mod write;

pub use engine::Engine;
pub use failure::Failure;
pub use files::Files;
pub use write::Written;
