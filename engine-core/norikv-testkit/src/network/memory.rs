//! Keeps delivered messages so that they can be replayed.
//!
//! **Invariant: the number of kept messages is bounded.** Eviction is random, so some messages stay
//! for a long time.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_types::{NodeId, Prng};

use super::Message;

#[derive(Debug, Clone)]
pub(super) struct ReplayBuffer<T> {
    links: BTreeMap<(NodeId, NodeId), Vec<Message<T>>>,
}

impl<T: Clone> ReplayBuffer<T> {
    /// Keeps `message`, or drops it.
    pub(super) fn keep(&mut self, message: &Message<T>, prng: &mut Prng) {
        let link = (message.from, message.to);
        if self.links.len() >= LINKS_MAX && !self.links.contains_key(&link) {
            return;
        }
        let kept = self.links.entry(link).or_default();
        if kept.len() < MESSAGES_MAX {
            kept.push(message.clone());
        } else {
            // Each slot keeps its message about four times as long as the previous slot.
            let place = draw_index(kept, prng);
            if prng.below(1 << (2 * place).min(16)) == 0 {
                kept[place] = message.clone();
            }
        }
    }

    /// One of the messages kept for the link.
    pub(super) fn draw(&self, link: (NodeId, NodeId), prng: &mut Prng) -> Option<Message<T>> {
        let kept = self.links.get(&link).filter(|kept| !kept.is_empty())?;
        Some(kept[draw_index(kept, prng)].clone())
    }
}

impl<T> ReplayBuffer<T> {
    pub(super) const fn new() -> Self {
        Self {
            links: BTreeMap::new(),
        }
    }

    pub(super) fn clear(&mut self) {
        self.links.clear();
    }
}

fn draw_index<T>(items: &[T], prng: &mut Prng) -> usize {
    usize::try_from(prng.below(items.len() as u64)).unwrap_or(0)
}

/// Messages that are kept for each link.
const MESSAGES_MAX: usize = 8;
/// Links for which messages are kept.
const LINKS_MAX: usize = 1_024;
