//! Faults of the links between nodes.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::NodeId;

use super::{NemesisEvent, id, ms};
use crate::cluster::plan::Action;
use crate::cluster::system::{Cluster, Upcall};

/// Applies a link fault. Returns `false` if the fault affects no link.
pub(super) fn inject_link_fault(cluster: &mut Cluster, action: &Action) -> bool {
    let all: Vec<u32> = (1..=cluster.config().last_node()).collect();
    let (cuts, for_ms) = match action {
        Action::Partition { nodes, for_ms } => {
            let others = all.iter().filter(|node| !nodes.contains(node));
            let others: Vec<u32> = others.copied().collect();
            (between(nodes, &others), *for_ms)
        }
        Action::Cut { from, to, for_ms } => (alloc::vec![(id(*from), id(*to))], *for_ms),
        Action::Bridge { node, for_ms } => {
            let others = all.into_iter().filter(|other| other != node);
            let mut left: Vec<u32> = others.collect();
            let right = left.split_off(left.len() / 2);
            (between(&left, &right), *for_ms)
        }
        Action::Mesh { links, for_ms } => {
            let cuts = links
                .iter()
                .flat_map(|(one, other)| between(&[*one], &[*other]));
            (cuts.collect(), *for_ms)
        }
        Action::Clog { from, to, for_ms } => {
            let until = cluster.now() + ms(*for_ms);
            cluster.network_mut().clog(id(*from), id(*to), until);
            return from != to;
        }
        Action::Flap {
            from,
            to,
            period_ms,
            for_ms,
        } => {
            let until = cluster.now() + ms(*for_ms);
            let period = ms((*period_ms).max(1));
            cluster.add_flap(until, id(*from), id(*to), period);
            (Vec::new(), *for_ms)
        }
        Action::SlowReceiver {
            node,
            message_us,
            for_ms,
        } => {
            let service = Duration::from_micros(u64::from(*message_us));
            let node = id(*node);
            let Some(host) = cluster.host_of(node) else {
                return false;
            };
            let until = cluster.now() + ms(*for_ms);
            let machine = cluster.host_mut(host);
            machine.receiver_slow_until = machine.receiver_slow_until.max(until);
            cluster.network_mut().slow_receiver(node, service);
            cluster.set_timer_after(
                *for_ms,
                Upcall::Nemesis(NemesisEvent::SlowReceiverEnds { host }),
            );
            return true;
        }
        Action::Storm { links, for_ms } => {
            cluster.add_storm(cluster.now() + ms(*for_ms), *links);
            (Vec::new(), *for_ms)
        }
        _ => return false,
    };
    let is_cut = cuts.iter().any(|(from, to)| from != to);
    let took_effect = is_cut || matches!(action, Action::Storm { .. } | Action::Flap { .. });
    cluster.cut_until(cluster.now() + ms(for_ms), cuts);
    cluster.expire_link_faults_at(cluster.now() + ms(for_ms));
    took_effect
}

fn between(left: &[u32], right: &[u32]) -> Vec<(NodeId, NodeId)> {
    let mut cuts = Vec::new();
    for from in left {
        for to in right {
            cuts.push((id(*from), id(*to)));
            cuts.push((id(*to), id(*from)));
        }
    }
    cuts
}
