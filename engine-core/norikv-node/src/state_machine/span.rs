//! The clients' keys that a scan or a walk has yet to visit.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::Bounds;
use norikv_types::ShardId;

use super::keys::{data_prefix, successor};

/// The keys at or above `from`, and below `to` if there is one.
#[derive(Debug, Clone)]
pub(super) struct Span {
    from: Vec<u8>,
    to: Option<Vec<u8>>,
}

impl Span {
    pub(super) fn new(prefix: &[u8], bounds: &Bounds) -> Self {
        let from = bounds
            .from
            .as_deref()
            .unwrap_or_default()
            .max(prefix)
            .to_vec();
        let to = successor(prefix);
        Self { from, to }.below(bounds.to.as_deref())
    }

    pub(super) fn below(mut self, key: Option<&[u8]>) -> Self {
        self.to = self.to.into_iter().chain(key.map(<[u8]>::to_vec)).min();
        self
    }

    pub(super) fn above(mut self, key: Option<&[u8]>) -> Self {
        if let Some(key) = key {
            self.from = self.from.max([key, &[0]].concat());
        }
        self
    }

    /// Keeps the keys above all that begin with `prefix`.
    pub(super) fn above_prefix(mut self, prefix: &[u8]) -> Self {
        match successor(prefix) {
            Some(from) => self.from = self.from.max(from),
            None => self.to = Some(Vec::new()),
        }
        self
    }

    pub(super) fn into_bounds(self) -> Bounds {
        Bounds::new(Some(self.from.into()), self.to.map(Bytes::from))
    }

    /// No key of the span is below this one.
    pub(super) fn start(&self) -> &[u8] {
        &self.from
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        *self.from <= *key && self.to.as_deref().is_none_or(|to| key < to)
    }

    /// The bounds of its stored keys in `shard`; `None` if no key can match.
    pub(super) fn in_shard(&self, shard: u16) -> Option<(Bytes, Bytes)> {
        self.after_prefix(&data_prefix(ShardId(shard)))
    }

    /// The bounds of its keys where they are stored after `prefix`; `None` if no key can match.
    pub(super) fn after_prefix(&self, prefix: &[u8]) -> Option<(Bytes, Bytes)> {
        let from = Bytes::from([prefix, &self.from].concat());
        let to = Bytes::from(match &self.to {
            Some(to) => [prefix, to].concat(),
            None => successor(prefix)?,
        });
        (from < to).then_some((from, to))
    }
}
