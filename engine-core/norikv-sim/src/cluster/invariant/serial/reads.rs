//! A read that begins after a commit shows it. A cut has all of a transaction or none.

use bytes::Bytes;
use norikv_protocol::{Call, Cut, Get, GroupPosition, Response};
use norikv_types::{GroupId, LogIndex};

use super::Part;
use crate::cluster::invariant::{Floor, Invariants};

impl Invariants {
    /// Raises `floor` to the parts that `call` covers of the transactions that had committed at
    /// `step`. A part that is not stored yet raises it above every index.
    pub(crate) fn raise_floor(&self, floor: &mut Floor, step: u64, call: &Call) {
        let covers = |key: &Bytes| match call {
            Call::Get(get) => get.key == *key,
            Call::Scan(scan) => key.starts_with(&scan.prefix) && scan.listing.bounds.contains(key),
            Call::Count(own) => key.starts_with(&own.walk.prefix) && own.walk.bounds.contains(key),
            Call::Cut(cut) => key.starts_with(cut.prefix()),
            Call::Put(_)
            | Call::Delete(_)
            | Call::Increment(_)
            | Call::DeleteRange(_)
            | Call::Execute(_)
            | Call::SnapshotScan(_)
            | Call::SnapshotLease(_)
            | Call::GetGroup(_)
            | Call::ScanShards(_)
            | Call::Watch(_)
            | Call::Turn(_)
            | Call::Namespace(_)
            | Call::ListNamespaces(_)
            | Call::Branches(_)
            | Call::StartBranch(_)
            | Call::Admin(_)
            | Call::Map
            | Call::ChangeMap(_)
            | Call::Leaders
            | Call::SetLeaders(_) => false,
        };
        let earlier = self.serial.committed.iter().filter(|own| own.step <= step);
        for part in earlier.flat_map(|own| &own.parts) {
            if part.writes.iter().any(|(key, _)| covers(key)) {
                let stored_at = part.stored_at.unwrap_or(LogIndex(u64::MAX));
                let index = floor.entry(part.group).or_insert(stored_at);
                *index = stored_at.max(*index);
            }
        }
    }

    /// Whether some index of the key's group, from `first` on, explains the `response` to a fresh get.
    pub(in crate::cluster::invariant) fn is_value(
        &self,
        (group, first): (GroupId, LogIndex),
        get: &Get,
        response: &Response,
    ) -> bool {
        let Some(history) = self.groups.get(&group).map(|state| &state.model.history) else {
            return *response == Response::Absent;
        };
        // While a lock that saw the value alive is held, its expiry explains nothing.
        let mut locked = self.serial.locks.iter().flat_map(|lock| &lock.keys);
        let alive = locked.find(|(key, site, _)| *key == get.key && site.value.is_some());
        let alive = alive.and_then(|(_, site, _)| site.value.as_ref());
        (first.0..=history.last_index().0)
            .rev()
            .map(LogIndex)
            .any(|at| match (history.value_at(at, &get.key), response) {
                (None, Response::Absent) => alive.is_none_or(|value| at < value.version.index),
                (
                    Some(stored),
                    Response::Value {
                        value,
                        version,
                        expires_at,
                    },
                ) => stored.matches(*version, Some(value), *expires_at),
                _ => false,
            })
    }

    /// Whether `positions` are a cut of this kind, at or above `floor`.
    pub(in crate::cluster::invariant) fn is_cut(
        &self,
        cut: &Cut,
        floor: &Floor,
        positions: &[GroupPosition],
    ) -> bool {
        let index_of = |group: GroupId| positions.get(group.0 as usize).map(|own| own.index);
        let has = |part: &Part| {
            part.stored_at
                .is_some_and(|at| Some(at) <= index_of(part.group))
        };
        // Entries that change no key may be on either side: ticks, expiries, namespaces and locks.
        let is_whole = self.serial.committed.iter().all(|committed| {
            let mut parts = (committed.parts.iter()).filter(|part| !part.writes.is_empty());
            parts.clone().all(has) || !parts.any(has)
        });
        // The last write inside the cut must have been applied before the first one outside it.
        let (mut last_inside, mut first_outside) = (0, u64::MAX);
        for position in positions {
            let Some(state) = self.groups.get(&position.group) else {
                continue;
            };
            let (inside, outside) = state.model.history.writes_around(position.index);
            last_inside = last_inside.max(inside.map_or(0, |index| state.step_of(index)));
            first_outside =
                first_outside.min(outside.map_or(u64::MAX, |index| state.step_of(index)));
        }
        positions.len() == self.group_count as usize
            && floor
                .iter()
                .all(|(group, index)| index_of(*group) >= Some(*index))
            && match cut {
                Cut::Moment => is_whole && last_inside < first_outside,
                Cut::WholeTransactions => is_whole,
                _ => true,
            }
    }
}
