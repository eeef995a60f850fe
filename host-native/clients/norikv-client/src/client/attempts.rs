//! Retries a call until its deadline, as long as retrying is safe.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use norikv_api::{ErrorBody, next_step};
use norikv_types::{Applied, ErrorKind, Remedy};

use super::failures::{Failures, Reason};
use super::uploads::UPLOAD_BYTES_MIN;
use super::{Call, Client, error_body, foreign, proxy};
use crate::Error;
use crate::exchange::{Answer, Failed, Timeouts};
use crate::link::{Link, wire};
use crate::routes::{Route, Target};

/// A call that can be sent over HTTP, and possibly also on the gRPC stream of a [`Link`].
pub(crate) trait Rpc: Sync {
    /// The result of the call.
    type Output: Send;

    /// The node that should receive the call.
    fn target(&self) -> Target;

    /// Whether the call changes any state.
    fn is_write(&self) -> bool;

    /// How long a node may be silent in an attempt, if not for the configured time.
    fn attempt_timeout(&self) -> Option<Duration> {
        None
    }

    /// Whether the node may have to take a snapshot. Over slow links that takes seconds if the keys
    /// keep changing, and would take as long again at the next node.
    fn takes_snapshot(&self) -> bool {
        false
    }

    /// The size of the request's body.
    fn body_bytes(&self) -> usize {
        0
    }

    /// The HTTP request.
    fn http(&self) -> Call;

    /// Extracts the result from a successful HTTP response of `endpoint`.
    ///
    /// # Errors
    /// Returns a message that describes how the response is malformed.
    fn of_http(endpoint: &str, answer: Answer) -> Result<Self::Output, String>;

    /// Builds the request for a link's stream. Returns `None` if the call must use HTTP. The
    /// arguments determine the reported age of the idempotency key.
    fn streamed(&self, _maybe_applied: bool, _timeout: Duration) -> Option<wire::Request> {
        None
    }

    /// Extracts the result from a stream response. Returns `None` if the response does not match
    /// this kind of request.
    fn of_stream(_answer: wire::Answer) -> Option<Self::Output> {
        None
    }
}

/// The reason why an attempt failed.
enum AttemptError {
    /// The node returned an error.
    Refused(Box<ErrorBody>),
    /// No answer came.
    Failed(Failed),
    /// The response does not follow the NoriKV protocol.
    Foreign(Error),
}

impl Client {
    /// Retries the call until it succeeds, fails with a non-retryable error, or times out.
    pub(crate) async fn call<A: Rpc>(&self, rpc: &A) -> Result<A::Output, Error> {
        let config = self.config();
        self.check_endpoints()?;
        let (target, mut now) = (rpc.target(), Instant::now());
        let deadline = now + config.timeout;
        let mut backoff = config.backoff;
        let mut maybe_applied = false;
        let mut failures = Failures::default();
        let is_upload = rpc.body_bytes() >= UPLOAD_BYTES_MIN;
        let attempt_timeout = rpc.attempt_timeout().unwrap_or(config.attempt_timeout);
        let full_attempt = attempt_timeout.min(config.timeout);
        // The link that the previous attempt used. The next attempt avoids it.
        let mut previous_link: Option<Arc<Link>> = None;
        let (mut attempts, mut silences) = (0, 0);
        let mut overload_waits = 0;
        let mut retry_turn = None;
        while now < deadline {
            let remaining = deadline - now;
            // If every node seems silent, the line may be too slow for the request.
            let doublings = (silences / config.endpoints.len()).min(DOUBLINGS_MAX);
            let silence = remaining.min(attempt_timeout.saturating_mul(1 << doublings));
            // The deadline can leave the last attempt a few milliseconds.
            let is_short = remaining < full_attempt / 2;
            let mut timeouts = Timeouts {
                silence: if is_upload {
                    remaining.min(attempt_timeout.saturating_mul(1 << DOUBLINGS_MAX))
                } else {
                    silence
                },
                total: remaining,
                node_ms: node_timeout_ms(silence)
                    .filter(|_| (attempts > 0 && !is_short) || overload_waits > 0),
            };
            if rpc.takes_snapshot() {
                // A node that responds to probes may still be cut off from the others, so some time
                // is left for the next one.
                let has_others = config.endpoints.len() > 1;
                let share = if has_others {
                    remaining / 3 * 2
                } else {
                    remaining
                };
                timeouts.silence = share.max(silence);
                let node_ms = timeout_ms_within(timeouts.silence.max(full_attempt));
                timeouts.node_ms = u32::try_from(node_ms).ok();
            }
            let is_probed = is_upload || rpc.takes_snapshot();
            let (at, preferred) = self.preferred();
            let is_new = |route: &Route| {
                previous_link
                    .take()
                    .is_none_or(|link| !Arc::ptr_eq(&link, &route.link))
            };
            let route = self.route(target, now).filter(is_new);
            let endpoint = (route.as_ref()).map_or(preferred, |route| &route.link.endpoint);
            let attempt = async {
                match &route {
                    Some(route) => {
                        self.attempt_via_route(route, rpc, maybe_applied, timeouts)
                            .await
                    }
                    None => {
                        self.attempt_via_http(endpoint, rpc, maybe_applied, timeouts)
                            .await
                    }
                }
            };
            let answered = tokio::select! {
                biased;
                answered = attempt => answered,
                // Boxed, and only if it is polled, to keep small calls cheap.
                () = async { Box::pin(self.until_silent(endpoint, silence)).await }, if is_probed => {
                    Err(AttemptError::Failed(Failed::after(silence)))
                }
            };
            drop(retry_turn.take());
            let is_overloaded = matches!(&answered, Err(AttemptError::Refused(body)) if body.code == ErrorKind::Overloaded);
            match answered {
                Ok(output) => return Ok(output),
                Err(AttemptError::Foreign(error)) => return Err(error),
                Err(AttemptError::Refused(body)) => {
                    maybe_applied |= body.applied == Applied::Unknown;
                    if body.code.remedy() != Remedy::Retry
                        && body.code != ErrorKind::Unauthenticated
                    {
                        return Err(refusal(body, maybe_applied && rpc.is_write()));
                    }
                    let has_given_up =
                        timeouts.node_ms.is_some() && body.code == ErrorKind::TimedOut;
                    silences += usize::from(has_given_up);
                    failures.note(Reason::Rejected(body));
                }
                Err(AttemptError::Failed(Failed::Unfinished(progress))) if !rpc.is_write() => {
                    failures.note(Reason::TooSlow(format!("{endpoint}: {progress}")));
                }
                Err(AttemptError::Failed(failed)) => {
                    maybe_applied |= rpc.is_write() && !matches!(failed, Failed::NotSent(_));
                    silences += usize::from(now.elapsed() >= silence);
                    let cause = format!("{endpoint}: {}", failed.into_cause());
                    let is_cut_short = is_short && Instant::now() >= deadline;
                    failures.note(if is_cut_short {
                        Reason::CutShort(cause)
                    } else {
                        Reason::NoResponse(cause)
                    });
                }
            }
            if failures.is_token_rejected(config.endpoints.len()) {
                break;
            }
            if endpoint == preferred {
                self.inner.preferred.store(at + 1, Ordering::Relaxed);
            }
            attempts += 1;
            previous_link = route.map(|route| route.link);
            if is_overloaded {
                retry_turn =
                    Box::pin(self.inner.overload_retries.wait(overload_waits, deadline)).await;
                overload_waits += 1;
            } else if attempts >= config.endpoints.len() {
                // The first attempts, one per endpoint, have no delay.
                tokio::time::sleep(backoff.min(remaining)).await;
                backoff = (backoff * 2).min(config.backoff_max);
            }
            now = Instant::now();
        }
        Err(self.error_of(failures, maybe_applied && rpc.is_write()))
    }

    /// The error of a call that has given up.
    pub(super) fn error_of(&self, failures: Failures, maybe_applied: bool) -> Error {
        match failures.into_reason() {
            Some(Reason::Rejected(body)) => refusal(body, maybe_applied),
            Some(Reason::NoResponse(cause) | Reason::CutShort(cause)) => {
                self.timeout_error(maybe_applied, cause)
            }
            Some(Reason::TooSlow(last)) => Error::TooSlow {
                seconds: self.config().timeout.as_secs(),
                last,
            },
            None => self.timeout_error(maybe_applied, "the timeout is zero".to_owned()),
        }
    }

    /// Makes one attempt at the node of `route`, on the link's stream if possible.
    async fn attempt_via_route<A: Rpc>(
        &self,
        route: &Route,
        rpc: &A,
        maybe_applied: bool,
        timeouts: Timeouts,
    ) -> Result<A::Output, AttemptError> {
        let (link, endpoint) = (&route.link, &route.link.endpoint);
        let streamed = rpc.streamed(maybe_applied, timeouts.silence);
        // An HTTP request times the silence itself.
        let timeout = (streamed.as_ref()).map_or(Duration::MAX, |_| timeouts.silence);
        let answered = async {
            let Some(request) = streamed else {
                return self
                    .attempt_via_http(endpoint, rpc, maybe_applied, timeouts)
                    .await;
            };
            let malformed = |what: String| AttemptError::Foreign(foreign(endpoint, what));
            match link
                .rpc(Some(request), timeouts.node_ms)
                .await
                .map_err(AttemptError::Failed)?
            {
                wire::Answer::Error(error) => {
                    let body = wire::error_body(error).map_err(|why| malformed(why.to_string()))?;
                    Err(AttemptError::Refused(Box::new(body)))
                }
                answer => A::of_stream(answer)
                    .ok_or_else(|| malformed("the response belongs to another request".to_owned())),
            }
        };
        let failed = tokio::select! {
            biased;
            answered = answered => return answered,
            rerouted = tokio::time::timeout(timeout, self.rerouted(rpc.target(), route)) => {
                match rerouted {
                    Ok(()) => Failed::Lost("no response before another node became leader".to_owned()),
                    Err(_elapsed) => Failed::after(timeout),
                }
            }
        };
        Err(AttemptError::Failed(failed))
    }

    /// Makes one attempt as a separate HTTP request.
    async fn attempt_via_http<A: Rpc>(
        &self,
        endpoint: &str,
        rpc: &A,
        maybe_applied: bool,
        timeouts: Timeouts,
    ) -> Result<A::Output, AttemptError> {
        // Boxed to keep the future small for calls that use a stream instead.
        let mut call = Box::new(rpc.http());
        if let Some(timeout_ms) = timeouts.node_ms {
            add_timeout(&mut call.path_and_query, timeout_ms);
        }
        let answer = Box::pin(self.attempt(endpoint, &call, maybe_applied, timeouts)).await;
        let answer = answer.map_err(AttemptError::Failed)?;
        if answer.status.is_success() {
            let checked = proxy::check_encoding(&answer.headers).map_err(str::to_owned);
            let output = checked.and_then(|()| A::of_http(endpoint, answer));
            return output.map_err(|why| AttemptError::Foreign(foreign(endpoint, why)));
        }
        let mut body = error_body(endpoint, &answer).map_err(AttemptError::Foreign)?;
        if rpc.is_write() && proxy::may_have_resent(answer.status, &answer.headers) {
            mark_uncertain(&mut body);
        }
        Err(AttemptError::Refused(Box::new(body)))
    }
}

impl Rpc for Call {
    /// The endpoint that has answered, and its answer.
    type Output = (String, Answer);

    fn target(&self) -> Target {
        self.target
    }

    fn is_write(&self) -> bool {
        self.method != hyper::Method::GET
    }

    fn body_bytes(&self) -> usize {
        self.body.len()
    }

    fn http(&self) -> Call {
        self.clone()
    }

    fn of_http(endpoint: &str, answer: Answer) -> Result<Self::Output, String> {
        Ok((endpoint.to_owned(), answer))
    }
}

/// The timeout with which a node answers, and says why it failed, before the client ends an attempt
/// after `silence`.
pub(crate) fn timeout_ms_within(silence: Duration) -> u128 {
    (silence.as_millis() * 9 / 10).clamp(1, TIMEOUT_MS_MAX)
}

/// [`timeout_ms_within`], unless the node's default is short enough.
fn node_timeout_ms(silence: Duration) -> Option<u32> {
    let timeout_ms = u32::try_from(timeout_ms_within(silence)).ok()?;
    (timeout_ms < NODE_TIMEOUT_MS).then_some(timeout_ms)
}

/// Only requests for keys get it, since they can wait for a lock.
fn add_timeout(path: &mut String, timeout_ms: u32) {
    let routes = ["/kv", "/incr/", "/ttl/", "/txn", "/get", "/turn/", "/count"];
    if routes.iter().any(|route| path.starts_with(route)) && !path.contains("&timeout_ms=") {
        let separator = if path.contains('?') { '&' } else { '?' };
        *path = format!("{path}{separator}timeout_ms={timeout_ms}");
    }
}

/// The error for a refused attempt. That attempt had no effect, but another, unanswered attempt of
/// the same write may still be applied.
fn refusal(mut body: Box<ErrorBody>, write_may_apply: bool) -> Error {
    if write_may_apply {
        mark_uncertain(&mut body);
    }
    Error::Refused(body)
}

fn mark_uncertain(body: &mut ErrorBody) {
    if !is_final(body.code) && body.applied == Applied::No {
        body.applied = Applied::Unknown;
        body.next = next_step(body.code, body.applied).to_owned();
    }
}

/// Whether the error is the group's final result for a write with an idempotency key. Every retry
/// of that write gets the same error.
const fn is_final(code: ErrorKind) -> bool {
    matches!(
        code,
        ErrorKind::PreconditionFailed
            | ErrorKind::IdempotencyMismatch
            | ErrorKind::NotANumber
            | ErrorKind::Overflow
    )
}

/// How often the timeout of an attempt doubles within one call. It counts towards the age of a
/// write's idempotency key.
const DOUBLINGS_MAX: usize = 4;
/// A node ends a request after this time, unless the request says otherwise.
const NODE_TIMEOUT_MS: u32 = 5_000;
/// The longest timeout that a node accepts.
const TIMEOUT_MS_MAX: u128 = 60_000;
