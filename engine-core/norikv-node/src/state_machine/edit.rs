//! Executes edits. Their rules are in `norikv-protocol`.

use bytes::Bytes;
use norikv_protocol::{Change, EditPlan, EditState, Evaluation, Item};
use norikv_types::{LogIndex, WallMs};

use super::apply::StateMachine;
use super::owned::detach;
use super::view::StateView;
use crate::PortError;
use crate::command::Outcome;

impl<V: StateView> StateMachine<'_, V> {
    pub(super) fn edit(
        &mut self,
        plan: &EditPlan,
        lead_ms: u64,
        value_bytes_max: u32,
    ) -> Result<Outcome, PortError> {
        let state = State {
            machine: self,
            lead_ms,
            value_bytes_max,
        };
        Ok(match plan.evaluate(&state)? {
            Evaluation::Done {
                mut results,
                changes,
            } => {
                let values = results.iter_mut().flat_map(|result| &mut result.value);
                values.for_each(detach);
                for (key, change) in changes {
                    match change {
                        // A new expiry or a new name stores a value that was read.
                        Change::Put {
                            mut value,
                            expires_at,
                        } => {
                            detach(&mut value);
                            self.put(key, value, expires_at)?;
                        }
                        Change::Delete => self.delete(key)?,
                    }
                }
                let version = self.record.applied;
                Outcome::Edited { version, results }
            }
            Evaluation::Refused { actual } => Outcome::PreconditionFailed { actual },
            Evaluation::TooLarge { bytes } => Outcome::EditTooLarge { bytes },
            _ => Outcome::Malformed,
        })
    }
}

struct State<'a, 'm, V> {
    machine: &'a StateMachine<'m, V>,
    lead_ms: u64,
    value_bytes_max: u32,
}

impl<V: StateView> EditState for State<'_, '_, V> {
    type Error = PortError;

    fn get(&self, key: &Bytes) -> Result<Option<Item>, PortError> {
        Ok(self.machine.value(key)?.map(|stored| Item {
            key: key.clone(),
            value: stored.value,
            version: stored.version,
            expires_at: stored.expires_at,
        }))
    }

    fn existed_after(&self, key: &Bytes, index: LogIndex) -> Result<bool, PortError> {
        self.machine.existed_after(key, index)
    }

    fn now(&self) -> WallMs {
        self.machine.record.stamp
    }

    fn lead_ms(&self) -> u64 {
        self.lead_ms
    }

    fn value_bytes_max(&self) -> u32 {
        self.value_bytes_max
    }
}
