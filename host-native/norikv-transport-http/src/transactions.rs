//! Increments and transactions.

use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::Response;
use norikv_api::TransactionBody;
use norikv_frontend::{Guarded, Service};
use norikv_protocol::{Call, Increment, Transact};

use crate::query::Query;
use crate::request::{Refused, idempotency, invalid, key, read_body};
use crate::{preconditions, reply, unused_body};

pub(crate) async fn increment<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    match increment_call(request).await {
        Ok((call, timeout)) => reply::of_result(service.call(call, timeout).await),
        Err(refused) => *refused,
    }
}

async fn increment_call(request: Request) -> Result<(Call, Duration), Refused> {
    let (head, body) = request.into_parts();
    preconditions::refuse(&head.headers).map_err(invalid)?;
    let query = unused_body::query(&head.uri, body, &["key", "by", "timeout_ms"]).await?;
    let call = Call::Increment(
        Increment::new(key(&head.uri, "/incr/", &query)?, query.by())
            .with_idempotency(idempotency(&head.headers)?),
    );
    Ok((call, query.timeout()))
}

pub(crate) async fn transact<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    match transaction_call(request).await {
        Ok((call, timeout)) => reply::of_result(service.call(call, timeout).await),
        Err(refused) => *refused,
    }
}

async fn transaction_call(request: Request) -> Result<(Call, Duration), Refused> {
    let (head, body) = request.into_parts();
    preconditions::refuse(&head.headers).map_err(invalid)?;
    let query = Query::parse(head.uri.query(), &["timeout_ms"]).map_err(invalid)?;
    let body = read_body(body).await?;
    let body: TransactionBody = serde_json::from_slice(&body)
        .map_err(|why| invalid(format!("the body is not a valid transaction: {why}")))?;
    let call = Call::Transact(
        Transact::new(body.into_transaction().map_err(invalid)?)
            .with_idempotency(idempotency(&head.headers)?),
    );
    Ok((call, query.timeout()))
}
