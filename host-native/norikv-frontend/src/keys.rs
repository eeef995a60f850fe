//! Writes of one key that HTTP and gRPC build from more general calls.

use std::time::Duration;

use bytes::Bytes;
use norikv_api::removal;
use norikv_protocol::{
    Action, Answer, Call, Condition, Delete, Edit, EditStep, Expect, Expiry, Failure, Idempotency,
    Transact,
};
use norikv_types::Version;

use crate::service::unexpected_answer;
use crate::{Guarded, Service};

/// Carries out `delete`. Returns its version, and whether the key existed.
///
/// # Errors
/// The node's [`Failure`].
pub async fn remove<S: Service>(
    node: &Guarded<S>,
    delete: Delete,
    timeout: Duration,
) -> Result<(Version, bool), Failure> {
    let expect = delete.expect;
    let call = match expect {
        Expect::Any => {
            let transact = Transact::new(removal::transaction(delete.key));
            Call::Transact(transact.with_idempotency(delete.idempotency))
        }
        // If the condition holds, it says whether the key existed.
        Expect::Absent | Expect::Version(_) => Call::Delete(delete),
    };
    match node.call(call, timeout).await? {
        Answer::Transacted {
            version, succeeded, ..
        } => Ok((version, succeeded)),
        Answer::Written { version } => Ok((version, expect != Expect::Absent)),
        _ => Err(unexpected_answer()),
    }
}

/// Stores the value of `key` again with `expiry`. Returns the new version, or `None` if the key is
/// absent.
///
/// # Errors
/// The node's [`Failure`]; `precondition_failed` unless the key has the version `if_match`.
pub async fn set_expiry<S: Service>(
    node: &Guarded<S>,
    key: Bytes,
    expiry: Expiry,
    if_match: Option<Version>,
    idempotency: Idempotency,
    timeout: Duration,
) -> Result<Option<Version>, Failure> {
    let step = EditStep::new(key.clone(), Action::SetExpiry(expiry));
    let mut edit = Edit::new(vec![step]).with_idempotency(idempotency);
    if let Some(version) = if_match {
        edit = edit.with_guard(key, Condition::Version(version));
    }
    match node.call(Call::Edit(edit), timeout).await? {
        Answer::Edited { version, results } => Ok(results
            .iter()
            .any(|result| result.existed)
            .then_some(version)),
        _ => Err(unexpected_answer()),
    }
}
