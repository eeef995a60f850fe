//! The origins to which an application may send requests.

use std::fmt;
use std::str::FromStr;

use axum::http::Uri;
use axum::http::uri::{Authority, Scheme};

/// A scheme, a host and a port. In an allow-list, the host may begin with `*.`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Origin {
    scheme: Scheme,
    host: String,
    port: u16,
}

impl Origin {
    pub(crate) fn of(uri: &Uri) -> Option<Self> {
        let authority = uri.authority().filter(|it| is_host_and_port(it))?;
        let usual_port = match uri.scheme_str()? {
            "http" => 80,
            "https" => 443,
            _ => return None,
        };
        Some(Self {
            scheme: uri.scheme()?.clone(),
            host: authority.host().to_ascii_lowercase(),
            port: authority.port_u16().unwrap_or(usual_port),
        })
    }

    pub(crate) fn allows(&self, uri: &Uri) -> bool {
        Self::of(uri).is_some_and(|target| {
            let is_host = match self.host.strip_prefix('*') {
                Some(domain) => target.host.ends_with(domain),
                None => target.host == self.host,
            };
            is_host && (&target.scheme, target.port) == (&self.scheme, self.port)
        })
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}:{}", self.scheme, self.host, self.port)
    }
}

impl FromStr for Origin {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let uri = text.parse::<Uri>().ok();
        let uri = uri.filter(|uri| uri.path() == "/" && uri.query().is_none());
        let is_valid = |it: &Self| !it.host.strip_prefix("*.").unwrap_or(&it.host).contains('*');
        (uri.as_ref().and_then(Self::of).filter(is_valid)).ok_or(
            "write a scheme, a host and an optional port, such as https://api.example.com or https://*.example.com:8443",
        )
    }
}

/// Whether `authority` is a host with an optional port. The parser also takes a user, an empty host,
/// and any text for the port.
pub(crate) fn is_host_and_port(authority: &Authority) -> bool {
    let host = authority.host();
    let is_port =
        |port: &str| port.bytes().all(|it| it.is_ascii_digit()) && port.parse::<u16>().is_ok();
    let rest = authority.as_str().strip_prefix(host);
    !host.is_empty()
        && rest.is_some_and(|it| it.is_empty() || it.strip_prefix(':').is_some_and(is_port))
}

#[cfg(test)]
mod tests;
