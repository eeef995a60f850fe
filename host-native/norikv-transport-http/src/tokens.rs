//! The route that gives a backup the cluster's tokens.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Response, StatusCode};
use norikv_api::HashedTokenBody;
use norikv_frontend::{Caller, Guarded, Service};
use norikv_protocol::{Answer, Call};
use norikv_types::ErrorKind;

use crate::query::Query;
use crate::reply;

/// `GET /admin/tokens`.
pub(crate) async fn list<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    let timeout = match Query::parse(request.uri().query(), &["timeout_ms"]) {
        Ok(query) => query.timeout(),
        Err(why) => return reply::refused(ErrorKind::Invalid, why),
    };
    // The right to read the map does not extend to the hashes in it.
    match Caller::of(request.headers()).identify(&service.access(), service.cluster_time()) {
        Ok(Some(token)) if token.scope.word() != "admin" => {
            let why = "only an admin token may read the tokens; `norikv token create NAME --scope admin` makes one";
            return reply::refused(ErrorKind::Forbidden, why);
        }
        Ok(_) => {}
        Err(failure) => return reply::of_result(Err(failure)),
    }
    match service.call(Call::Map, timeout).await {
        Ok(Answer::Map(map)) => reply::json(StatusCode::OK, &HashedTokenBody::all_of(&map.access)),
        other => reply::of_result(other),
    }
}
