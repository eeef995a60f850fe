//! Batched writes for HTTP and gRPC. A batch is split into per-group entries. Each entry is a
//! separate call to the node, so it goes through the same checks as any other call.

use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Response, StatusCode};
use bytes::Bytes;
use norikv_api::ErrorBody;
use norikv_api::batch::{self, BatchBody, BatchedBody, Entry, Sender, Write, Writes};
use norikv_node::{Answer, Call, Expect};
use norikv_types::{ErrorKind, Version};

use crate::http::{Refused, age_ms, invalid, name, read_body};
use crate::query::Query;
use crate::{Guarded, Service, preconditions, reply};

/// A batch request from a client.
#[derive(Debug)]
pub(crate) struct Batch {
    pub(crate) writes: Vec<Write>,
    /// Its idempotency key.
    pub(crate) name: Option<Bytes>,
    /// The age of that key.
    pub(crate) age_ms: Option<u64>,
    /// The timeout for the whole batch.
    pub(crate) timeout: Duration,
}

/// Makes the calls of one batch.
struct Calls<'a, S> {
    node: &'a Guarded<S>,
    started: Instant,
    age_ms: Option<u64>,
    timeout: Duration,
}

impl Batch {
    /// Executes the batch. Returns one result per write, in request order.
    ///
    /// # Errors
    /// Fails if the batch is empty or too large, if its idempotency key is invalid, or if all of
    /// its writes are forbidden. Nothing is applied in these cases.
    pub(crate) async fn carry_out<S: Service>(
        self,
        node: &Guarded<S>,
    ) -> Result<Vec<Result<Version, ErrorBody>>, Box<ErrorBody>> {
        let refused = |code, why: &str| Err(Box::new(ErrorBody::refused(code, why)));
        let count = self.writes.len();
        if count == 0 {
            return refused(ErrorKind::Invalid, "the batch has no writes");
        }
        if count > WRITES_MAX {
            let why = format!("a batch of {count} writes is over the limit of {WRITES_MAX}");
            return refused(ErrorKind::TooLarge, &why);
        }
        let calls = Calls {
            node,
            started: Instant::now(),
            age_ms: self.age_ms,
            timeout: self.timeout,
        };
        let Some(status) = node.status().await else {
            return refused(ErrorKind::NoLeader, "the node has stopped");
        };
        let groups = status.groups.len();
        let answers = batch::carry_out(&calls, self.writes, groups, self.name.as_deref()).await?;
        let is_forbidden = |answer: &Result<Version, ErrorBody>| {
            (answer.as_ref()).is_err_and(|why| why.code == ErrorKind::Forbidden)
        };
        match answers.first() {
            Some(Err(why)) if answers.iter().all(is_forbidden) => Err(Box::new(why.clone())),
            _ => Ok(answers),
        }
    }
}

impl<S: Service> Sender for Calls<'_, S> {
    type Error = ErrorBody;

    async fn send(&self, entry: Entry) -> Result<Version, ErrorBody> {
        let waited = self.started.elapsed();
        let Some(left) = self.timeout.checked_sub(waited) else {
            let why = format!(
                "not sent, since the batch timed out after {:?}",
                self.timeout
            );
            return Err(ErrorBody::refused(ErrorKind::TimedOut, why));
        };
        let age_ms = self.age_ms.filter(|_| entry.name.is_some());
        let write = Box::new(call(entry));
        let waited_ms = u64::try_from(waited.as_millis()).unwrap_or(u64::MAX);
        let call = match age_ms {
            None => *write,
            // An age of 0 means that no earlier attempt can have been applied. That stays true
            // however long this attempt takes.
            Some(0) => Call::Aged { write, age_ms: 0 },
            Some(age_ms) => {
                let age_ms = age_ms.saturating_add(waited_ms);
                Call::Aged { write, age_ms }
            }
        };
        match self.node.call(call, left).await {
            Ok(Answer::Written { version } | Answer::Transacted { version, .. }) => Ok(version),
            Ok(_) => {
                let why = "unexpected answer type";
                Err(ErrorBody::refused(ErrorKind::Internal, why))
            }
            Err(failure) => Err(ErrorBody::from(&failure)),
        }
    }

    fn refusal(error: &ErrorBody) -> Option<&ErrorBody> {
        Some(error)
    }
}

fn call(entry: Entry) -> Call {
    let idempotency = entry.name.map(Bytes::from);
    let write = match entry.writes {
        Writes::One(write) => write,
        Writes::Several(transaction) => {
            return Call::Transaction {
                transaction,
                idempotency,
            };
        }
    };
    let (key, expect) = (write.key().clone(), Expect::Any);
    match write.value().cloned() {
        Some(value) => Call::Put {
            key,
            value,
            expect,
            idempotency,
            ttl_ms: write.ttl_ms(),
        },
        None => Call::Delete {
            key,
            expect,
            idempotency,
        },
    }
}

/// `POST /batch`.
pub(crate) async fn post<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    let batch = match parse(request).await {
        Ok(batch) => batch,
        Err(refused) => return *refused,
    };
    match batch.carry_out(&service).await {
        Ok(answers) => {
            let results = answers.into_iter().map(Into::into).collect();
            reply::json(StatusCode::OK, &BatchedBody { results })
        }
        Err(why) => reply::of_error(&why),
    }
}

async fn parse(request: Request) -> Result<Batch, Refused> {
    let (head, body) = request.into_parts();
    preconditions::refuse(&head.headers).map_err(invalid)?;
    let query = Query::parse(head.uri.query(), &["timeout_ms"]).map_err(invalid)?;
    let body: BatchBody = serde_json::from_slice(&read_body(body).await?)
        .map_err(|why| invalid(format!("the body is not a valid batch: {why}")))?;
    Ok(Batch {
        writes: body.into_writes().map_err(invalid)?,
        name: name(&head.headers),
        age_ms: age_ms(&head.headers)?,
        timeout: query.timeout(),
    })
}

/// Maximum number of writes in a batch.
const WRITES_MAX: usize = 4_096;
