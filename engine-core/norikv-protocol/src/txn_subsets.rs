//! Two older subsets of [`Txn`](crate::Txn), which are still formats of the replicated log.
//!
//! New code builds a `Txn`, and sends it with [`Execute::into_call`](crate::Execute::into_call). That
//! picks the oldest language which can express it:
//!
//! | language | call | from cluster version |
//! |---|---|--:|
//! | [`Transaction`] | [`Transact`] | 1 |
//! | [`EditPlan`] | [`Edit`] | 3 |
//! | `Txn` | `Execute` | 4 |
//!
//! **Invariant: these types never change, and are not deprecated.** A request's encoding is also its
//! idempotency fingerprint, so a retry after an upgrade must produce the same bytes.

mod edit;
mod transaction;

pub use self::edit::{Condition, Edit, EditPlan, EditResult, EditStep, Evaluation, Guard};
pub use self::transaction::{Check, Compare, Step, StepAnswer, Transaction};
pub use crate::writes::Transact;
