//! The endpoints and timeouts of a client.

use std::fmt;
use std::time::Duration;

use hyper::http::uri::Authority;

use crate::Error;

/// The configuration of a [`Client`](crate::Client).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// The HTTP addresses of the nodes. At least one is required. Each has the form `host:port`,
    /// `http://host:port` or `https://host:port`. The host is a name, an IPv4 address or an IPv6
    /// address in brackets. [`check`](Self::check) validates the addresses.
    pub endpoints: Vec<String>,
    /// The total time limit of a call, including retries.
    pub timeout: Duration,
    /// How long one node may be silent before the next one is asked. An HTTP response that keeps
    /// arriving may take longer. Once every endpoint has exceeded this time, a call doubles it, at
    /// most four times. A linearizable read of many keys may have to wait for a snapshot, so its node
    /// gets two thirds of the remaining time while it responds to probes.
    pub attempt_timeout: Duration,
    /// The delay before a retry. It doubles up to `backoff_max`.
    pub backoff: Duration,
    /// The maximum delay before a retry.
    pub backoff_max: Duration,
}

impl Config {
    /// Creates a configuration with the defaults: 10 s per call, 3 s per attempt, and a retry delay
    /// that grows from 10 ms to 160 ms.
    #[must_use]
    pub fn new<E: Into<String>>(endpoints: impl IntoIterator<Item = E>) -> Self {
        Self {
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            timeout: Duration::from_secs(10),
            attempt_timeout: Duration::from_secs(3),
            backoff: Duration::from_millis(10),
            backoff_max: Duration::from_millis(160),
        }
    }

    /// Checks that every endpoint is a valid address. Without this check, a client skips an invalid
    /// endpoint as if its node were unreachable.
    ///
    /// # Errors
    /// [`Error::Endpoint`] names the first invalid one and the reason.
    pub fn check(&self) -> Result<(), Error> {
        self.endpoints
            .iter()
            .try_for_each(|endpoint| split(endpoint).map(|_usable| ()))
    }
}

/// The scheme of an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scheme {
    Http,
    Https,
}

impl fmt::Display for Scheme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Http => "http",
            Self::Https => "https",
        })
    }
}

/// Splits an endpoint into its optional scheme and its `host:port`.
///
/// # Errors
/// Returns [`Error::Endpoint`], which explains how to correct the endpoint.
pub(crate) fn split(endpoint: &str) -> Result<(Option<Scheme>, &str), Error> {
    let refused = |why: &'static str| Error::Endpoint {
        endpoint: endpoint.to_owned(),
        why,
    };
    let (scheme, rest) = match endpoint.trim().split_once("://") {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (Some(Scheme::Http), rest),
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => (Some(Scheme::Https), rest),
        Some(_) => return Err(refused("the scheme is not supported; use http://HOST:PORT")),
        None => (None, endpoint.trim()),
    };
    let rest = rest.strip_suffix('/').unwrap_or(rest);
    if rest.contains(['/', '?', '#']) {
        return Err(refused(
            "a node address must not have a path; use HOST:PORT",
        ));
    }
    if rest.contains('@') {
        return Err(refused(
            "a node address must not have a user name; use HOST:PORT",
        ));
    }
    if !rest.starts_with('[') && rest.matches(':').count() > 1 {
        return Err(refused(
            "an IPv6 address must be in brackets; use [ADDRESS]:PORT",
        ));
    }
    let (host, port) = match rest.rsplit_once(':').filter(|_| !rest.ends_with(']')) {
        Some((host, port)) => (host, Some(port)),
        None => (rest, None),
    };
    if host.is_empty() {
        return Err(refused("the host is missing; use HOST:PORT"));
    }
    // As in any URL, a scheme implies its default port.
    if port.map_or_else(|| scheme.is_none(), str::is_empty) {
        return Err(refused("the port is missing; use HOST:PORT"));
    }
    if port.is_some_and(|port| !port.parse::<u16>().is_ok_and(|port| port > 0)) {
        return Err(refused("the port must be a number from 1 to 65535"));
    }
    match rest.parse::<Authority>() {
        Ok(_) => Ok((scheme, rest)),
        Err(_bad) => Err(refused(
            "the host is neither a name nor an address; use HOST:PORT",
        )),
    }
}

#[cfg(test)]
mod tests;
