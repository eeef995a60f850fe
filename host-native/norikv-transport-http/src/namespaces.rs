//! The routes that list, create and drop namespaces. Their keys are reachable only through etcd's API.

use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Response, StatusCode};
use futures::{StreamExt, stream};
use norikv_api::namespaces::{NamespaceBody, NamespaceChangeBody, NamespacesBody};
use norikv_frontend::{Guarded, Service};
use norikv_placement::MapChange;
use norikv_protocol::namespace::{self, Action, Name, Read, Rejection, Reply, Settings, Write};
use norikv_protocol::{Answer, Call, Failure};
use norikv_types::{ErrorKind, GroupId, LogIndex};
use tokio::time::Instant;

use crate::query::Query;
use crate::{admin, reply};

/// `GET /admin/namespaces`.
pub(crate) async fn list<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    let timeout = match Query::parse(request.uri().query(), &["timeout_ms"]) {
        Ok(query) => query.timeout(),
        Err(message) => return reply::refused(ErrorKind::Invalid, message),
    };
    match list_all(&service, timeout).await {
        Ok(body) => reply::json(StatusCode::OK, &body),
        Err(failure) => reply::of_result(Err(failure)),
    }
}

/// `POST /admin/namespaces`.
pub(crate) async fn change<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    let result = match admin::body(request).await {
        Ok((NamespaceChangeBody::Create { name, settings }, timeout)) => {
            let create = Write::Create {
                settings: settings.over(Settings::default()),
                is_loading: false,
            };
            write(&service, &name, create, timeout).await
        }
        Ok((NamespaceChangeBody::Drop { name, id }, timeout)) => {
            drop_with_tokens(&service, &name, LogIndex(id), timeout).await
        }
        Ok(_) => Err(Failure::refused(ErrorKind::Invalid, "unknown change")),
        Err(message) => Err(Failure::refused(ErrorKind::Invalid, message)),
    };
    match result {
        Ok(()) => reply::json(StatusCode::OK, &serde_json::Map::new()),
        Err(failure) => reply::of_result(Err(failure)),
    }
}

/// A group that is down does not hide the namespaces of the others.
async fn list_all<S: Service>(
    service: &Guarded<S>,
    timeout: Duration,
) -> Result<NamespacesBody, Failure> {
    service.authorize(&Call::ListNamespaces(GroupId(0)))?;
    let stopped = || Failure::refused(ErrorKind::NoLeader, "the node has stopped");
    let status = service.status().await.ok_or_else(stopped)?;
    let groups = Vec::from_iter(status.groups.iter().map(|status| status.group));
    // Leaves time to respond with what the other groups have returned.
    let deadline = Instant::now() + timeout * 3 / 4;
    let calls = stream::iter(groups).map(|group| async move {
        let call = service.call(Call::ListNamespaces(group), deadline - Instant::now());
        (group, call.await.and_then(response_in))
    });
    let mut results = calls.buffer_unordered(CONCURRENT_GROUPS);
    let mut body = NamespacesBody::default();
    while let Some((group, result)) = results.next().await {
        match result.map(|response| response.result) {
            Ok(Ok(Reply::Namespaces(listed))) => {
                let describe =
                    |(name, revision, status)| NamespaceBody::new(name, group, revision, &status);
                body.namespaces.extend(listed.into_iter().map(describe));
            }
            Err(failure) if failure.needs_upgrade => return Err(failure),
            _ => body.unavailable_groups.push(group.0),
        }
    }
    body.namespaces
        .sort_by(|left, right| left.name.cmp(&right.name));
    body.unavailable_groups.sort_unstable();
    Ok(body)
}

/// Revokes the tokens first. If the request is interrupted, none is left to reach a successor.
async fn drop_with_tokens<S: Service>(
    service: &Guarded<S>,
    name: &Name,
    id: LogIndex,
    timeout: Duration,
) -> Result<(), Failure> {
    match call(service, name, Action::Read(Read::Status), timeout).await? {
        Ok(Reply::Status(status)) if status.id == id => {}
        // A retry: the response to the first attempt was lost.
        Err(Rejection::NotFound) => return Ok(()),
        _ => return Err(failure_of(name, Rejection::Outdated)),
    }
    if service.is_map_stale() {
        let message = "this node's list of tokens may be stale; try another node";
        return Err(Failure::refused(ErrorKind::NoLeader, message));
    }
    // Each change returns the current map, which may have a newer token than this node's copy.
    let mut next = Call::Map;
    while let Answer::Map(map) = service.call(next, timeout).await? {
        let mut tokens = map.access.tokens.iter();
        match tokens.find(|token| token.namespace() == Some(name.as_str())) {
            Some(token) => next = Call::ChangeMap(MapChange::RevokeToken(token.id)),
            None => return write(service, name, Write::Drop { id }, timeout).await,
        }
    }
    Err(unexpected_answer())
}

async fn write<S: Service>(
    service: &Guarded<S>,
    name: &Name,
    write: Write,
    timeout: Duration,
) -> Result<(), Failure> {
    let result = call(service, name, Action::Write(write), timeout).await?;
    result
        .map(drop)
        .map_err(|rejection| failure_of(name, rejection))
}

async fn call<S: Service>(
    service: &Guarded<S>,
    name: &Name,
    action: Action,
    timeout: Duration,
) -> Result<Result<Reply, Rejection>, Failure> {
    let call = Call::Namespace(Box::new(namespace::Request::new(name.clone(), action)));
    Ok(response_in(service.call(call, timeout).await?)?.result)
}

fn response_in(answer: Answer) -> Result<namespace::Response, Failure> {
    match answer {
        Answer::Namespace(response) => Ok(*response),
        _ => Err(unexpected_answer()),
    }
}

fn unexpected_answer() -> Failure {
    Failure::refused(ErrorKind::Internal, "unexpected response type")
}

fn failure_of(name: &Name, rejection: Rejection) -> Failure {
    let kind = match rejection {
        Rejection::NotFound => ErrorKind::NotFound,
        Rejection::AlreadyExists | Rejection::Outdated => ErrorKind::PreconditionFailed,
        _ => ErrorKind::Invalid,
    };
    match rejection {
        Rejection::Invalid => Failure::refused(kind, "the quota and the retention must be above 0"),
        _ => Failure::refused(kind, format!("{name}: {rejection}")),
    }
}

const CONCURRENT_GROUPS: usize = 256;
