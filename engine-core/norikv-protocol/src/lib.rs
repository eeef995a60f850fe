#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod access;
mod member;
mod transaction;
mod values;

pub use access::KnownAccess;
pub use member::{Member, MemberState};
pub use transaction::{Check, Compare, Step, StepAnswer, Transaction};
pub use values::{Change, Consistency, Expect, Item, Page, WatchEvent};
