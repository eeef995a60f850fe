//! Which requests need a token, route by route.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode};
use norikv_api::BearerToken;
use norikv_frontend::fake::FakeNode;
use norikv_placement::{Access, AccessMode, Scope, Token, TokenId};
use norikv_protocol::{Call, Failure, KnownAccess, NodeStatus, Response};
use norikv_types::{ErrorKind, WallMs};
use tower::ServiceExt;

use crate::{Recorder, accepting, error_of, router};

/// A node of a cluster that requires tokens.
pub(crate) struct TokenRequired(Arc<Recorder>, Arc<KnownAccess>);

impl FakeNode for TokenRequired {
    async fn call(&self, call: Call, timeout: Duration) -> Result<Response, Failure> {
        self.0.call(call, timeout).await
    }

    async fn status(&self) -> Option<NodeStatus> {
        self.0.status().await
    }

    fn access(&self) -> Arc<KnownAccess> {
        Arc::clone(&self.1)
    }
}

/// A closed cluster with one token per scope. The ids count from 0 in the order of the scopes.
pub(crate) fn closed() -> Arc<TokenRequired> {
    closed_with_names(["ci"; 3])
}

pub(crate) fn closed_with_names(names: [&str; 3]) -> Arc<TokenRequired> {
    let token = |(id, scope)| Token {
        id: TokenId(id),
        name: names[id as usize].to_owned(),
        scope,
        prefixes: Vec::new(),
        hash: bearer(id).hash(),
        created: WallMs(0),
        expires: None,
    };
    let scopes = [Scope::Read, Scope::Write, Scope::Admin];
    let access = Access {
        mode: AccessMode::Required,
        tokens: (0..).zip(scopes).map(token).collect(),
        ..Access::default()
    };
    let access = Arc::new(KnownAccess::Map(access));
    Arc::new(TokenRequired(accepting(), access))
}

pub(crate) fn bearer(id: u32) -> BearerToken {
    BearerToken::new(TokenId(id), [7; 32])
}

#[tokio::test]
async fn every_route_requires_its_scope() {
    let change = r#"{"pause":true}"#;
    let leader = r#"{"node":1}"#;
    let transaction = r#"{"then":[{"op":"delete","key":"k"}]}"#;
    let batch = r#"{"writes":[{"op":"delete","key":"k"},{"op":"delete","key":"l"}]}"#;
    // The lowest scope that is allowed; `None`: no token is needed.
    for (method, uri, body, least) in [
        ("GET", "/livez", "", None),
        ("GET", "/readyz", "", None),
        ("GET", "/metrics", "", Some(0)),
        ("GET", "/meta/cluster", "", Some(0)),
        ("GET", "/meta/token", "", Some(0)),
        ("GET", "/openapi.json", "", Some(0)),
        ("GET", "/nothing", "", Some(0)),
        ("GET", "/kv/k", "", Some(0)),
        ("GET", "/kv", "", Some(0)),
        ("GET", "/watch", "", Some(0)),
        ("GET", "/count", "", Some(0)),
        ("PUT", "/snapshot?cursor=k", "", Some(0)),
        ("DELETE", "/snapshot?cursor=k", "", Some(0)),
        ("GET", "/cut?kind=moment", "", Some(0)),
        ("GET", "/branches", "", Some(0)),
        ("POST", "/get", r#"{"keys":["k"]}"#, Some(0)),
        ("POST", "/get?atomic=true", r#"{"keys":["k"]}"#, Some(0)),
        ("DELETE", "/kv?prefix=k", "", Some(1)),
        ("DELETE", "/kv?prefix=k&dry_run=true", "", Some(1)),
        ("DELETE", "/kv/k?existed=true", "", Some(1)),
        ("PUT", "/ttl/k?ttl=1", "", Some(1)),
        ("DELETE", "/ttl/k", "", Some(1)),
        ("PUT", "/kv/k", "v", Some(1)),
        ("DELETE", "/kv/k", "", Some(1)),
        ("POST", "/incr/k", "", Some(1)),
        ("POST", "/turn/k?waiter=1", "", Some(1)),
        ("DELETE", "/turn/k?waiter=1", "", Some(1)),
        ("POST", "/txn", transaction, Some(1)),
        ("POST", "/batch", batch, Some(1)),
        ("GET", "/admin/map", "", Some(2)),
        ("POST", "/admin/map", change, Some(2)),
        ("GET", "/admin/leaders", "", Some(2)),
        ("POST", "/admin/leaders", leader, Some(2)),
        ("POST", "/admin/groups/1/leader", leader, Some(2)),
    ] {
        for shown in [None, Some(0), Some(1), Some(2)] {
            let service = closed();
            let mut request = Request::builder().method(method).uri(uri);
            if let Some(id) = shown {
                request =
                    request.header("Authorization", format!("Bearer {}", bearer(id).reveal()));
            }
            let request = request.body(Body::from(body)).unwrap();
            let response = router(Arc::clone(&service)).oneshot(request).await.unwrap();
            let status = response.status();
            let case = format!("{method} {uri} with {shown:?}: {status}");
            let rejected = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&status);
            assert_eq!(rejected, shown < least, "{case}");
            if !rejected {
                continue;
            }
            assert!(service.0.asked.lock().unwrap().is_empty(), "{case}");
            let challenge = response.headers().get("www-authenticate").cloned();
            let expected = shown.map_or(ErrorKind::Unauthenticated, |_| ErrorKind::Forbidden);
            assert_eq!(
                challenge.is_some_and(|it| it == "Bearer"),
                shown.is_none(),
                "{case}"
            );
            assert_eq!(error_of(response).await.code, expected, "{case}");
        }
    }
}
