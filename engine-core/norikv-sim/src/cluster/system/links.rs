//! The faults that are active on the links between nodes.
//!
//! **Invariant: a link stays cut while any active fault cuts it.** It is restored when the last of
//! the overlapping faults ends.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::TrafficClass;
use norikv_node::io::Input;
use norikv_testkit::LinkFaults;
use norikv_types::{Mono, NodeId};

use super::{Cluster, SimEvent};
use crate::cluster::SimConfig;

#[derive(Debug, Default)]
pub(super) struct Links {
    /// The cut link directions, as (end time, from, to).
    cuts: Vec<(Mono, NodeId, NodeId)>,
    /// The flapping link directions, as (end time, from, to, period).
    flaps: Vec<(Mono, NodeId, NodeId, Duration)>,
    /// Network-wide faults and their end times. Only the last active one applies.
    storms: Vec<(Mono, LinkFaults)>,
    /// While forwarding is throttled: the frames that wait, with sender and receiver.
    pub(super) backlog: Option<Vec<(usize, NodeId, Bytes)>>,
}

impl Cluster {
    /// Partitions the network into the given sets of nodes.
    pub(crate) fn partition(&mut self, groups: &[&[NodeId]]) {
        for group in groups {
            let apart = groups.iter().filter(|other| *other != group);
            let others: Vec<NodeId> = apart.flat_map(|other| other.iter().copied()).collect();
            let cuts = group
                .iter()
                .flat_map(|from| others.iter().map(|to| (*from, *to)));
            self.cut_until(Mono::MAX, cuts);
        }
    }

    /// Cuts one direction of one link.
    pub(crate) fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut_until(Mono::MAX, [(from, to)]);
    }

    /// Restores every link and ends all network faults.
    pub(crate) fn heal(&mut self) {
        self.links.cuts.clear();
        self.links.flaps.clear();
        self.links.storms.clear();
        self.links_expire();
    }

    /// Lets the links lose and harm nothing, until they are healed.
    pub(crate) fn calm_links(&mut self) {
        let calm = SimConfig::default().links;
        self.links.storms.push((Mono::MAX, calm));
        self.links_expire();
    }

    /// Lets every frame arrive intact, though perhaps late or twice, until the links are healed.
    pub(crate) fn end_frame_loss(&mut self) {
        let lossless = LinkFaults {
            loss_ppm: 0,
            truncate_ppm: 0,
            flip_ppm: 0,
            ..self.config.links
        };
        self.links.storms.push((Mono::MAX, lossless));
        self.links_expire();
    }

    /// Restores both directions of one link.
    pub(crate) fn heal_link(&mut self, one: NodeId, other: NodeId) {
        let link = [(one, other), (other, one)];
        self.links
            .cuts
            .retain(|(_, from, to)| !link.contains(&(*from, *to)));
        self.links_expire();
    }

    /// Cuts the given link directions until `until`.
    pub(crate) fn cut_until(
        &mut self,
        until: Mono,
        cuts: impl IntoIterator<Item = (NodeId, NodeId)>,
    ) {
        let cuts = cuts.into_iter().map(|(from, to)| (until, from, to));
        self.links.cuts.extend(cuts);
        self.links_expire();
    }

    /// The flap begins with the next change of the links.
    pub(crate) fn add_flap(&mut self, until: Mono, from: NodeId, to: NodeId, period: Duration) {
        self.links.flaps.push((until, from, to, period));
    }

    /// The storm begins with the next change of the links.
    pub(crate) fn add_storm(&mut self, until: Mono, faults: LinkFaults) {
        self.links.storms.push((until, faults));
    }

    pub(crate) fn expire_link_faults_at(&mut self, at: Mono) {
        self.schedule.push(at, SimEvent::Links);
    }

    /// While forwarding is throttled, only [`drain_class_streams`](Self::drain_class_streams) sends forwarded requests.
    pub(crate) fn throttle_forwarding(&mut self, is_throttled: bool) {
        self.links.backlog = is_throttled.then(Vec::new);
    }

    /// Sends one frame on each traffic class, and tells the nodes which traffic classes are `congested`, as a host does.
    pub(crate) fn drain_class_streams(&mut self, congested: &mut Vec<(usize, NodeId)>) {
        let (mut used, mut full) = (Vec::new(), Vec::new());
        for (host, to, frame) in self.links.backlog.replace(Vec::new()).unwrap_or_default() {
            if used.contains(&(host, to)) {
                full.extend((!full.contains(&(host, to))).then_some((host, to)));
                self.links
                    .backlog
                    .get_or_insert_default()
                    .push((host, to, frame));
            } else {
                used.push((host, to));
                self.send(host, to, Some(TrafficClass::Forward), frame);
            }
        }
        let before = core::mem::replace(congested, full);
        for &(host, peer) in before.iter().chain(&*congested) {
            let is_congested = congested.contains(&(host, peer));
            if is_congested != before.contains(&(host, peer)) {
                self.feed(host, Input::Congested { peer, is_congested });
            }
        }
    }

    /// Drops the expired faults and reconfigures the network for the remaining ones.
    pub(super) fn links_expire(&mut self) {
        let now = self.now;
        self.links.cuts.retain(|(until, ..)| *until > now);
        self.links.flaps.retain(|(until, ..)| *until > now);
        self.links.storms.retain(|(until, _)| *until > now);
        self.network.heal();
        for (_, from, to) in &self.links.cuts {
            self.network.cut(*from, *to);
        }
        for (until, from, to, period) in &self.links.flaps {
            self.network.flap(*from, *to, *period, *until);
        }
        let storm = self.links.storms.last().map(|(_, links)| *links);
        self.network.set_faults(storm.unwrap_or(self.config.links));
        self.links_changed();
    }

    /// Cuts `hosts` off from all other nodes.
    pub(crate) fn cut_off(&mut self, hosts: &[usize]) {
        let inside = Vec::from_iter(hosts.iter().map(|host| self.hosts[*host].id));
        let all = self.hosts.iter().map(|host| host.id);
        let outside = Vec::from_iter(all.filter(|node| !inside.contains(node)));
        self.partition(&[&inside, &outside]);
    }
}
