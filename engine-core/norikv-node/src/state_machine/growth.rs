//! Measures a command by a dry run, so that a leader can refuse it before the log.
//!
//! **Invariant: a dry run changes the outcome of no entry.**

use bytes::Bytes;
use norikv_protocol::{Answer, Change};
use norikv_types::WallMs;

use super::apply::StateMachine;
use super::changes::Changes;
use super::sessions::Sessions;
use super::view::StateView;
use crate::PortError;
use crate::command::{Command, Operation};

impl<V: StateView> StateMachine<'_, V> {
    /// Whether the idempotency key alone would decide the outcome of `command`.
    pub(crate) fn may_repeat(
        mut self,
        command: &Command,
        since: Option<WallMs>,
    ) -> Result<bool, PortError> {
        let Some(name) = command.idempotency.as_deref().map(Sessions::name) else {
            return Ok(false);
        };
        if self.session(command.tenant, name, |_| true)?.is_some() {
            return Ok(true);
        }
        since.map_or(Ok(false), |since| {
            self.may_have_forgotten(command.tenant, since)
        })
    }

    /// The [`Answer::Growth`] of `operation`.
    pub(crate) fn growth(mut self, operation: Operation) -> Result<Answer, PortError> {
        let is_increment = matches!(operation, Operation::Increment { .. });
        self.operate(operation)?;
        // Lookups find the old values again.
        self.changes = Changes::default();
        let (mut written_bytes, mut replaced_bytes) = (0, 0);
        for event in &self.events {
            // A counter has a bounded size, and must not stop when it gains a digit.
            let size = |value: &Bytes| event.key.len() + if is_increment { 0 } else { value.len() };
            if let Change::Put { value, .. } = &event.change {
                written_bytes += size(value) as u64;
            }
            if let Some(old) = self.value(&event.key)? {
                replaced_bytes += size(&old.value) as u64;
            }
        }
        Ok(Answer::Growth {
            added_bytes: written_bytes.saturating_sub(replaced_bytes),
            written_bytes,
        })
    }
}
