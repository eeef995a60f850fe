//! Members on real sockets and directories.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails there")]

mod calls;
mod connections;
mod directories;
mod group;
mod members;
mod processes;
mod slow;
mod upgrades;
