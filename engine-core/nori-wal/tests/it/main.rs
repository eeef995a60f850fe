//! The log as its users see it.

mod crash;
mod damage;
mod directory;
mod faults;
mod format_page;
mod fuzz;
mod golden;
mod growth;
mod heads;
mod inspect;
mod logs;
mod metrics;
mod pipeline;
mod policy;
mod prepare;
mod read_only;
mod released;
mod reopen;
mod roundtrip;
mod seal;
mod support;
mod threads;
mod trace;
mod watch;
