//! Simulates clusters, storage and gossip from seeds.

mod control;
mod gossip;
mod incidents;
mod messages;
mod minimise;
mod overload;
mod playback;
mod read_steps;
mod regressions;
mod scenarios;
mod snapshots;
mod storage;
mod swarm;
mod trace;
