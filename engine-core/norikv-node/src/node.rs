//! The dispatcher: passes each input to the modules, and carries out their effects.
//!
//! **Invariant: everything the node does follows from an input, and drains through
//! [`Node::poll_output`].** Only this module and its children have an `impl Node`.

mod admin;
mod calls;
mod map;
mod peers;
mod replicas;
mod status;
mod watches;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use nori_observe::Meter;
use nori_raft as raft;
use norikv_types::{GroupId, Mono};

use crate::adapters::{PlacementRouter, SwimMembership};
use crate::base::clocks;
use crate::base::context::{Context, all_groups};
use crate::base::ids::WatchId;
use crate::base::pauses::DELAY_MIN;
use crate::config::NodeConfig;
use crate::control::changes::Changes;
use crate::control::map_tasks::MapTasks;
use crate::control::planner::Planner;
use crate::control::readiness::Readiness;
use crate::disk::absences::Absences;
use crate::disk::repairs::{self, Repairs};
use crate::disk::scrub::Scrub;
use crate::disk::snapshots::Snapshots;
use crate::disk::verification::Verification;
use crate::disk::{idle_log, space};
use crate::host::Stored;
use crate::io::{Input, Output};
use crate::membership::bootstrap::Bootstrap;
use crate::membership::lifecycle::{Completed, Lifecycle, StorageStep};
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::reads::Reads;
use crate::replicas::LocalReplicas;
use crate::serving::expiry::Sweeps;
use crate::serving::namespaces::{self, Namespaces};
use crate::serving::requests::{PendingRequest, Requests};
use crate::serving::scans::Scans;
use crate::serving::term_rounds::TermRounds;
use crate::serving::watches::Watches;
use crate::transactions::coordinator::{Coordinator, Env};
use crate::transactions::cuts::Cuts;
use crate::{Error, Event, Membership, PortError, Router};

/// One server.
///
/// # The host's duties
/// 1. Build it from what [`host::restore`](crate::host::restore) read back.
/// 2. Tell it the time of day with [`Input::Wall`] at the start and from time to time. Leaders
///    timestamp commands with the time on which a majority agrees, and values expire by these timestamps.
/// 3. Feed [`handle_input`](Self::handle_input), with `now` read after the input was taken off its
///    queue, and [`Input::Timeout`] when [`poll_timeout`](Self::poll_timeout) says so.
/// 4. Then drain [`poll_output`](Self::poll_output) until `None`. Several inputs may be fed before
///    draining: their outputs are batched into fewer writes and frames.
/// 5. Carry out persists in order, applies in order, and every other output; report the results.
/// 6. Draw an id for each new data directory ([`Directory::new`](crate::Directory::new)), and store
///    what [`Output::Settle`] contains in it. Both are durable before the node sends anything that
///    depends on them. Each later start gets them as [`NodeConfig::directory`].
/// 7. On every new connection, both nodes first send their current [`NodeConfig::introduction`].
///    Pass the peer's on with [`Input::PeerUp`] before its first frame.
/// 8. Frames may be lost, delayed, and reordered across traffic classes. A connection never delivers a frame
///    twice, nor to a later start of the receiver.
#[derive(Debug)]
pub struct Node {
    cx: Context,
    replicas: LocalReplicas,
    requests: Requests,
    term_rounds: TermRounds,
    scans: Scans,
    coordinator: Coordinator,
    cuts: Cuts,
    reads: Reads,
    sweeps: Sweeps,
    watches: Watches,
    namespaces: Namespaces,
    snapshots: Snapshots,
    repairs: Repairs,
    verification: Verification,
    liveness: Liveness,
    scrub: Scrub,
    absences: Absences,
    lifecycle: Lifecycle,
    bootstrap: Bootstrap,
    map: MapCopy,
    map_tasks: MapTasks,
    planner: Planner,
    changes: Changes,
    readiness: Readiness,
    halted: Option<PortError>,
}

impl Node {
    /// A node with the standard ports: the cluster's fixed plan and SWIM. `restored` has one entry
    /// for each of [`groups_of`](Self::groups_of).
    ///
    /// # Errors
    /// Those of [`compose`](Self::compose), [`Error::Placement`] and [`Error::Swim`].
    pub fn new(
        config: NodeConfig,
        restored: BTreeMap<GroupId, Stored>,
        meter: &Meter,
        now: Mono,
    ) -> Result<Self, Error> {
        let router = Box::new(PlacementRouter::of(&config)?);
        let membership = Box::new(SwimMembership::from_config(&config, now)?);
        Self::compose(config, router, membership, restored, meter, now)
    }

    /// A node composed of given parts; `restored` has one entry for each group that `router` puts
    /// on this node.
    ///
    /// # Errors
    /// [`Error::Raft`] when a group's settings or its restored state are inconsistent,
    /// [`Error::Groups`] when `restored` has other groups than the router, [`Error::Observe`] when
    /// the meter has these metrics already. Nothing was built.
    pub fn compose(
        config: NodeConfig,
        router: Box<dyn Router>,
        membership: Box<dyn Membership>,
        restored: BTreeMap<GroupId, Stored>,
        meter: &Meter,
        now: Mono,
    ) -> Result<Self, Error> {
        if !all_groups(&*router).eq(restored.keys().copied()) {
            return Err(Error::Groups);
        }
        let mut cx = Context::new(config, router, meter, now)?;
        let replicas = LocalReplicas::restore(&mut cx, restored)?;
        let verification = Verification::new(&mut cx);
        let config = &cx.config;
        let map = MapCopy::new(config, now);
        let mut node = Self {
            lifecycle: Lifecycle::new(&cx, &replicas),
            replicas,
            requests: Requests::default(),
            term_rounds: TermRounds::default(),
            scans: Scans::default(),
            coordinator: Coordinator::default(),
            cuts: Cuts::default(),
            reads: Reads::default(),
            sweeps: Sweeps::default(),
            watches: Watches::default(),
            namespaces: Namespaces::default(),
            snapshots: Snapshots::default(),
            repairs: Repairs::new(&cx),
            verification,
            liveness: Liveness::new(&cx, membership, map.nodes()),
            scrub: Scrub::new(&config.scrub, now),
            absences: Absences::default(),
            bootstrap: Bootstrap::new(config, now),
            map,
            map_tasks: MapTasks::default(),
            planner: Planner::default(),
            changes: Changes::default(),
            readiness: Readiness::default(),
            halted: None,
            cx,
        };
        node.cx.metrics.members(&node.liveness.members(&node.map));
        node.drain_membership();
        node.bootstrap.decide(&mut node.cx);
        Ok(node)
    }

    /// The groups that the host must restore, ascending. The node may hold a replica of any of
    /// them; the stored data and the plan decide which it holds.
    ///
    /// # Errors
    /// [`Error::Placement`] when nodes, groups and replication are incompatible.
    pub fn groups_of(config: &NodeConfig) -> Result<Vec<GroupId>, Error> {
        Ok(all_groups(&PlacementRouter::of(config)?).collect())
    }

    /// Handles one input. Its outputs come from [`poll_output`](Self::poll_output).
    pub fn handle_input(&mut self, now: Mono, input: Input) {
        let due = (now.since(self.cx.now) >= DELAY_MIN).then(|| self.poll_timeout());
        self.liveness
            .advance_time(&mut self.cx, &mut self.replicas, now, due.flatten());
        let is_halted = self.halted.is_some();
        let (cx, replicas) = (&mut self.cx, &mut self.replicas);
        match input {
            Input::Call {
                request,
                source,
                call,
                deadline,
            } => self.handle_call(request, source, call, deadline),
            Input::Frame { from, bytes, .. } if is_halted => {
                self.requests.reject_all(cx, from, &bytes);
            }
            _ if is_halted => {}
            Input::Frame { from, bytes, .. } => self.handle_frame(from, &bytes),
            Input::Datagram { from, .. } if !self.bootstrap.accepts(from) => {}
            Input::Datagram { from, bytes } => {
                self.liveness.handle_packet(cx.now, from, bytes);
                self.drain_membership();
            }
            Input::PeerUp { peer, introduction } => {
                self.peer_up(peer, &introduction.unwrap_or_default());
            }
            Input::PeerDown(peer) => self.peer_down(peer),
            Input::Durable { group, write } => {
                if !(self.lifecycle).note_completed(cx, replicas, group, Completed::Persist) {
                    replicas.handle_durable(cx, group, write);
                }
            }
            Input::Cleared { group, result } => match result {
                Ok(()) => self.lifecycle.handle_cleared(cx, replicas, group),
                Err(error) => self.halt(error),
            },
            Input::Applied { group, results } => self.handle_applied(group, &results),
            Input::EntriesFetched {
                group,
                reader,
                from,
                result,
            } => replicas.handle_fetched(cx, group, (reader, from), result),
            Input::LogDamaged { group, range } => {
                replicas.input(cx, group, raft::Input::Damaged(range));
            }
            Input::Scrubbed {
                group,
                from,
                result,
            } => self
                .scrub
                .handle_scrubbed(cx, replicas, group, from, result),
            Input::ReadDone { read, result } => self.handle_read_done(read, result),
            Input::EventsRead { read, result } => {
                (self.watches).handle_read(cx, replicas, WatchId(read.0), result);
            }
            Input::Flushed { group, index } => {
                replicas.handle_flushed(group, index);
                self.release_log(group);
            }
            Input::Exported { session, result } => {
                self.snapshots.handle_exported(cx, session, result);
            }
            Input::ExportedChunk { session, result } => {
                self.snapshots.handle_exported_chunk(cx, session, result);
            }
            Input::Staged { session, result } => {
                self.snapshots.handle_staged(cx, replicas, session, result);
            }
            Input::Installed {
                session,
                result,
                time,
            } => self.handle_installed(session, result, time),
            Input::Settled => {
                self.bootstrap.handle_settled(cx, replicas);
                if cx.config.directory.has_map() {
                    self.map.poll_soon(cx.now);
                }
            }
            Input::Pressure(pressure) => self
                .requests
                .storage_load()
                .set_pressure(cx, &self.map, pressure),
            Input::Expiring { group, at } => {
                let tick = PendingRequest::tick_if_due(cx, replicas, group, at);
                self.start(tick);
            }
            Input::LogIdle => {
                let (liveness, snapshots) = (&self.liveness, &self.snapshots);
                idle_log::release(cx, replicas, liveness, snapshots, &mut self.absences);
            }
            Input::LogFailed(error) | Input::StorageFailed(error) => self.halt(error),
            Input::Leave => {
                self.liveness.leave(cx.now);
                self.drain_membership();
                self.changes.leave();
                self.place_all();
            }
            Input::Timeout => self.handle_timeout(),
            Input::Wall(wall) => clocks::handle_wall(cx, wall),
            Input::Space {
                free_bytes,
                reserve_bytes,
            } => {
                space::handle_sample(cx, replicas, free_bytes, reserve_bytes);
                (self.requests.pins).give_way(cx, free_bytes.saturating_sub(reserve_bytes));
                for group in self.absences.groups() {
                    self.release_log(group);
                }
            }
            Input::LogBytes(bytes) => self.absences.log_bytes = bytes,
            Input::DiskWait(wait) => {
                self.requests.check_lags(cx, replicas, &self.map);
                if (self.liveness).handle_disk_wait(cx, &self.bootstrap, &self.map, wait) {
                    self.place_all();
                }
            }
            Input::Damage(damage) => {
                self.repairs.handle_damage(cx.now, replicas, damage);
                self.map.poll_soon(cx.now);
            }
            Input::NotApplied {
                group,
                entries,
                error,
            } => {
                if !(self.lifecycle).note_completed(cx, replicas, group, Completed::Apply) {
                    replicas.take_back(cx, group, entries, error);
                    self.snapshots.install_if_drained(cx, replicas, group);
                    self.repairs.poll_soon(cx.now);
                }
            }
            Input::Repaired { step, result } => match StorageStep::from_id(step) {
                Some(step) => {
                    let done = self.lifecycle.handle_step_done(cx, step, result.map(drop));
                    done.unwrap_or_else(|error| self.halt(error));
                }
                None => self.repair(|repairs, env| repairs.handle_step_done(env, step, *result)),
            },
            Input::Verified { step, result } => {
                self.verify(|verification, env| verification.handle_step_done(env, step, *result));
            }
            Input::Restored { group, result } => self.handle_restored(group, *result),
            Input::Abandoned(calls) => self.requests.drop_abandoned(calls),
            Input::Released(reservation) => self.requests.release(cx, reservation),
            Input::GroupBytes(bytes) => cx.volumes.group_bytes = bytes,
            Input::Congested { peer, is_congested } => {
                self.liveness.set_congested(peer, is_congested);
            }
            Input::ToHost { to, bytes } => {
                self.liveness.send_to_host(cx, &self.bootstrap, to, bytes);
            }
        }
    }

    /// The next output; drain until `None`.
    pub fn poll_output(&mut self) -> Option<Output> {
        if self.cx.outbox.is_empty() {
            self.drain_replicas();
        }
        self.cx.outbox.pop_front()
    }

    /// When the host must feed [`Input::Timeout`]. Valid once all outputs are drained.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Mono> {
        if self.halted.is_some() {
            return None;
        }
        let timeouts = [
            self.replicas.poll_timeout(),
            self.liveness.poll_timeout(&self.cx.config.raft),
            self.requests.poll_timeout(),
            self.term_rounds.poll_timeout(),
            self.coordinator.poll_timeout(),
            self.cuts.poll_timeout(),
            self.reads.poll_timeout(),
            self.sweeps.poll_timeout(),
            self.watches.poll_timeout(),
            self.namespaces.poll_timeout(),
            self.snapshots.poll_timeout(&self.cx.config.snapshot),
            self.repairs.poll_timeout(),
            self.verification.poll_timeout(),
            self.lifecycle.poll_timeout(),
            self.bootstrap.poll_timeout(),
            self.map.poll_timeout(),
            self.scrub.poll_timeout(),
        ];
        // By value, the array would be copied twice, and this runs after every input.
        timeouts.iter().flatten().min().copied()
    }

    fn handle_timeout(&mut self) {
        self.cx.trim();
        self.requests.handle_timeout(&self.cx);
        self.liveness
            .tolerate_late_peers(&self.cx, &mut self.replicas);
        self.replicas.handle_timeout(&mut self.cx);
        for (node, heard) in self.liveness.handle_timeout(&self.cx) {
            self.liveness
                .wake_groups_of(&mut self.cx, &mut self.replicas, node, heard);
            self.watches.note_lost_peer(self.cx.now, node);
            let forwarded = self.requests.handle_silent_peer(node);
            self.retry_if_safe(forwarded, "the node handling it is not responding");
        }
        if self.liveness.time_out_membership(self.cx.now) {
            self.drain_membership();
        }
        // Reads come first, so that a deadline does not start another try.
        self.in_reads(Reads::handle_timeout);
        self.expire_requests();
        self.expire_watches();
        self.cuts.handle_timeout(&self.cx, &mut self.requests);
        self.coordinate(Coordinator::handle_timeout);
        (self.sweeps).handle_timeout(&self.cx, &self.replicas, &mut self.requests);
        self.in_namespaces(Namespaces::handle_timeout);
        self.snapshots
            .handle_timeout(&mut self.cx, &mut self.replicas);
        self.repair(Repairs::handle_timeout);
        self.verify(Verification::handle_timeout);
        self.lifecycle
            .handle_timeout(&mut self.cx, &self.replicas, &self.map);
        self.bootstrap.handle_timeout(&mut self.cx);
        self.poll_map();
        self.scrub.handle_timeout(&mut self.cx, &self.replicas);
    }

    /// Runs the deferred actions and drains every Raft, then finishes the outgoing frames.
    fn drain_replicas(&mut self) {
        if self.halted.is_none() {
            loop {
                if let Some((id, action)) = self.requests.pop_deferred() {
                    self.advance(id, action);
                } else if let Some(id) = self.requests.pop_blocked() {
                    self.report_blocked(id);
                } else if let Some(group) = self.replicas.pop_dirty() {
                    self.drain_raft(group);
                } else if !self.advance_rounds() && !self.advance_watches() {
                    break;
                }
            }
            self.lifecycle
                .copy_origins(&mut self.cx, &mut self.replicas, self.map.version());
            self.coordinator.schedule(&self.cx, &self.requests);
            self.liveness.send_alive(&mut self.cx, &self.map);
        }
        self.cx.finish_frames(|to| !self.bootstrap.rejects(to));
        let calls = i64::try_from(self.requests.table().len()).unwrap_or(i64::MAX);
        self.cx.metrics.calls.set(calls);
    }

    fn advance_rounds(&mut self) -> bool {
        let (cx, replicas, requests) = (&mut self.cx, &mut self.replicas, &mut self.requests);
        let peers = (&self.bootstrap, &self.liveness, &self.map);
        self.term_rounds.advance(cx, replicas, peers, requests) || self.in_reads(Reads::advance)
    }

    fn coordinate<T>(&mut self, step: impl FnOnce(&mut Coordinator, &mut Env<'_>) -> T) -> T {
        let mut env = Env::new(&self.cx, &self.replicas, &mut self.requests);
        step(&mut self.coordinator, &mut env)
    }

    fn in_namespaces<T>(
        &mut self,
        step: impl FnOnce(&mut Namespaces, &mut namespaces::Env<'_>) -> T,
    ) -> T {
        let (cx, replicas, requests) = (&mut self.cx, &mut self.replicas, &mut self.requests);
        let mut env = namespaces::Env::new(cx, &self.map, replicas, requests, &mut self.watches);
        step(&mut self.namespaces, &mut env)
    }

    fn repair<T>(&mut self, step: impl FnOnce(&mut Repairs, &mut repairs::Env<'_>) -> T) -> T {
        let (repairs, _, mut env) = self.split_for_disk();
        let result = step(repairs, &mut env);
        while let Some(group) = self.repairs.pop_discarded() {
            self.map_tasks.note_discard(group);
            self.in_namespaces(|namespaces, env| namespaces.note_rebuild(env, group));
            // Watches can begin again at the next entry.
            self.start(PendingRequest::internal_tick(&self.cx, group));
        }
        result
    }

    fn verify<T>(&mut self, step: impl FnOnce(&mut Verification, &mut repairs::Env<'_>) -> T) -> T {
        let (_, verification, mut env) = self.split_for_disk();
        step(verification, &mut env)
    }

    const fn split_for_disk(&mut self) -> (&mut Repairs, &mut Verification, repairs::Env<'_>) {
        let env = repairs::Env {
            cx: &mut self.cx,
            replicas: &mut self.replicas,
            liveness: &mut self.liveness,
            snapshots: &mut self.snapshots,
            lifecycle: &self.lifecycle,
            map: &self.map,
            bootstrap: &self.bootstrap,
        };
        (&mut self.repairs, &mut self.verification, env)
    }

    /// Stops the node permanently, so that it never acknowledges a write that is not durable.
    fn halt(&mut self, error: PortError) {
        self.cx.emit_event(Event::Halted(error.clone()));
        self.cx.metrics.halted.set(1);
        self.halted = Some(error);
        self.fail_all();
    }
}
