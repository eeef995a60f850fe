//! Real sockets: which connections are served, refused and closed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::routing::{get, put};
use axum::{Extension, Router};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use nori_observe::{Meter, Sample, Value};
use norikv_api::ErrorBody;
use norikv_frontend::fake::{self, FakeNode};
use norikv_frontend::{
    Client, ClientConnection, ConnectionLimits, Connections, DirectApi, Port, Protocol,
};
use norikv_protocol::Response;
use norikv_transport_grpc::Grpc;
use norikv_transport_http::Http;
use norikv_types::{Applied, ErrorKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::{JoinHandle, unconstrained};

use crate::access::{bearer, closed, closed_with_names};
use crate::{VERSION, recorder, router, written};

const GET: &str = "GET / HTTP/1.1\r\nhost: x\r\n\r\n";
/// It lacks the empty line, so that more headers can follow.
const GET_KEY: &str = "GET /kv/k HTTP/1.1\r\nhost: x\r\nconnection: close\r\n";

/// A server that is stopped when its handle is dropped.
pub(crate) struct Server {
    pub(crate) address: std::net::SocketAddr,
    meter: Meter,
    stop: oneshot::Sender<()>,
    served: JoinHandle<std::io::Result<()>>,
}

impl Server {
    pub(crate) async fn start(limits: ConnectionLimits, router: Router) -> Self {
        Self::start_with(limits, router, None).await
    }

    async fn start_with(
        limits: ConnectionLimits,
        router: Router,
        direct: Option<Arc<dyn DirectApi>>,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, meter) = (listener.local_addr().unwrap(), Meter::new());
        let connections = Connections::new(limits, &meter).unwrap();
        let connections = direct
            .into_iter()
            .fold(connections, Connections::with_direct);
        let (stop, stopped) = oneshot::channel::<()>();
        let served = tokio::spawn(connections.serve(listener, router, async move {
            let _dropped = stopped.await;
        }));
        Self {
            address,
            meter,
            stop,
            served,
        }
    }

    /// The server of a node that answers as `service` does.
    pub(crate) async fn of(service: &Arc<impl FakeNode>) -> Self {
        let limits = ConnectionLimits::of_open_files(u64::MAX);
        let port = Port::new(fake::handle(Arc::clone(service)))
            .with(Http)
            .with(Grpc);
        Self::start_with(limits, port.router(), Some(Http::direct(&port))).await
    }

    /// What the server answers to these bytes, until it closes the connection.
    pub(crate) async fn ask(&self, bytes: impl AsRef<[u8]>) -> String {
        let mut stream = self.connect().await;
        stream.write_all(bytes.as_ref()).await.unwrap();
        rest(&mut stream).await
    }

    /// The beginning of a response, up to `end`.
    pub(crate) async fn ask_until(&self, text: String, end: &str) -> String {
        let mut stream = self.connect().await;
        stream.write_all(text.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        while !String::from_utf8_lossy(&response).contains(end) {
            let count = stream.read_buf(&mut response).await.unwrap();
            assert!(count > 0, "{}", String::from_utf8_lossy(&response));
        }
        String::from_utf8(response).unwrap()
    }

    pub(crate) async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    /// Waits until the server holds at least `bytes` for its clients.
    pub(crate) async fn wait_until_holding(&self, bytes: usize) {
        let bytes = i64::try_from(bytes).unwrap();
        let holds = |sample: &Sample| {
            sample.name() == "norikv_client_memory_bytes"
                && matches!(sample.value(), Value::Gauge(held) if *held >= bytes)
        };
        let poll = async {
            while !self.meter.snapshot().iter().any(holds) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), poll)
            .await
            .unwrap();
    }

    fn metrics(&self) -> String {
        format!("{:?}", self.meter.snapshot())
    }
}

/// Everything that arrives until the server closes the connection.
async fn rest(stream: &mut TcpStream) -> String {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    String::from_utf8(bytes).unwrap()
}

#[tokio::test]
async fn silent_and_idle_connections_are_closed() {
    let mut limits = ConnectionLimits::of_open_files(u64::MAX);
    limits.first_request = Duration::from_millis(50);
    limits.idle = Duration::from_millis(100);
    let release = Arc::new(Notify::new());
    let waiting = Arc::clone(&release);
    let router = Router::new().route("/", get(|| async { "at once" })).route(
        "/slow",
        get(|| async move {
            waiting.notified().await;
            "at last"
        }),
    );
    let server = Server::start(limits, router).await;

    let mut in_flight = server.connect().await;
    let slow = "GET /slow HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    in_flight.write_all(slow.as_bytes()).await.unwrap();

    let mut silent = server.connect().await;
    let mut never_ending = server.connect().await;
    never_ending
        .write_all(b"GET / HTTP/1.1\r\nhost:")
        .await
        .unwrap();
    assert_eq!(rest(&mut silent).await, "");
    let _reset_or_closed = never_ending.read_to_end(&mut Vec::new()).await;

    let mut idle = server.connect().await;
    idle.write_all(GET.as_bytes()).await.unwrap();
    assert!(rest(&mut idle).await.ends_with("at once"));

    // The first connection has now been silent for longer than the limit for idle connections.
    release.notify_one();
    assert!(rest(&mut in_flight).await.ends_with("at last"));
}

#[tokio::test]
async fn stop_waits_for_a_slow_request_but_not_for_stalled_clients() {
    const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    const HTTP2_GET_ROOT: &[u8] = b"\0\0\x06\x01\x05\0\0\0\x01\x82\x86\x84\x01\x01x";
    let (began, release) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let signals = (Arc::clone(&began), Arc::clone(&release));
    let slow = get(|| async move {
        signals.0.notify_one();
        signals.1.notified().await;
        "at last"
    });
    let endless = get(|client: Extension<Arc<ClientConnection>>| async move {
        drop(client.budget().open_stream().unwrap());
        let pages = std::iter::repeat_with(|| std::io::Result::Ok(vec![0_u8; 64 << 10]));
        axum::body::Body::from_stream(futures::stream::iter(pages))
    });
    let router = Router::new().route("/", get(|| async { "at once" }));
    let router = router.route("/slow", slow).route("/endless", endless);
    let server = Server::start(ConnectionLimits::of_open_files(u64::MAX), router).await;

    let [mut in_flight, mut stalled, mut frozen] = [
        server.connect().await,
        server.connect().await,
        server.connect().await,
    ];
    for (stream, path) in [(&mut in_flight, "/slow"), (&mut stalled, "/endless")] {
        let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
    }
    began.notified().await;
    server.wait_until_holding(64 << 10).await;
    let request = [HTTP2_PREFACE, HTTP2_GET_ROOT].concat();
    frozen.write_all(&request).await.unwrap();
    let mut response = Vec::new();
    while !String::from_utf8_lossy(&response).contains("at once") {
        assert!(frozen.read_buf(&mut response).await.unwrap() > 0);
    }

    drop(server.stop);
    let stopped = async {
        // It sends no acknowledgement, so only the server can end this.
        let _reset_or_closed = frozen.read_to_end(&mut response).await;
        release.notify_one();
        assert!(rest(&mut in_flight).await.ends_with("at last"));
        server.served.await.unwrap().unwrap();
    };
    let deadline = Duration::from_secs(30);
    tokio::time::timeout(deadline, stopped).await.unwrap();
}

#[tokio::test]
async fn stop_does_not_wait_for_an_idle_client_of_another_protocol() {
    struct Greeter;
    impl Protocol for Greeter {
        fn serve(&self, mut client: Client) -> BoxFuture<'_, ()> {
            Box::pin(async move {
                client.stream.write_u8(1).await.unwrap();
                let _closed = client.stream.read_u8().await;
            })
        }
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let limits = ConnectionLimits::of_open_files(u64::MAX);
    let connections = Connections::new(limits, &Meter::new()).unwrap();
    let (stop, stopped) = oneshot::channel::<()>();
    let served = tokio::spawn(connections.serve_protocol(listener, Greeter, stopped.map(drop)));
    let mut idle = TcpStream::connect(address).await.unwrap();
    idle.read_u8().await.unwrap();

    drop(stop);
    let stopped = tokio::time::timeout(Duration::from_secs(30), served);
    stopped.await.unwrap().unwrap();
}

#[tokio::test]
async fn connection_over_the_limit_gets_503_even_with_a_large_body() {
    // Standard input, output and errors are open already.
    let limits = ConnectionLimits::of_open_files(3);
    let router = Router::new().route("/", put(|| async { "never" }));
    let server = Server::start(limits, router).await;
    let mut rejected = server.connect().await;
    let body = vec![b'x'; 1 << 20];
    let head = format!(
        "PUT / HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    rejected.write_all(head.as_bytes()).await.unwrap();
    rejected.write_all(&body).await.unwrap();
    let response = rest(&mut rejected).await;
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 503 "), "{head}");
    assert!(head.contains("retry-after: 1"), "{head}");
    let body: ErrorBody = serde_json::from_str(body).unwrap();
    assert_eq!(
        (body.code, body.applied),
        (ErrorKind::Overloaded, Applied::No)
    );
    assert!(body.message.contains("limit of 3 open files"), "{body}");
    let metrics = server.metrics();
    assert!(metrics.contains("norikv_connections_refused"), "{metrics}");
}

#[tokio::test]
async fn tenant_that_holds_every_connection_does_not_lock_another_out() {
    let mut limits = ConnectionLimits::of_open_files(u64::MAX);
    limits.connections_in_memory = 3;
    let server = Server::start(
        limits,
        router(closed_with_names(["noisy", "quiet", "admin"])),
    )
    .await;
    let get = async |stream: &mut TcpStream, token: u32| {
        let token = bearer(token).reveal();
        let request =
            format!("GET /kv/k HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {token}\r\n\r\n");
        let mut response = Vec::new();
        let _closed = stream.write_all(request.as_bytes()).await;
        while !response.ends_with(b"\r\n\r\nv")
            && stream
                .read_buf(&mut response)
                .await
                .is_ok_and(|count| count > 0)
        {}
        let response = String::from_utf8(response).unwrap();
        response.split(' ').nth(1).unwrap_or("closed").to_owned()
    };
    let mut noisy = Vec::new();
    for status in ["200", "200", "200", "503"] {
        let mut stream = server.connect().await;
        assert_eq!(get(&mut stream, 0).await, status);
        noisy.push(stream);
    }
    let mut quiet = server.connect().await;
    assert_eq!(get(&mut quiet, 1).await, "200");
    assert_eq!(rest(&mut noisy[0]).await, "");
    assert_eq!(get(&mut server.connect().await, 0).await, "503");
    // The connection has left the lobby, where it could stay for 2 s.
    tokio::time::sleep(Duration::from_millis(2_100)).await;
    assert_eq!(get(&mut quiet, 1).await, "200");
    assert_eq!(get(&mut noisy[1], 0).await, "200");
}

#[tokio::test]
async fn failed_authentication_throttles_only_unauthenticated_clients() {
    let (server, connection) = closed_server_and_visitor().await;
    // A failure keeps its slot until a task releases it. Nothing runs the tasks of this runtime.
    let penalties = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    let occupied = {
        let _entered = penalties.enter();
        let fail = |_: &u32| {
            unconstrained(connection.rejected())
                .now_or_never()
                .is_some()
        };
        (0..1_000).take_while(fail).count()
    };
    assert_eq!(occupied, 256);

    let mut unknown = server.connect().await;
    let request = format!("{GET_KEY}\r\n");
    unknown.write_all(request.as_bytes()).await.unwrap();
    let token = bearer(0).reveal();
    let known = server.ask(format!("{GET_KEY}authorization: Bearer {token}\r\n\r\n"));
    // A throttled request would never get a response.
    let response = tokio::time::timeout(Duration::from_secs(60), known).await;
    let early = unknown.try_read(&mut [0]).map_err(|error| error.kind());
    penalties.shutdown_background();

    assert!(response.unwrap().starts_with("HTTP/1.1 200"));
    assert_eq!(early, Err(std::io::ErrorKind::WouldBlock));
    assert!(rest(&mut unknown).await.starts_with("HTTP/1.1 401"));
}

#[tokio::test]
async fn an_address_fails_to_authenticate_at_most_256_times_per_second() {
    let server = Server::of(&closed()).await;
    let started = Instant::now();
    let responses = join_all((0..257).map(|_| server.ask(format!("{GET_KEY}\r\n")))).await;
    assert!((responses.iter()).all(|response| response.starts_with("HTTP/1.1 401")));
    assert!(started.elapsed() >= Duration::from_secs(1));
}

/// A server that requires tokens, and its state for one client on loopback.
async fn closed_server_and_visitor() -> (Server, Arc<ClientConnection>) {
    let (sender, mut visitors) = mpsc::unbounded_channel();
    let reveal = move |Extension(connection): Extension<Arc<ClientConnection>>| {
        sender.send(connection).unwrap();
        std::future::ready(())
    };
    let port = Port::new(fake::handle(closed())).with(Http);
    let router = port.router().route("/visitor", get(reveal));
    let limits = ConnectionLimits::of_open_files(u64::MAX);
    let server = Server::start_with(limits, router, Some(Http::direct(&port))).await;
    let request = "GET /visitor HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    server.ask(request).await;
    (server, visitors.try_recv().unwrap())
}

#[tokio::test]
async fn direct_routes_answer_as_the_router_does() {
    let value = Response::Value {
        value: "v".into(),
        version: VERSION,
        expires_at: None,
    };
    let targets = [
        "/kv/a",
        "/kv/",
        "/kv/?key=a",
        "/kv/a/b%FF",
        "/kv/%",
        "/kv/a?ttl=x",
        "/kv/a?no=1",
    ];
    let headers = [
        "",
        "if-none-match: *\r\n",
        "origin: http://other.example\r\n",
    ];
    let without_date = |response: String| {
        let lines = response.lines().filter(|line| !line.starts_with("date:"));
        let mut lines: Vec<_> = lines.map(str::to_owned).collect();
        lines.sort();
        lines
    };
    for (method, response) in [
        ("GET", Ok(value)),
        ("PUT", written()),
        ("DELETE", written()),
    ] {
        let (direct, routed) = (recorder(response.clone()), recorder(response));
        let limits = ConnectionLimits::of_open_files(u64::MAX);
        let servers = (
            Server::of(&direct).await,
            Server::start(limits, router(Arc::clone(&routed))).await,
        );
        for (target, header) in targets
            .iter()
            .flat_map(|it| headers.map(|header| (it, header)))
        {
            let request = format!(
                "{method} {target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n{header}\r\n"
            );
            let answers = (servers.0.ask(&request).await, servers.1.ask(&request).await);
            assert_eq!(
                without_date(answers.0),
                without_date(answers.1),
                "{request}"
            );
        }
        let calls = direct.asked.lock().unwrap().clone();
        assert!(!calls.is_empty());
        assert_eq!(calls, *routed.asked.lock().unwrap());
    }
}

#[tokio::test]
async fn connections_beyond_the_first_128_are_served_by_the_second_runtime() {
    let second = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("second")
        .enable_all()
        .build()
        .unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let is_second = async || (std::thread::current().name() == Some("second")).to_string();
    let connections = Connections::new(ConnectionLimits::of_open_files(u64::MAX), &Meter::new())
        .unwrap()
        .with_second_runtime(Some(second.handle().clone()));
    tokio::spawn(connections.serve(
        listener,
        Router::new().route("/", get(is_second)),
        std::future::pending(),
    ));

    let mut streams = Vec::new();
    for _ in 0..129 {
        streams.push(TcpStream::connect(address).await.unwrap());
    }
    for expected in ["true", "false"] {
        let mut stream = streams.pop().unwrap();
        stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        let response = rest(&mut stream).await;
        assert!(response.ends_with(expected), "{response}");
    }
    second.shutdown_background();
}
