//! Applies committed entries to the replicated state of their group.
//!
//! **Invariant: the same entries give the same bytes.** A decision depends on the entry and on the
//! group's own stored records, on nothing else; so two replicas that applied the same prefix of the
//! log hold byte-identical records, sessions included. Values and idempotency keys expire by the
//! highest timestamp of the executed commands, not by a clock of the replica.
//!
//! It reads a [`StateView`], any ordered map, and returns [`Changes`], which the
//! storage adapter writes in one atomic batch. [`keys`] and [`records`] describe the layout.

mod apply;
mod branches;
mod changes;
mod growth;
mod index;
mod keys;
mod lock_table;
mod locking;
mod lookup;
#[cfg(feature = "mutants")]
mod mutants;
pub(crate) mod namespace;
mod old_transaction;
mod operate;
mod owned;
mod reads;
mod records;
mod scan;
mod sessions;
mod span;
mod timers;
mod txn;
mod view;
mod walk;

pub(crate) use apply::{Executed, StateMachine};
pub(crate) use branches::branches;
pub(crate) use changes::Changes;
pub(crate) use index::{has_mark, needs_index, write_index_entry};
#[cfg(feature = "mutants")]
pub(crate) use keys::slot_ranges;
#[cfg(any(test, feature = "mutants"))]
pub(crate) use keys::timer_range;
pub(crate) use keys::{
    INDEX_PREFIX, configuration_key, data_key, data_range, describe_lost, discards_key, group_key,
    index_entry_range, index_mark_key, index_range, is_discardable, metadata_range, only, shard_in,
    single_key, split_data_key,
};
pub(crate) use lock_table::{Claim, Covered, LockTable};
pub(crate) use lookup::{get, get_group, stored_record};
pub(crate) use owned::detach;
pub(crate) use reads::{for_each_lookup, reads_only_cached};
pub(crate) use records::{
    Discards, GroupRecord, decode_configuration, decode_discards, decode_group, encode_discards,
    encode_group, expiry_of, split_value,
};
pub(crate) use scan::{ScanQuery, range_of_page, remaining_range, scan, scan_keys, scan_shards};
pub(crate) use sessions::{SESSION_AGE_MS, Sessions};
pub(crate) use timers::{due_timers, has_timer_between};
pub(crate) use view::{Cursor, GroupState, StateView};
pub(crate) use walk::count;

/// Longest key of a command, bytes. A longer one is rejected on every replica; a node's own limit
/// is lower.
pub(crate) const KEY_BYTES_MAX: u32 = 32 << 10;
/// Longest value of a command, bytes.
pub(crate) const VALUE_BYTES_MAX: u32 = 4 << 20;
/// Longest idempotency key of a command, bytes.
pub(crate) const IDEMPOTENCY_BYTES_MAX: u32 = 32 << 10;
/// The maximum total size of the values that a transaction reads, in bytes.
pub(crate) const RESPONSE_BYTES_MAX: u32 = 1 << 20;

#[cfg(test)]
mod tests;
