//! The calls that differ between operating systems.

mod unix;

pub(super) use unix::*;
