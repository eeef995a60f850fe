//! `start`: runs one node until it is told to stop or fails.

pub(super) mod certificates;
mod client_threads;
pub(super) mod defaults;
mod gauges;
pub(super) mod join;
mod last_scrape;
mod open;
mod open_files;
mod service;
mod service_manager;
mod timeouts;
mod token_recovery;
mod tuning;
mod ui;
mod wildcard;

use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use norikv_api::NodeAddress;
use norikv_frontend::{Connections, Port, refuse_operators};
use norikv_node::InitialCluster;
use norikv_node::config::NodeConfig;
use norikv_placement::NodeEntry;
use norikv_runtime::transport::Quic;
use norikv_runtime::{Ports, Runtime, Settings};
use norikv_transport_grpc::Grpc;
use norikv_transport_http::Http;
use norikv_transport_quic::Credentials;
use norikv_transport_redis::Redis;
use norikv_types::NodeId;
use sd_notify::NotifyState;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use self::client_threads::ClientThreads;
use self::gauges::Measurements;
use self::service::Node;
use self::token_recovery::TokenRecovery;
use self::ui::Ui;
use crate::cli::{Join, Start};
use crate::commands::listen::Listen;
use crate::commands::signals::StopSignals;
use crate::config::NodeFile;
use crate::config::environment::Overrides;
use crate::log;
use crate::telemetry::Telemetry;

/// Logged if the configuration does not say how others reach the node.
const NO_ADVERTISED_ADDRESS: &str = "this node listens on every address of its machine and cannot tell which address others \
    reach it by: write `http` and `quic` under [advertise] in its norikv.toml";

/// Maximum time for transferring leadership to other nodes before a stop.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a stopping node waits for in-flight requests.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the last push of telemetry may take.
const FINAL_PUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs the node of a configuration file.
///
/// With `--join`, the configuration file is first created from the invitation.
pub(super) async fn run(args: &Start, data_dir: &Path) -> Result<ExitCode> {
    // First of all: without a handler, SIGHUP ends the process.
    let hangups = signal(SignalKind::hangup()).context("installing the handler of SIGHUP")?;
    let overrides = overrides(&args.joining)?;
    let config = match (&args.config, &args.join) {
        (Some(config), _) => config.clone(),
        (None, Some(source)) => join::prepare(&args.joining, source, data_dir).await?,
        (None, None) => unreachable!("clap asks for one of them"),
    };
    let mut file = overrides.load(&config)?;
    tokio::join!(
        wildcard::follow_advertised(&mut file.http, file.advertise.http.as_ref()),
        wildcard::follow_advertised(&mut file.quic, file.advertise.quic.as_ref()),
    );
    let folder = config.parent().unwrap_or_else(|| Path::new("."));
    log::start(&folder.join("log"), hangups)?;
    let node = file.node;
    if let Some(names) = overrides.names() {
        tracing::info!(target: log::LIFECYCLE, node, "the environment overrides the file: {names}");
    }
    let outcome = run_node(file, &config, folder, args).await;
    match &outcome {
        Ok(()) => tracing::info!(target: log::LIFECYCLE, node, "stopped"),
        // `main` also prints it to standard error.
        Err(error) => tracing::error!(target: log::FILE_ONLY, node, "{error:#}"),
    }
    outcome.map(|()| ExitCode::SUCCESS)
}

async fn run_node(file: NodeFile, path: &Path, folder: &Path, args: &Start) -> Result<()> {
    let node = file.node;
    let address = file.advertised();
    let address = address.with_context(|| format!("in {}", path.display()))?;
    let advertised = address.as_ref().map(NodeAddress::to_string);
    if advertised.is_none() && !file.peers.is_empty() {
        tracing::warn!(node, "{NO_ADVERTISED_ADDRESS}");
    }
    let open_files = open_files::raise().with_context(|| format!("node {node} cannot start"))?;
    let limits = tuning::connection_limits(&file.tuning, open_files);
    let listener = TcpListener::bind(file.http)
        .await
        .map_err(|why| anyhow!(Listen::http(&file, path).refused(&why)))?;
    let bind = async |field, own: Option<SocketAddr>| match own {
        Some(own) => {
            let bound = TcpListener::bind(own).await;
            let refused = |why| anyhow!(Listen::own(&file, field, own, path).refused(&why));
            bound.map(Some).map_err(refused)
        }
        None => Ok(None),
    };
    let operators = bind("operators", file.operators).await?;
    let redis = bind("redis", file.redis).await?;
    let mut settings = settings(&file, address, folder)?;
    let tls = Credentials::load_from(&folder.join("tls"))
        .with_context(|| format!("node {node}: its certificate"))?;
    let ports = Ports::new(Quic::new(file.quic, tls));
    let (telemetry, exporter) = Telemetry::new(&file)?.unzip();
    settings.traces = telemetry.as_deref().map(Telemetry::traces);
    settings.node.initial_cluster = match (args.replace || file.has_joined(), args.found) {
        (true, _) => InitialCluster::Existing,
        (false, true) => InitialCluster::New,
        (false, false) => InitialCluster::Unknown,
    };
    // Recovery may take seconds and must not block the threads of the sockets.
    let runtime = tokio::task::spawn_blocking(move || Runtime::compose(settings, ports))
        .await
        .context("starting the node")?
        .map_err(|error| match &error {
            norikv_runtime::Error::Transport(norikv_transport_quic::Error::Bind {
                source, ..
            }) => anyhow!(Listen::quic(&file, path).refused(source)),
            _ => anyhow::Error::from(error).context(format!("node {node} cannot start")),
        })?;
    // Before anything reports that the node runs: a signal may follow that report at once.
    let mut signals = StopSignals::install().context("installing the handlers of signals")?;
    let handle = runtime.handle().clone();
    let connections = Connections::new(limits, handle.metrics()).context("counting connections")?;
    let certificate = certificates::keep_current(folder.join("tls"), handle.clone())?;
    let connections = connections.with_tls(certificate.clone());
    let connections_max = limits.connections_max();
    tokio::spawn(open::warn(node, file.http, file.redis, handle.clone()));
    tracing::info!(target: log::LIFECYCLE, node, http = %file.http, quic = %file.quic, advertised, open_files, connections_max, "started");

    let stop = watch::Sender::new(false);
    let stopped = || {
        let mut stopping = stop.subscribe();
        async move { drop(stopping.wait_for(|stop| *stop).await) }
    };
    let service = Node::new(&file, folder, &runtime, telemetry.clone());
    let service = Arc::new(service);
    let connections = connections.with_reserve(Arc::clone(&service));
    let measurements = Measurements::start(&runtime, &service, folder, certificate);
    let threads = ClientThreads::start(file.tuning.client_threads, &handle)
        .context("starting the threads for clients")?;
    let threads = threads.handle();
    let redis = redis.map(|listener| {
        let redis = Redis::new(Arc::clone(&service), file.groups);
        let redis = redis.with_flush(file.redis_flush == Some(true));
        let served = connections.clone();
        threads.spawn(served.serve_protocol(listener, redis, stopped()))
    });
    let port = Port::new(Arc::clone(&service));
    let port = port.with(&Http).with(&Grpc).with(&Ui).with(&TokenRecovery);
    let mut routes = port.router();
    let (last_connections, last_routes) = (connections.clone(), routes.clone());
    // Traces begin in a layer of the router.
    let connections = match telemetry {
        Some(_) => connections,
        None => connections.with_direct(port.direct(&Http)),
    };
    let pushes = telemetry.zip(exporter).map(|(telemetry, exporter)| {
        routes = Telemetry::layer(core::mem::take(&mut routes));
        tokio::spawn(telemetry.push(exporter, handle.clone(), stopped()))
    });
    let operators = operators.map(|listener| {
        let served = connections
            .clone()
            .for_operators()
            .serve(listener, routes.clone(), stopped());
        routes = refuse_operators(core::mem::take(&mut routes), port.apis());
        tokio::spawn(served)
    });
    let clients = threads.spawn(connections.serve(listener, routes, stopped()));
    service_manager::notify(node, NotifyState::Ready);
    let failed = tokio::select! {
        () = signals.received() => None,
        () = end_of_stdin(), if args.until_stdin_ends => None,
        why = handle.failed() => Some(why),
        () = service.answer_peers() => None,
    };
    tracing::info!(node, "stopping");
    // After this notice systemd would not wait for the last scrape of a failed node.
    if failed.is_none() {
        service_manager::notify(node, NotifyState::Stopping);
    }
    service.begin_stop();
    measurements.stop().await;
    if failed.is_none() && !handle.hand_over(HANDOVER_TIMEOUT).await {
        tracing::warn!(
            node,
            "could not transfer the leadership of all groups in time"
        );
    }
    stop.send_replace(true);
    let served = async {
        let _ended = clients.await;
        if let Some(operators) = operators {
            let _ended = operators.await;
        }
        if let Some(redis) = redis {
            let _ended = redis.await;
        }
    };
    if tokio::time::timeout(DRAIN_TIMEOUT, served).await.is_err() {
        tracing::warn!(
            node,
            "requests under way were cut off after {} s",
            DRAIN_TIMEOUT.as_secs()
        );
    }
    if let Some(pushes) = pushes {
        let _late = tokio::time::timeout(FINAL_PUSH_TIMEOUT, pushes).await;
    }
    let closed = runtime.shutdown().await;
    // The first failure is the cause; others follow from it.
    if let Some(why) = failed {
        let address = file.operators.unwrap_or(file.http);
        tokio::select! {
            () = service.scrapes.serve_last(address, last_connections, last_routes) => {}
            () = signals.received() => {}
            () = end_of_stdin(), if args.until_stdin_ends => {}
        }
        bail!("node {node} cannot go on: {why}");
    }
    closed.with_context(|| format!("node {node} did not stop cleanly"))
}

/// The settings in the environment, except for those that a flag gives.
fn overrides(flags: &Join) -> Result<Overrides> {
    let mut overrides = Overrides::read()?;
    for (key, is_given) in [
        ("http", flags.http.is_some()),
        ("quic", flags.quic.is_some()),
        ("advertise.http", flags.advertise_http.is_some()),
        ("advertise.quic", flags.advertise_quic.is_some()),
        ("zone", flags.zone.is_some()),
    ] {
        if is_given {
            overrides.remove(key);
        }
    }
    Ok(overrides)
}

/// Builds the runtime's settings from the configuration file.
fn settings(file: &NodeFile, address: Option<NodeAddress>, folder: &Path) -> Result<Settings> {
    let id = NodeId(file.node);
    let node = NodeConfig::new(id, file.founders(), file.cluster_id()?);
    let mut node = node.with_groups(file.groups);
    node.beginning = file.begin.map(Into::into);
    let entry = NodeEntry::new(id);
    node.entry = NodeEntry {
        peer_address: (address.as_ref()).map_or_else(String::new, |own| own.quic.to_string()),
        client_address: (address.as_ref()).map_or_else(String::new, |own| own.http.to_string()),
        zone: file.zone.clone().unwrap_or_default(),
        weight: file.weight.unwrap_or(entry.weight),
        ..entry
    };
    node.access = file.founding_access()?;
    node.address = address.map_or_else(|| wildcard::metadata(file), |own| own.to_string().into());
    let mut settings = Settings::new(folder.join("store"), node);
    tuning::apply(&file.tuning, &mut settings.node, &mut settings.storage);
    tuning::check(&settings.node)?;
    settings.peers = (file.peers.iter())
        .map(|peer| (NodeId(peer.node), peer.quic.to_string()))
        .collect();
    Ok(settings)
}

/// Waits until standard input is closed.
async fn end_of_stdin() {
    let mut buffer = [0; 64];
    let mut stdin = tokio::io::stdin();
    while !matches!(stdin.read(&mut buffer).await, Ok(0) | Err(_)) {}
}
