//! Authenticates the client of a request and authorises its calls.
//!
//! **Invariant: only authorised calls reach the node.** Handlers reach the node only through
//! [`Guarded`], which checks each call against the node's latest cluster map. A watch consists of
//! many calls, so it ends soon after its token is revoked.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::FromRequestParts;
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use axum::http::{Extensions, HeaderMap};
use bytes::Bytes;
use norikv_api::{BearerToken, HealthBody, prefix_text};
use norikv_placement::{Access, AccessMode, Token};
use norikv_protocol::{Answer, Call, Failure, KnownAccess, NodeStatus};
use norikv_types::{ErrorKind, NodeId, WallMs};

use crate::connections::{Account, Plaintext};
use crate::{Budget, RateLimit, Service, Visitor};

/// The client that sent a request, as identified by the request headers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Caller {
    /// The request has no token.
    #[default]
    Anybody,
    /// The request has this token. It may be unknown to the cluster.
    Bearer(BearerToken),
    /// The `Authorization` header holds no valid token.
    Unreadable,
}

impl Caller {
    /// Reads the token from the header `Authorization: Bearer TOKEN` (RFC 6750 §2.1).
    #[must_use]
    pub fn of(headers: &HeaderMap) -> Self {
        let mut values = headers.get_all(AUTHORIZATION).iter();
        let text = match (values.next(), values.next()) {
            (None, _) => return Self::Anybody,
            (Some(only), None) => only.to_str().ok(),
            (Some(_), Some(_)) => None,
        };
        let token = text
            .and_then(|text| text.split_once(' '))
            .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
            .and_then(|(_, token)| BearerToken::parse(token).ok());
        token.map_or(Self::Unreadable, Self::Bearer)
    }

    /// Returns the token whose limits apply to this client, or `None` if the client is
    /// unrestricted.
    ///
    /// # Errors
    /// `unauthenticated` if the client has no access. `no_leader` if this node has not received the
    /// cluster map yet and the map could still grant access.
    pub fn identify<'a>(
        &self,
        known: &'a KnownAccess,
        now: WallMs,
    ) -> Result<Option<&'a Token>, Failure> {
        let early = || {
            let why = "this node has not received the access rules yet; its /readyz says what it waits for";
            Failure::refused(ErrorKind::NoLeader, why)
        };
        match known {
            KnownAccess::Unknown => Err(early()),
            KnownAccess::Founding(access) => self.token_in(access, now).map_err(|_why| early()),
            KnownAccess::Map(access) => (self.token_in(access, now))
                .map_err(|why| Failure::refused(ErrorKind::Unauthenticated, why)),
        }
    }

    fn token_in<'a>(
        &self,
        access: &'a Access,
        now: WallMs,
    ) -> Result<Option<&'a Token>, &'static str> {
        match (access.mode, self) {
            (AccessMode::Off, _) | (AccessMode::Optional, Self::Anybody) => Ok(None),
            (AccessMode::Required, Self::Anybody) => Err("this cluster requires a token"),
            (_, Self::Unreadable) => {
                Err("the Authorization header is not `Bearer` followed by a complete token")
            }
            (_, Self::Bearer(bearer)) => {
                let token = access.token(bearer.id());
                let is_unexpired = |token: &&Token| token.expires.is_none_or(|end| now < end);
                let token = token.filter(|token| bearer.is(token)).filter(is_unexpired);
                let why =
                    "the cluster does not know this token; it may have expired or been revoked";
                token.map(Some).ok_or(why)
            }
        }
    }

    /// Checks that this client may make `call`.
    ///
    /// # Errors
    /// Returns the errors of [`identify`](Self::identify), or `forbidden` with the scope or prefix that
    /// the token lacks.
    pub fn authorize(&self, known: &KnownAccess, call: &Call, now: WallMs) -> Result<(), Failure> {
        let Some(token) = self.identify(known, now)? else {
            return Ok(());
        };
        let (id, name, scope) = (token.id, &token.name, call.scope());
        let forbidden = |why| Err(Failure::refused(ErrorKind::Forbidden, why));
        if token.scope < scope {
            let (own, scope) = (token.scope.word(), scope.word());
            return forbidden(format!(
                "the token {id} ({name}) has scope {own}, but this request needs {scope}; \
                 `norikv token create NAME --scope {scope}` makes one that has it"
            ));
        }
        match forbidden_key(token, call) {
            Some(key) => {
                let (key, scope) = (prefix_text(key), scope.word());
                forbidden(format!(
                    "the token {id} ({name}) is limited to other prefixes than {key:?}; \
                     `norikv token create NAME --scope {scope} --prefix PREFIX` makes one for it"
                ))
            }
            None => Ok(()),
        }
    }
}

/// Returns a key of `call` that the token does not allow. For a scan or a watch the prefix is
/// checked, since every key that it can return begins with that prefix.
fn forbidden_key<'a>(token: &Token, call: &'a Call) -> Option<&'a Bytes> {
    let is_allowed = |key: &&Bytes| {
        let mut prefixes = token.prefixes.iter();
        token.prefixes.is_empty() || prefixes.any(|prefix| key.starts_with(prefix))
    };
    call.keys().find(|key| !is_allowed(key))
}

/// Whether the cluster accepts requests without TLS. A cluster that requires tokens also requires
/// TLS, because an eavesdropper could otherwise read the tokens.
#[must_use]
pub fn accepts_plaintext(known: &KnownAccess) -> bool {
    match known {
        KnownAccess::Founding(access) | KnownAccess::Map(access) => {
            access.mode != AccessMode::Required
        }
        KnownAccess::Unknown => true,
    }
}

/// Refuses a request without TLS if the cluster requires TLS.
pub(crate) fn check_tls(known: &KnownAccess, plaintext: Option<&Plaintext>) -> Result<(), Failure> {
    if plaintext.is_none() || accepts_plaintext(known) {
        return Ok(());
    }
    let why = "this cluster accepts requests only over TLS; use https://, and trust the cluster's authority \
               (`norikv --ca FILE`)";
    Err(Failure::refused(ErrorKind::Forbidden, why))
}

/// The node's service, limited to what one client may do.
#[derive(Debug)]
pub struct Guarded<S> {
    pub(crate) service: Arc<S>,
    pub(crate) caller: Caller,
    /// The client's connection, for the rate limit and the memory budget.
    visitor: Option<Arc<Visitor>>,
}

impl<S: Service> Guarded<S> {
    /// Wraps `service` so that it accepts only the calls that `caller` may make.
    #[must_use]
    pub const fn new(service: Arc<S>, caller: Caller) -> Self {
        Self {
            service,
            caller,
            visitor: None,
        }
    }

    /// Counts the calls against the rate limit and the memory budget of `visitor`'s connection.
    #[must_use]
    pub fn visited_by(self, visitor: Option<&Arc<Visitor>>) -> Self {
        let visitor = visitor.cloned();
        Self { visitor, ..self }
    }

    /// The memory budget of the client's connection, if it came through one.
    #[must_use]
    pub fn budget(&self) -> Option<&Budget> {
        self.visitor.as_deref().map(Visitor::budget)
    }

    /// Wraps `service` for the client whose request has these `extensions`.
    #[must_use]
    pub fn for_request(service: Arc<S>, extensions: &Extensions) -> Self {
        let caller = extensions.get::<Caller>().cloned();
        Self::new(service, caller.unwrap_or_default()).visited_by(extensions.get())
    }

    /// Counts one request against the node's rate limit, if it has one. A request may make several
    /// calls.
    ///
    /// # Errors
    /// Returns `overloaded` if the client is over the limit, or an error of [`Caller::identify`].
    pub fn count_request(&self) -> Result<(), Failure> {
        let Some(limit) = self.service.rate_limit() else {
            return Ok(());
        };
        // Account by token only after verifying it. Otherwise a client could evade the limit by
        // inventing a new token for each request.
        let access = self.service.access();
        let address = self.visitor.as_deref().map(Visitor::address);
        let account = match self.caller.identify(&access, self.cluster_time())? {
            Some(token) => Account::Token(token.id),
            None => address.map_or(Account::Others, Account::Address),
        };
        limit.count(account, Instant::now())
    }

    /// The cluster's health, for a client that may read the map.
    ///
    /// # Errors
    /// As [`Caller::authorize`] and [`Service::gather_health`].
    pub async fn health(&self, timeout: Duration) -> Result<HealthBody, Failure> {
        let access = self.service.access();
        self.caller
            .authorize(&access, &Call::Map, self.cluster_time())?;
        self.service.gather_health(&self.caller, timeout).await
    }

    /// [`HealthBody::groups`] and the number of missing members, for a client that may read metrics.
    ///
    /// # Errors
    /// As [`Caller::identify`] and [`Service::gather_health`].
    pub async fn health_counts(
        &self,
        timeout: Duration,
    ) -> Result<(BTreeMap<String, u64>, usize), Failure> {
        self.check()?;
        let health = self.service.gather_health(&self.caller, timeout).await?;
        Ok((health.groups, health.missing.len()))
    }

    /// Checks that the client is still authenticated. Reading the node's status is not a [`Call`],
    /// so it needs this separate check.
    ///
    /// # Errors
    /// As [`Caller::identify`].
    pub fn check(&self) -> Result<(), Failure> {
        let access = self.service.access();
        self.caller
            .identify(&access, self.cluster_time())
            .map(|_limit| ())
    }
}

impl<S: Service> Service for Guarded<S> {
    async fn call(&self, call: Call, timeout: Duration) -> Result<Answer, Failure> {
        let access = self.service.access();
        self.caller.authorize(&access, &call, self.cluster_time())?;
        match self.budget() {
            Some(budget) => budget.call(&*self.service, call, timeout).await,
            None => self.service.call(call, timeout).await,
        }
    }

    async fn status(&self) -> Option<NodeStatus> {
        self.service.status().await
    }

    fn access(&self) -> Arc<KnownAccess> {
        self.service.access()
    }

    async fn disk(&self) -> Option<norikv_api::DiskBody> {
        self.service.disk().await
    }

    fn cluster_time(&self) -> WallMs {
        self.service.cluster_time()
    }

    fn rate_limit(&self) -> Option<&RateLimit> {
        self.service.rate_limit()
    }

    fn founders(&self) -> &[NodeId] {
        self.service.founders()
    }

    fn names(&self) -> &[String] {
        self.service.names()
    }

    fn metrics(&self) -> String {
        self.service.metrics()
    }
}

impl<S: Service> FromRequestParts<Arc<S>> for Guarded<S> {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, service: &Arc<S>) -> Result<Self, Infallible> {
        Ok(Self::for_request(Arc::clone(service), &parts.extensions))
    }
}

#[cfg(test)]
mod tests;
