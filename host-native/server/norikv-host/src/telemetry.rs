//! Pushes a node's metrics, and the spans of traced calls, to an OpenTelemetry collector.
//!
//! **Invariant: the ids of a write's trace are derived from its group and version,** so the nodes
//! do not have to exchange them.
#![deny(clippy::wildcard_enum_match_arm)]

use std::future::Future;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;
use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use nori_env::{Clock, SystemClock};
use nori_observe::{EventSink, Ring};
use nori_observe_otlp::{Exporter, Reading, Span, SpanContext, SpanId, SpanKind, TraceId};
use norikv_placement::{Placement, shard_of};
use norikv_protocol::{Call, Executed, Failure, Response};
use norikv_runtime::{RuntimeHandle, Step, StepKind, Traces};
use norikv_types::{GroupId, Mono, NodeId, Version};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::config::NodeFile;

/// Collects spans until they are pushed.
pub(crate) struct Telemetry {
    cluster: u64,
    node: u64,
    placement: Placement,
    traces: Traces,
    calls: Ring<FinishedCall>,
}

/// A call in progress.
pub(crate) struct StartedCall {
    name: &'static str,
    /// The group that it writes to.
    group: Option<GroupId>,
    arrival: Arrival,
    /// When the node was called, after the whole request had arrived.
    at: Mono,
}

/// The arrival time of a request's headers, and the client's span if the request carries one.
#[derive(Debug, Clone, Copy)]
struct Arrival {
    at: Mono,
    client: Option<SpanContext>,
}

/// A call that was answered.
struct FinishedCall {
    started: StartedCall,
    /// The group and version of the call's write, if the write is traced.
    write: Option<(GroupId, Version)>,
    /// Whether another node leads the group.
    forwarded: bool,
    failure: Option<String>,
}

tokio::task_local! {
    static ARRIVAL: Arrival;
}

impl Telemetry {
    /// Creates the span buffers and the exporter from the `[telemetry]` section of the
    /// configuration file. Returns `None` if there is no such section.
    ///
    /// # Errors
    /// When the settings are invalid.
    pub(crate) fn new(file: &NodeFile) -> Result<Option<(Arc<Self>, Exporter)>> {
        let Some(config) = &file.telemetry else {
            return Ok(None);
        };
        let resource = [
            ("service.name", "norikv".to_owned()),
            ("service.namespace", file.cluster.clone()),
            ("service.instance.id", file.node.to_string()),
            ("service.version", env!("CARGO_PKG_VERSION").to_owned()),
        ];
        let resource = resource.map(|(key, text)| (key.to_owned(), text)).to_vec();
        let telemetry = Self {
            cluster: file.cluster_id()?,
            node: file.node,
            // Only the mapping of keys to groups is used, so any node will do.
            placement: Placement::new(&[NodeId(1)], file.groups, 1)?,
            traces: Traces::new(config.sample),
            calls: Ring::new(CALLS_MAX),
        };
        Ok(Some((Arc::new(telemetry), config.exporter(resource)?)))
    }

    /// The buffer in which the runtime records the steps of writes.
    pub(crate) fn traces(&self) -> Traces {
        self.traces.clone()
    }

    /// Wraps `routes`, to record each request's time of arrival and the client's span.
    pub(crate) fn layer(routes: Router) -> Router {
        routes.layer(from_fn(async |request: Request, next: Next| {
            let parent = request.headers().get("traceparent");
            let parent = parent.and_then(|parent| parent.to_str().ok());
            let arrival = Arrival {
                at: SystemClock.now(),
                client: parent.and_then(SpanContext::of_traceparent),
            };
            ARRIVAL.scope(arrival, next.run(request)).await
        }))
    }

    /// Records the beginning of a call.
    pub(crate) fn started(&self, call: &Call) -> StartedCall {
        let (name, written) = describe(call);
        let at = SystemClock.now();
        let unknown = Arrival { at, client: None };
        StartedCall {
            name,
            group: written.map(|key| self.placement.group_of(shard_of(key))),
            arrival: ARRIVAL.try_with(|arrival| *arrival).unwrap_or(unknown),
            at,
        }
    }

    /// Records the response to a call, if the write or the client's request is traced.
    pub(crate) fn finished(&self, started: StartedCall, result: &Result<Response, Failure>) {
        let version = result.as_ref().ok().and_then(version_of);
        let version = version.filter(|version| self.traces.has(*version));
        let write = started.group.zip(version);
        if write.is_some() || started.arrival.client.is_some() {
            let failure = result.as_ref().err();
            let finished = FinishedCall {
                started,
                write,
                forwarded: write.is_some_and(|(group, _)| !self.traces.leads(group)),
                failure: failure
                    .map(|failure| format!("{}: {}", failure.kind.code(), failure.message)),
            };
            self.calls.emit(SystemClock.now(), finished);
        }
    }

    /// Pushes telemetry periodically until `stop` completes, then pushes once more.
    pub(crate) async fn push(
        self: Arc<Self>,
        exporter: Exporter,
        handle: RuntimeHandle,
        stop: impl Future<Output = ()>,
    ) {
        let help = "Spans dropped because there were too many to export.";
        let dropped = handle.metrics().counter("norikv_spans_dropped", help, &[]);
        let dropped = dropped.unwrap_or_default();
        let read = || {
            let (steps, calls) = (self.traces.drain(), self.calls.drain());
            dropped.add(steps.dropped + calls.dropped);
            // One pair of clock readings converts all times of this push to wall-clock time.
            let day = SystemTime::now().duration_since(UNIX_EPOCH);
            let day = u64::try_from(day.unwrap_or_default().as_nanos()).unwrap_or(u64::MAX);
            let boot = day.saturating_sub(SystemClock.now().as_nanos());
            let unix_ns = |at: Mono| boot.saturating_add(at.as_nanos());
            let steps = steps.events.into_iter();
            let steps = steps.map(|(end, step)| self.span_of_step(step, end, unix_ns));
            let calls = calls.events.into_iter();
            let calls = calls.flat_map(|(end, call)| self.spans_of_call(&call, end, unix_ns));
            Reading {
                spans: steps.chain(calls).collect(),
                samples: handle.metrics().snapshot(),
            }
        };
        exporter.run(read, stop).await;
    }

    /// The root span of a write's trace. It covers the request on the node that the client
    /// contacted.
    fn root(&self, (group, version): (GroupId, Version)) -> SpanContext {
        let fields = [
            self.cluster,
            group.0.into(),
            version.term.0,
            version.index.0,
        ];
        let trace = xxh3_128(&fields.map(u64::to_le_bytes).concat());
        SpanContext {
            trace: TraceId(trace.max(1)),
            span: SpanId(xxh3_64(&trace.to_le_bytes()).max(1)),
        }
    }

    /// Derives the context of a span in the same trace as `root`. This node must use each `name` at
    /// most once per trace.
    fn within(&self, root: SpanContext, name: &str) -> SpanContext {
        let id = [
            &root.span.0.to_le_bytes(),
            &self.node.to_le_bytes(),
            name.as_bytes(),
        ]
        .concat();
        SpanContext {
            span: SpanId(xxh3_64(&id).max(1)),
            ..root
        }
    }

    fn span_of_step(&self, step: Step, end: Mono, unix_ns: impl Fn(Mono) -> u64) -> Span {
        let name = match step.kind {
            StepKind::Replicate => "replicate",
            StepKind::SyncLog => "sync log",
            StepKind::Apply => "apply",
            StepKind::Response => "answer",
        };
        let write = (step.group, step.version);
        let root = self.root(write);
        Span {
            context: self.within(root, name),
            parent: Some(root.span),
            link: None,
            name,
            kind: SpanKind::Internal,
            start_unix_ns: unix_ns(step.start),
            end_unix_ns: unix_ns(end),
            attributes: attributes(write),
            failure: None,
        }
    }

    /// The spans of a call, in the write's own trace and in the client's.
    fn spans_of_call(
        &self,
        call: &FinishedCall,
        end: Mono,
        unix_ns: impl Fn(Mono) -> u64,
    ) -> Vec<Span> {
        let StartedCall {
            name, arrival, at, ..
        } = call.started;
        let root = call.write.map(|write| self.root(write));
        let request = |context, parent, link| Span {
            context,
            parent,
            link,
            name,
            kind: SpanKind::Server,
            start_unix_ns: unix_ns(arrival.at),
            end_unix_ns: unix_ns(end),
            attributes: call.write.map_or_else(Vec::new, attributes),
            failure: call.failure.clone(),
        };
        let mut spans = Vec::new();
        if let Some(client) = arrival.client {
            // A client may send several requests within one span, and a request may take several calls.
            let own = self.within(
                client,
                &format!("{} {}", arrival.at.as_nanos(), at.as_nanos()),
            );
            spans.push(request(own, Some(client.span), root));
        }
        if let Some(root) = root {
            spans.push(request(root, None, arrival.client));
            if call.forwarded {
                spans.push(Span {
                    name: "forward",
                    kind: SpanKind::Client,
                    start_unix_ns: unix_ns(at),
                    ..request(self.within(root, "forward"), Some(root.span), None)
                });
            }
        }
        spans
    }
}

/// The name of a call, and a key that it writes.
fn describe(call: &Call) -> (&'static str, Option<&[u8]>) {
    let name = match call {
        Call::Put(_) => "put",
        Call::Delete(_) => "delete",
        Call::Increment(_) => "increment",
        Call::Execute(call) if call.txn.is_lenient && !call.is_bulk => "edit",
        Call::Execute(_) => "transaction",
        Call::DeleteRange(_) => "delete_range",
        Call::Count(_) => "count",
        Call::Get(_) | Call::GetGroup(_) => "get",
        Call::Scan(_) | Call::SnapshotScan(_) | Call::ScanShards(_) => "scan",
        Call::Watch(_) => "watch",
        Call::Namespace(_) => "namespace",
        Call::Admin(_)
        | Call::Map
        | Call::ChangeMap(_)
        | Call::Cut(_)
        | Call::SnapshotLease(_)
        | Call::Leaders
        | Call::SetLeaders(_)
        | Call::Turn(_)
        | Call::ListNamespaces(_)
        | Call::Branches(_)
        | Call::StartBranch(_) => "admin",
    };
    (name, call.keys().next().filter(|_| call.is_write()))
}

/// The version by which the trace of a write is found. Ranges and namespaces have none.
const fn version_of(response: &Response) -> Option<Version> {
    match response {
        Response::Written { version }
        | Response::Edited { version, .. }
        | Response::Executed(Executed { version, .. })
        | Response::Counted { version, .. }
        | Response::Transacted { version, .. } => Some(*version),
        Response::Value { .. }
        | Response::Absent
        | Response::Page(_)
        | Response::SnapshotPage(_)
        | Response::RangeCounted { .. }
        | Response::RangeDeleted { .. }
        | Response::Watched(_)
        | Response::Compacted { .. }
        | Response::Replicas(_)
        | Response::Map(_)
        | Response::Growth { .. }
        | Response::Timers { .. }
        | Response::Cut(_)
        | Response::Internal(_)
        | Response::Leaders(_)
        | Response::Corruption(_)
        | Response::Salvaged(_)
        | Response::Turn { .. }
        | Response::Compared(_)
        | Response::Rebuilding { .. }
        | Response::Namespace(_)
        | Response::Branches(_) => None,
    }
}

fn attributes((group, version): (GroupId, Version)) -> Vec<(&'static str, String)> {
    vec![
        ("norikv.group", group.0.to_string()),
        ("norikv.version", version.to_string()),
    ]
}

/// Maximum number of calls that are kept until the next push; the oldest are dropped first.
const CALLS_MAX: usize = 4_096;
