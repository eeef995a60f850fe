//! Authenticates the client of a request and authorises its calls.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use norikv_api::{BearerToken, prefix_text};
use norikv_placement::{Access, AccessMode, NarrowScope, Tenant, Token};
use norikv_protocol::{Call, Failure, KnownAccess};
use norikv_types::{ErrorKind, WallMs};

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
    /// unrestricted. It reads the clock, `now`, only for a token that expires.
    ///
    /// # Errors
    /// `unauthenticated` if the client has no access. `no_leader` if this node has not received the
    /// cluster map yet and the map could still grant access.
    pub fn identify<'a>(
        &self,
        known: &'a KnownAccess,
        now: impl FnOnce() -> WallMs,
    ) -> Result<Option<&'a Token>, Failure> {
        match known {
            KnownAccess::Unknown => Err(rules_unknown()),
            KnownAccess::Founding(access) => {
                self.token_in(access, now).map_err(|_why| rules_unknown())
            }
            KnownAccess::Map(access) => (self.token_in(access, now))
                .map_err(|error| Failure::rejected(ErrorKind::Unauthenticated, error)),
        }
    }

    fn token_in<'a>(
        &self,
        access: &'a Access,
        now: impl FnOnce() -> WallMs,
    ) -> Result<Option<&'a Token>, &'static str> {
        match (access.mode, self) {
            (AccessMode::Off, _) | (AccessMode::Optional, Self::Anybody) => Ok(None),
            (AccessMode::Required, Self::Anybody) => Err("this cluster requires a token"),
            (_, Self::Unreadable) => {
                Err("this is not a complete token, or the Authorization header lacks `Bearer`")
            }
            (_, Self::Bearer(bearer)) => {
                let token = access.token(bearer.id());
                let is_unexpired = |token: &&Token| token.expires.is_none_or(|end| now() < end);
                let token = token.filter(|token| bearer.is(token)).filter(is_unexpired);
                let reason =
                    "the cluster does not know this token; it may have expired or been revoked";
                token.map(Some).ok_or(reason)
            }
        }
    }

    /// Checks that this client may make `call`.
    ///
    /// # Errors
    /// Returns the errors of [`identify`](Self::identify), or `forbidden` with the scope or prefix that
    /// the token lacks.
    pub fn authorize(
        &self,
        known: &KnownAccess,
        call: &Call,
        now: impl FnOnce() -> WallMs,
    ) -> Result<(), Failure> {
        let Some(token) = self.identify(known, now)? else {
            return Ok(());
        };
        let (id, name, scope) = (token.id, &token.name, call.scope());
        let forbidden = |reason| Err(Failure::rejected(ErrorKind::Forbidden, reason));
        let narrow = token.narrow_scope();
        if narrow == Some(NarrowScope::Namespace) {
            return Err(only_for_namespace(token));
        }
        if narrow.is_some() && matches!(call, Call::Map | Call::Leaders) {
            return Ok(());
        }
        if token.scope < scope || narrow.is_some() {
            let own = narrow.map_or_else(|| token.scope.word(), NarrowScope::word);
            let scope = scope.word();
            return forbidden(format!(
                "the token {id} ({name}) has scope {own}, but this request needs {scope}; create \
                 one with `norikv token create NAME --scope {scope}`"
            ));
        }
        match forbidden_key(token, call) {
            Some(key) => {
                let quoted = |bytes: &[u8]| format!("{:?}", prefix_text(bytes));
                let prefixes = Vec::from_iter(token.prefixes.iter().map(|prefix| quoted(prefix)));
                let (prefixes, scope) = (prefixes.join(" or "), scope.word());
                let is_range = matches!(
                    call,
                    Call::Scan(_)
                        | Call::Watch(_)
                        | Call::Count(_)
                        | Call::DeleteRange(_)
                        | Call::Cut(_)
                ) || matches!(call, Call::SnapshotScan(read) if read.keys.is_empty());
                let asked = if is_range || key.is_empty() {
                    "so this request must stay within one such prefix".to_owned()
                } else {
                    format!("but this request accesses {}", quoted(key))
                };
                forbidden(format!(
                    "the token {id} ({name}) is limited to keys that begin with {prefixes}, \
                     {asked}; create another with `norikv token create NAME --scope {scope} \
                     --prefix PREFIX`"
                ))
            }
            None => Ok(()),
        }
    }

    /// Like [`identify`](Self::identify), but rejects the token of an invitation or a namespace.
    pub(crate) fn admit<'a>(
        &self,
        known: &'a KnownAccess,
        now: impl FnOnce() -> WallMs,
    ) -> Result<Option<&'a Token>, Failure> {
        let token = self.identify(known, now)?;
        match token.and_then(|token| Some((token, token.narrow_scope()?))) {
            Some((_, NarrowScope::Join(_))) => {
                let reason = "an invitation token allows only `norikv start --join`";
                Err(Failure::rejected(ErrorKind::Forbidden, reason))
            }
            Some((token, NarrowScope::Namespace)) => Err(only_for_namespace(token)),
            _ => Ok(token),
        }
    }

    /// The token whose id this client presents. Its secret is not checked.
    pub(crate) fn claimed<'a>(&self, known: &'a KnownAccess) -> Option<&'a Token> {
        match (self, known) {
            (Self::Bearer(bearer), KnownAccess::Founding(access) | KnownAccess::Map(access)) => {
                access.token(bearer.id())
            }
            _ => None,
        }
    }

    /// Whether this client presents a token whose id the node does not know.
    pub(crate) fn has_unknown_token(&self, known: &KnownAccess) -> bool {
        matches!(self, Self::Bearer(_)) && self.claimed(known).is_none()
    }

    /// The tenant of an authorised client. It does not depend on the access mode, so a retry is
    /// recognised while the mode changes.
    pub(crate) fn tenant(&self, known: &KnownAccess) -> Tenant {
        let token = self.claimed(known);
        token.map_or(Tenant::ANONYMOUS, |token| Tenant::named(&token.name))
    }
}

pub(crate) fn rules_unknown() -> Failure {
    let reason =
        "this node has not received the access rules yet; its /readyz shows what it is waiting for";
    Failure::rejected(ErrorKind::NoLeader, reason)
}

fn only_for_namespace(token: &Token) -> Failure {
    let Token { id, name, .. } = token;
    let message = format!("the token {id} ({name}) reaches only its namespace, through etcd's API");
    Failure::rejected(ErrorKind::Forbidden, message)
}

/// Returns a key of `call` that the token does not allow. For a scan or a watch the prefix is
/// checked, since every key that it can return begins with that prefix.
fn forbidden_key<'a>(token: &Token, call: &'a Call) -> Option<&'a [u8]> {
    let is_allowed = |key: &&[u8]| {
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

#[cfg(test)]
mod tests;
