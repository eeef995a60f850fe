//! Implements [`Membership`] with `nori-swim`.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_swim::{Config, Error, Event, Input, Output, Swim};
use norikv_protocol::{Member, MemberState};
use norikv_types::{Mono, NodeId};

use crate::config::NodeConfig;
use crate::{Membership, MembershipOutput};

/// A member of a SWIM cluster. It joins by asking every configured node.
pub struct SwimMembership {
    swim: Swim,
}

// The port requires `Debug`, so a derived one would link that of all of SWIM into every program.
impl fmt::Debug for SwimMembership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SwimMembership").finish_non_exhaustive()
    }
}

impl SwimMembership {
    /// Creates a member from `config`, with the node's address as its metadata.
    ///
    /// # Errors
    /// Those of [`Swim::new`]: a setting is out of range. Nothing was made.
    pub fn from_config(config: &NodeConfig, now: Mono) -> Result<Self, Error> {
        // Use a different seed than the Raft groups do.
        let mut settings = Config::new(config.id, config.cluster, config.seed.rotate_left(17));
        settings.metadata = config.address.clone();
        settings.probe_interval = config.swim.probe_interval;
        settings.probe_timeout = config.swim.probe_timeout;
        settings.suspicion_multiplier = config.swim.suspicion_multiplier;
        settings.suspicion_max_factor = config.swim.suspicion_max_factor;
        let mut swim = Swim::new(settings, now)?;
        let seeds = config.nodes.clone();
        swim.handle_input(now, Input::Join { seeds })?;
        Ok(Self { swim })
    }

    fn input(&mut self, now: Mono, input: Input) {
        // A bad packet is reported by an event; the only error here is a call after leaving.
        let _late = self.swim.handle_input(now, input);
    }
}

impl Membership for SwimMembership {
    fn handle_packet(&mut self, now: Mono, from: NodeId, bytes: Bytes) {
        self.input(now, Input::Packet { from, bytes });
    }

    fn handle_timeout(&mut self, now: Mono) {
        self.input(now, Input::Timeout);
    }

    fn meet(&mut self, now: Mono, nodes: &[NodeId]) {
        let known = |node: &NodeId| self.swim.members().any(|member| member.node == *node);
        if !nodes.iter().all(known) {
            let seeds = nodes.to_vec();
            self.input(now, Input::Join { seeds });
        }
    }

    fn leave(&mut self, now: Mono) {
        self.input(now, Input::Leave);
    }

    fn poll_output(&mut self) -> Option<MembershipOutput> {
        loop {
            match self.swim.poll_output()? {
                Output::Send { to, packet } => return Some(MembershipOutput::Send { to, packet }),
                Output::Event(Event::MemberChanged {
                    node,
                    state,
                    incarnation,
                    metadata,
                }) => {
                    return Some(MembershipOutput::Changed(Member {
                        node,
                        state: state_of(state),
                        incarnation: incarnation.0,
                        metadata,
                    }));
                }
                Output::Event(_) => {}
            }
        }
    }

    fn poll_timeout(&self) -> Option<Mono> {
        self.swim.poll_timeout()
    }

    fn members(&self) -> Vec<Member> {
        let mut members: Vec<Member> = self
            .swim
            .members()
            .map(|member| Member {
                node: member.node,
                state: state_of(member.state),
                incarnation: member.incarnation.0,
                metadata: member.metadata.clone(),
            })
            .collect();
        members.sort_by_key(|member| member.node);
        members
    }
}

const fn state_of(state: nori_swim::MemberState) -> MemberState {
    match state {
        nori_swim::MemberState::Alive => MemberState::Alive,
        nori_swim::MemberState::Suspect => MemberState::Suspect,
        nori_swim::MemberState::Faulty => MemberState::Faulty,
        nori_swim::MemberState::Left => MemberState::Left,
    }
}
