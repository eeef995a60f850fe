//! Connections between nodes, as seen by the transport at each end.
//!
//! **Invariant: a node is notified that the old connection is down before it is notified that a new
//! one is up.**
//!
//! A connection comes up a few milliseconds after both processes are running and the link is
//! intact. It goes down soon after a process stops, or when the link stays cut for longer than the
//! idle timeout.

use core::time::Duration;

use norikv_node::io::Input;
use norikv_types::NodeId;

use super::{Cluster, SimEvent};
use crate::cluster::view::Happened;

impl Cluster {
    /// Schedules connections in both directions after a process has started.
    pub(super) fn connect(&mut self, host: usize) {
        let id = self.hosts[host].id;
        for other in 0..self.hosts.len() {
            if other == host {
                continue;
            }
            let peer = self.hosts[other].id;
            let delay = self.prng.duration(CONNECT_MIN, CONNECT_MAX);
            self.connection_later(host, peer, true, delay);
            self.connection_later(other, id, true, delay);
        }
    }

    /// Schedules the disconnects by which peers notice that a process has stopped.
    pub(super) fn disconnect(&mut self, node: NodeId) {
        for other in 0..self.hosts.len() {
            if self.hosts[other].connected.contains_key(&node) {
                let delay = self.prng.duration(NOTICE_MIN, NOTICE_MAX);
                self.connection_later(other, node, false, delay);
            }
        }
    }

    /// Reacts to links being cut or restored. Connections on cut links go down after the idle
    /// timeout, and missing connections on intact links come up.
    pub(super) fn links_changed(&mut self) {
        let cuts = self.network.cuts().collect();
        self.events.push(self.now, || Happened::Links { cuts });
        for host in 0..self.hosts.len() {
            let id = self.hosts[host].id;
            for other in 0..self.hosts.len() {
                let peer = self.hosts[other].id;
                if host == other {
                    continue;
                }
                let cut = self.network.is_cut(id, peer) || self.network.is_cut(peer, id);
                let connection = self.hosts[host].connected.get(&peer).copied();
                let connected = connection == Some(self.hosts[other].generation);
                if cut && connection.is_some() {
                    self.connection_later(host, peer, false, IDLE_TIMEOUT);
                } else if !cut && !connected {
                    let delay = self.prng.duration(CONNECT_MIN, REDIAL_MAX);
                    self.connection_later(host, peer, true, delay);
                }
            }
        }
    }

    /// Applies a scheduled connection change if it is still possible.
    pub(super) fn connection_changes(&mut self, host: usize, peer: NodeId, up: bool) {
        let Some(other) = self.host_of(peer) else {
            return;
        };
        let machine = &self.hosts[host];
        let id = machine.id;
        if machine.process.is_none() {
            return;
        }
        let connected = machine.connected.get(&peer).copied();
        let cut = self.network.is_cut(id, peer) || self.network.is_cut(peer, id);
        let possible = !cut && self.hosts[other].process.is_some();
        if up && possible {
            let generation = self.hosts[other].generation;
            if connected == Some(generation) {
                return;
            }
            if connected.is_some() {
                self.feed(host, Input::PeerDown(peer));
            }
            self.hosts[host].connected.insert(peer, generation);
            let process = self.hosts[other].process.as_ref();
            let introduction = process.map(|process| process.node.config().introduction());
            self.feed(host, Input::PeerUp { peer, introduction });
        } else if !up && connected.is_some() {
            let stale = connected != Some(self.hosts[other].generation);
            if stale || !possible {
                self.hosts[host].connected.remove(&peer);
                self.feed(host, Input::PeerDown(peer));
            }
            if stale && possible {
                let delay = self.prng.duration(CONNECT_MIN, REDIAL_MAX);
                self.connection_later(host, peer, true, delay);
            }
        }
    }

    /// Handles corrupt bytes on a connection. Both ends drop the connection and redial.
    pub(super) fn connection_breaks(&mut self, host: usize, peer: NodeId) {
        let id = self.hosts[host].id;
        let Some(other) = self.host_of(peer) else {
            return;
        };
        for (own, peer) in [(host, peer), (other, id)] {
            if self.hosts[own].connected.remove(&peer).is_some() {
                self.feed(own, Input::PeerDown(peer));
            }
            let delay = self.prng.duration(CONNECT_MIN, REDIAL_MAX);
            self.connection_later(own, peer, true, delay);
        }
    }

    fn connection_later(&mut self, host: usize, peer: NodeId, up: bool, delay: Duration) {
        self.schedule
            .push(self.now + delay, SimEvent::Connection { host, peer, up });
    }
}

const CONNECT_MIN: Duration = Duration::from_millis(1);
const CONNECT_MAX: Duration = Duration::from_millis(20);
const REDIAL_MAX: Duration = Duration::from_millis(300);
const NOTICE_MIN: Duration = Duration::from_millis(1);
const NOTICE_MAX: Duration = Duration::from_millis(800);
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
