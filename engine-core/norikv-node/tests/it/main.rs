//! The node, three and five at a time, over ports in memory.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::cast_possible_truncation,
    reason = "a harness: what is missing fails the test, and seeds are printed"
)]

mod cluster;
mod memory;

mod absences;
mod access;
mod allocations;
mod allocator;
mod beginning;
mod calls;
mod change_streams;
mod clocks;
mod consistent_reads;
mod contention;
mod cuts;
mod damage;
mod doubt;
mod expiries;
mod failures;
mod follower_reads;
mod formats;
mod founding;
mod full_disk;
mod groups;
mod held_memory;
mod history;
mod idle;
mod leaders;
mod learners;
mod links;
mod long_log;
mod map;
mod moves;
mod names;
mod namespaces;
mod operations;
mod outages;
mod overload;
mod reach;
mod readiness;
mod recover;
mod restarts;
mod room;
mod rot;
mod round_trips;
mod scan_then_watch;
mod scans;
mod shards;
mod slow_applier;
mod snapshots;
mod stalls;
mod transactions;
mod transfers;
mod turns;
mod version_gate;
mod watch_continuity;
mod watchers;
