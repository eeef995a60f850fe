//! Multiplexes many requests on one gRPC stream.
//!
//! **Invariant: the in-flight requests of a stream are bounded in number and in bytes.** The next
//! request is read only when there is room for it, which applies backpressure to the client. These
//! bounds never reject a request. Only the node's rate limit rejects requests for arriving too
//! fast.

use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt, future, stream};
use norikv_node::Failure;
use norikv_types::ErrorKind;
use prost::Message;
use tokio::sync::{Semaphore, watch};
use tonic::Status;

use super::requests::{self, Ask};
use super::{deadline, errors};
use crate::v1::outcome::Answer;
use crate::v1::{Error, Operation, Outcome, operation};
use crate::{Guarded, Service};

/// Executes `operations` and yields their outcomes in completion order. The stream ends after the
/// last operation or when the server stops. In-flight operations are still answered.
pub(super) fn carry_out<S: Service>(
    node: Guarded<S>,
    stopping: Option<watch::Receiver<bool>>,
    operations: impl Stream<Item = Result<Operation, Status>> + Send + 'static,
) -> impl Stream<Item = Result<Outcome, Status>> + Send {
    let node = Arc::new(node);
    let room = Arc::new(Semaphore::new(BYTES_UNDER_WAY_MAX));
    let stopped = {
        let stopping = stopping.clone();
        async move {
            match stopping {
                Some(mut stopping) => drop(stopping.wait_for(|stop| *stop).await),
                None => future::pending().await,
            }
        }
    };
    let outcomes = operations
        .take_until(stopped)
        .then(move |operation| {
            let room = Arc::clone(&room);
            async move {
                let operation = operation?;
                let bytes = u32::try_from(operation.encoded_len()).unwrap_or(u32::MAX);
                let taken = room.acquire_many_owned(bytes).await;
                taken
                    .map(|taken| (operation, taken))
                    .map_err(|_closed| errors::status(&errors::stopping()))
            }
        })
        .map(move |operation| {
            let node = Arc::clone(&node);
            async move {
                let (operation, _taken) = operation?;
                Ok(one(&node, operation).await)
            }
        })
        .buffer_unordered(REQUESTS_UNDER_WAY_MAX);
    let last = move || {
        let stopped = stopping.is_some_and(|stopping| *stopping.borrow());
        stopped.then(|| Err(errors::status(&errors::stopping())))
    };
    outcomes.chain(stream::once(future::lazy(move |_| last())).filter_map(future::ready))
}

async fn one<S: Service>(node: &Guarded<S>, operation: Operation) -> Outcome {
    let timeout_ms = u64::from(operation.timeout_ms);
    let timeout = (timeout_ms > 0).then(|| Duration::from_millis(timeout_ms));
    let patience = deadline::within(timeout);
    let answer = match operation.request {
        Some(operation::Request::Put(put)) => ask(node, put, patience, Answer::Put).await,
        Some(operation::Request::Get(get)) => ask(node, get, patience, Answer::Get).await,
        Some(operation::Request::Delete(delete)) => {
            ask(node, delete, patience, Answer::Delete).await
        }
        Some(operation::Request::Increment(increment)) => {
            ask(node, increment, patience, Answer::Increment).await
        }
        Some(operation::Request::Transact(transact)) => {
            ask(node, transact, patience, Answer::Transact).await
        }
        Some(operation::Request::Scan(scan)) => ask(node, scan, patience, Answer::Scan).await,
        None => {
            let why = "the operation has no request that this version knows";
            let failure = Failure::refused(ErrorKind::Invalid, why);
            Answer::Error(Error::from(&failure))
        }
    };
    Outcome {
        id: operation.id,
        answer: Some(answer),
    }
}

async fn ask<S: Service, A: Ask>(
    node: &Guarded<S>,
    request: A,
    patience: Duration,
    answer: impl FnOnce(A::Response) -> Answer,
) -> Answer {
    if let Err(failure) = node.count_request() {
        return Answer::Error(Error::from(&failure));
    }
    match requests::ask(node, request, patience).await {
        Ok(response) => answer(response),
        Err(failure) => Answer::Error(Error::from(&failure)),
    }
}

/// Maximum number of in-flight requests per stream.
const REQUESTS_UNDER_WAY_MAX: usize = 1_024;
/// Maximum total size of a stream's in-flight requests. It exceeds the maximum message size, so
/// every message fits.
const BYTES_UNDER_WAY_MAX: usize = 16 << 20;

#[cfg(test)]
mod tests;
