//! Reads telemetry and pushes it periodically.

use std::future::Future;
use std::pin::pin;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use nori_observe::Sample;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue, any_value};
use opentelemetry_proto::tonic::resource::v1::Resource;
use tokio::time::MissedTickBehavior;

use crate::collector::Collector;
use crate::metrics::Period;
use crate::outage::{Outage, Transition};
use crate::{Span, metrics, spans};

/// The configuration of an exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// A collector's `http://HOST:PORT`. `/v1/metrics` and `/v1/traces` are appended to it.
    pub endpoint: String,
    /// How often telemetry is pushed.
    pub interval: Duration,
    /// Attributes of the sender, such as `service.name`.
    pub resource: Vec<(String, String)>,
}

/// Why an exporter could not be created.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The endpoint does not have the form `http://HOST:PORT`.
    #[error(
        "{0:?} is not http://HOST:PORT; to reach a collector behind TLS, run a local one that forwards to it"
    )]
    Endpoint(String),
    /// The interval is 0.
    #[error("the interval is 0")]
    Interval,
}

/// The telemetry of one push.
#[derive(Debug, Clone, Default)]
pub struct Reading {
    /// A meter's snapshot.
    pub samples: Vec<Sample>,
    /// Spans that ended since the previous reading.
    pub spans: Vec<Span>,
}

/// Pushes telemetry to one collector.
#[derive(Debug)]
pub struct Exporter {
    collector: Collector,
    interval: Duration,
    resource: Resource,
    /// Start time of the meter's counters, in nanoseconds since 1970.
    start: u64,
    outage: Outage,
}

impl Exporter {
    /// Creates an exporter. The meter's counters are reported as starting now.
    ///
    /// # Errors
    /// See [`Error`].
    pub fn new(config: Config) -> Result<Self, Error> {
        let Some(collector) = Collector::at(&config.endpoint) else {
            return Err(Error::Endpoint(config.endpoint));
        };
        if config.interval.is_zero() {
            return Err(Error::Interval);
        }
        let attributes = config.resource.into_iter();
        Ok(Self {
            collector,
            interval: config.interval,
            resource: Resource {
                attributes: attributes
                    .map(|(key, text)| attribute(&key, text))
                    .collect(),
                ..Resource::default()
            },
            start: unix_ns(),
            outage: Outage::default(),
        })
    }

    /// Pushes the result of `read` immediately, then at every interval, and once more when `stop`
    /// completes. Failures are logged.
    pub async fn run(mut self, read: impl Fn() -> Reading, stop: impl Future<Output = ()>) {
        let mut due = tokio::time::interval(self.interval);
        due.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stop = pin!(stop);
        loop {
            let is_last = tokio::select! {
                _ = due.tick() => false,
                () = &mut stop => true,
            };
            let outcome = self.push(read()).await;
            let endpoint = self.collector.endpoint();
            match (self.outage.record(outcome.is_ok(), Instant::now()), outcome) {
                (Some(Transition::Began), Err(why)) => {
                    tracing::warn!(endpoint, "telemetry export failed: {why}");
                }
                (Some(Transition::Ended), _) => {
                    tracing::info!(endpoint, "telemetry export resumed");
                }
                _ => {}
            }
            if is_last {
                return;
            }
        }
    }

    async fn push(&self, reading: Reading) -> Result<(), String> {
        let Reading { samples, spans } = reading;
        let period = Period {
            start: self.start,
            end: unix_ns(),
        };
        let metrics = metrics::request(&samples, self.resource.clone(), period);
        let pushed = self.collector.post("/v1/metrics", &metrics).await;
        if spans.is_empty() {
            return pushed;
        }
        let spans = spans::request(spans, self.resource.clone());
        pushed.and(self.collector.post("/v1/traces", &spans).await)
    }
}

/// Names this crate as the source of the telemetry.
pub(crate) fn scope() -> InstrumentationScope {
    InstrumentationScope {
        name: env!("CARGO_PKG_NAME").to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..InstrumentationScope::default()
    }
}

pub(crate) fn attribute(key: &str, text: String) -> KeyValue {
    KeyValue {
        key: key.to_owned(),
        value: Some(AnyValue {
            value: Some(any_value::Value::StringValue(text)),
        }),
        ..KeyValue::default()
    }
}

fn unix_ns() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| {
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
    })
}
