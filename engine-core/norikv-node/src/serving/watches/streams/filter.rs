//! The prefixes that the watches of this node need from other nodes.
//!
//! **Invariant: while a watch uses a prefix, every version of the filter from that prefix's own on
//! contains it.**

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};

use bytes::Bytes;
use norikv_types::Threshold;

use crate::wire::{FilterUpdate, FilterVersion};

#[derive(Debug, Default)]
pub(super) struct Filter {
    version: FilterVersion,
    by_prefix: BTreeMap<Bytes, FilterVersion>,
    /// By the version that added each prefix.
    by_version: BTreeMap<FilterVersion, Usage>,
}

#[derive(Debug)]
struct Usage {
    prefix: Bytes,
    watches: u32,
    /// A client's watch is a series of calls, so a prefix must outlast the pauses between them.
    was_used_since_sweep: bool,
}

impl Filter {
    /// Adds a watch of `prefix`. Returns the first version that covers it.
    pub(super) fn acquire(&mut self, prefix: &Bytes) -> FilterVersion {
        let version = *self.by_prefix.entry(prefix.clone()).or_insert_with(|| {
            self.version.0 += 1;
            self.version
        });
        let usage = self.by_version.entry(version).or_insert_with(|| Usage {
            prefix: prefix.clone(),
            watches: 0,
            was_used_since_sweep: true,
        });
        usage.watches += 1;
        version
    }

    pub(super) fn release(&mut self, version: FilterVersion) {
        let usage = self
            .by_version
            .get_mut(&version)
            .expect("a prefix in use stays");
        usage.watches -= 1;
        usage.was_used_since_sweep = true;
    }

    /// Removes the prefixes that no watch has used since the last sweep. Returns whether there were any.
    pub(super) fn sweep(&mut self) -> bool {
        let count = self.by_version.len();
        self.by_version.retain(|_, usage| {
            let stays = core::mem::take(&mut usage.was_used_since_sweep) || usage.watches > 0;
            if !stays {
                self.by_prefix.remove(&usage.prefix);
            }
            stays
        });
        self.by_version.len() < count
    }

    /// The next update for a source that has version `base`. A large filter takes several.
    pub(super) fn update_after(&self, base: FilterVersion) -> FilterUpdate {
        let mut update = FilterUpdate {
            base,
            version: self.version,
            added: Vec::new(),
        };
        let mut bytes = 0;
        for (version, usage) in self.by_version.range((Excluded(base), Unbounded)) {
            update.added.push(usage.prefix.clone());
            bytes += usage.prefix.len();
            if bytes >= UPDATE_BYTES.get() {
                update.version = *version;
                break;
            }
        }
        update
    }

    pub(super) const fn version(&self) -> FilterVersion {
        self.version
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_version.is_empty()
    }
}

const UPDATE_BYTES: Threshold<usize> = Threshold::new("node_stream_update_bytes", 256 << 10);
