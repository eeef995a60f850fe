//! Removes the history below a compaction. The leader reads it once, and lists what is dead in an entry.
//!
//! A change makes its predecessor unnecessary for its own revision and all later ones. A deletion is also
//! unnecessary itself, and so is its grave. A put stays until a later change is swept, since it has the value.
//!
//! **Invariant: each record is listed once**, because each has one successor, and each sweep starts where the
//! last one ended. A stale or repeated sweep starts elsewhere, and changes nothing.

use norikv_protocol::namespace::Rejection;
use norikv_types::Threshold;

use super::Namespace;
use super::records::item_bytes;
use crate::PortError;
use crate::command::Sweep;
use crate::state_machine::view::StateView;

impl<V: StateView> Namespace<'_, V> {
    /// The next sweep; `None` if no maintenance is due.
    pub(super) fn plan_sweep(&self) -> Result<Option<Sweep>, PortError> {
        if self.head.maintenance_at().is_none_or(|at| at > self.now) {
            return Ok(None);
        }
        let mut sweep = Sweep {
            from: self.head.swept,
            to: self.head.sweep_end(self.now),
            ..Sweep::default()
        };
        let (mut read_bytes, mut key_bytes) = (0, 0);
        for (count, change) in (0..).zip(self.history(sweep.from, sweep.to)) {
            let (position, change) = change?;
            if count == CHANGES.get() || read_bytes >= READ_BYTES || key_bytes >= KEY_BYTES {
                sweep.to = position;
                break;
            }
            read_bytes += change.bytes();
            if let Some((previous, value_bytes)) = change.previous {
                sweep.replaced.push(previous);
                sweep.bytes += item_bytes(&change.key, value_bytes);
            }
            if change.is_deletion() {
                sweep.bytes += change.bytes();
                key_bytes += change.key.len();
                sweep.deletions.push((position, change.key));
            }
        }
        Ok(Some(sweep))
    }

    pub(super) fn sweep(&mut self, sweep: &Sweep) -> Result<(), Rejection> {
        let allowed = sweep.from..=self.head.sweep_end(self.now);
        if sweep.from != self.head.swept || !allowed.contains(&sweep.to) {
            return Err(Rejection::Outdated);
        }
        for position in &sweep.replaced {
            self.store.write(self.store.layout.change(*position), None);
        }
        for (position, key) in &sweep.deletions {
            self.store.write(self.store.layout.change(*position), None);
            self.store
                .write(self.store.layout.grave(key, *position), None);
        }
        self.head.swept = sweep.to;
        self.head.stored_bytes = self.head.stored_bytes.saturating_sub(sweep.bytes);
        Ok(())
    }
}

/// The limits of one plan: its changes, what it reads of them, and the keys that it puts into the log.
const CHANGES: Threshold<u32> = Threshold::new("node_sweep_changes", Sweep::CHANGES_MAX);
const READ_BYTES: u64 = 32 << 20;
const KEY_BYTES: usize = 256 << 10;
