//! Counts every response where it leaves the server, so that rejections count too.

use std::sync::OnceLock;

use nori_observe::{Counter, Meter};
use norikv_types::ErrorKind;

/// A protocol in which clients send requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it all")]
pub enum ClientProtocol {
    Http,
    Grpc,
    Redis,
    Etcd,
}

/// What a request does, as far as its route or command tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestKind {
    /// It reads keys.
    Read,
    /// It may write keys.
    Write,
    /// A watch, a health check, administration, and so on.
    Other,
    /// Many writes. Unless it fails as a whole, its handler counts each of them.
    Batch,
}

/// The counters of `norikv_responses`. By default there are none.
#[derive(Debug, Default)]
pub(crate) struct Responses(Vec<Series>);

/// Most combinations of labels never occur, so a series is registered with its first response.
#[derive(Debug)]
struct Series {
    meter: Meter,
    labels: [(&'static str, &'static str); 3],
    counter: OnceLock<Counter>,
}

/// A request in progress. It counts as cancelled if it is dropped, as when its client disconnects.
#[derive(Debug)]
pub(crate) struct PendingResponse<'a> {
    responses: &'a Responses,
    protocol: ClientProtocol,
    kind: RequestKind,
    /// A position in [`codes`].
    code: usize,
}

impl Responses {
    pub(crate) fn register(meter: &Meter) -> Result<Self, nori_observe::Error> {
        let mut all = Vec::new();
        for protocol in PROTOCOLS {
            for kind in KINDS {
                for code in codes() {
                    let mut series = Series {
                        meter: meter.clone(),
                        labels: [("protocol", protocol), ("kind", kind), ("code", code)],
                        counter: OnceLock::new(),
                    };
                    // With these, a new node already shows every value of each label.
                    if code == "ok" || (protocol, kind) == ("http", "write") {
                        series.counter = series.register()?.into();
                    }
                    all.push(series);
                }
            }
        }
        Ok(Self(all))
    }

    pub(crate) const fn begin(
        &self,
        protocol: ClientProtocol,
        kind: RequestKind,
    ) -> PendingResponse<'_> {
        PendingResponse {
            responses: self,
            protocol,
            kind,
            code: CANCELLED,
        }
    }
}

impl Series {
    fn register(&self) -> Result<Counter, nori_observe::Error> {
        let help = "Responses to clients, including rejections. A batch counts each write.";
        self.meter.counter("norikv_responses", help, &self.labels)
    }

    fn count(&self) {
        // It fails only if an embedding program has taken the series. No request should fail for that.
        self.counter
            .get_or_init(|| self.register().unwrap_or_default())
            .add(1);
    }
}

impl PendingResponse<'_> {
    pub(crate) fn end(mut self, error: Option<ErrorKind>) {
        let position = |error| {
            ERRORS
                .iter()
                .position(|known| *known == error)
                .unwrap_or(INTERNAL)
        };
        self.code = error.map_or(OK, position);
    }
}

impl Drop for PendingResponse<'_> {
    fn drop(&mut self) {
        let kind = match self.kind {
            RequestKind::Batch if self.code == OK => return,
            RequestKind::Batch => RequestKind::Write,
            kind => kind,
        };
        let row = self.protocol as usize * KINDS.len() + kind as usize;
        if let Some(series) = self.responses.0.get(row * (CANCELLED + 1) + self.code) {
            series.count();
        }
    }
}

fn codes() -> impl Iterator<Item = &'static str> {
    ERRORS
        .into_iter()
        .map(ErrorKind::code)
        .chain(["ok", "cancelled"])
}

/// The labels, in the order of the enums' variants.
const PROTOCOLS: [&str; 4] = ["http", "grpc", "redis", "etcd"];
const KINDS: [&str; 3] = ["read", "write", "other"];
const INTERNAL: usize = 0;
const OK: usize = ERRORS.len();
const CANCELLED: usize = OK + 1;
const ERRORS: [ErrorKind; 20] = [
    ErrorKind::Internal,
    ErrorKind::NotFound,
    ErrorKind::PreconditionFailed,
    ErrorKind::Overloaded,
    ErrorKind::Invalid,
    ErrorKind::TooLarge,
    ErrorKind::IdempotencyMismatch,
    ErrorKind::NotLeader,
    ErrorKind::NoLeader,
    ErrorKind::TimedOut,
    ErrorKind::Corrupt,
    ErrorKind::NoSpace,
    ErrorKind::NotANumber,
    ErrorKind::Overflow,
    ErrorKind::SeveralGroups,
    ErrorKind::Compacted,
    ErrorKind::IdempotencyExpired,
    ErrorKind::Unauthenticated,
    ErrorKind::Forbidden,
    ErrorKind::SnapshotLost,
];

#[test]
fn lost_snapshot_is_not_counted_as_an_internal_error() {
    let responses = Responses::register(&Meter::new()).unwrap();
    responses
        .begin(ClientProtocol::Http, RequestKind::Read)
        .end(Some(ErrorKind::SnapshotLost));
    let registered = (responses.0.iter()).filter(|series| series.counter.get().is_some());
    let read_errors = registered.filter_map(|series| {
        let [_, (_, kind), (_, code)] = series.labels;
        (kind == "read" && code != "ok").then_some(code)
    });
    assert_eq!(Vec::from_iter(read_errors), ["snapshot_lost"]);
}
