//! NoriKV over HTTP/1.1, with or without TLS: one connection, one request at a time.

use std::io::Write;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bytes::{Bytes, BytesMut};
use httparse::{EMPTY_HEADER, Response, Status};
use norikv_api::ItemBody;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use serde::Deserialize;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsConnector;

use super::{Answer, Call, READ_BYTES, connect};

/// A connection to one node.
pub(crate) struct Http {
    socket: Box<dyn Socket>,
    /// The HTTP version and headers that follow the path in every request.
    head: String,
    /// Further parameters of every scan.
    scan_parameters: &'static str,
    request: Vec<u8>,
    /// The body of a transfer.
    json: Vec<u8>,
    received: BytesMut,
}

/// The TLS configuration and token for a cluster that requires authentication.
#[derive(Clone)]
pub(crate) struct Credentials {
    tls: TlsConnector,
    token: String,
}

/// What the harness reads of a transaction's response.
#[derive(Deserialize)]
struct Executed {
    succeeded: bool,
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Socket for S {}

impl Credentials {
    /// Trusts `authority`, a certificate in PEM, and authenticates with `token`.
    pub(crate) fn new(authority: &str, token: &str) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(authority.as_bytes())?)?;
        #[expect(deprecated, reason = "the server uses this provider")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self {
            tls: Arc::new(config).into(),
            token: token.to_owned(),
        })
    }
}

impl Http {
    pub(crate) async fn connect(
        node: SocketAddr,
        credentials: Option<&Credentials>,
    ) -> Result<Self> {
        let socket = connect(node).await?;
        let mut head = format!(" HTTP/1.1\r\nhost: {node}\r\n");
        let socket: Box<dyn Socket> = match credentials {
            None => Box::new(socket),
            Some(Credentials { tls, token }) => {
                head.push_str(&format!("authorization: Bearer {token}\r\n"));
                let socket = tls.connect(node.ip().into(), socket).await;
                Box::new(socket.with_context(|| format!("TLS with {node}"))?)
            }
        };
        Ok(Self {
            socket,
            head,
            scan_parameters: "",
            request: Vec::new(),
            json: Vec::new(),
            received: BytesMut::new(),
        })
    }

    /// Makes all further scans read each group at its own time.
    pub(crate) const fn scan_per_group(&mut self) {
        self.scan_parameters = "&consistency=per_group";
    }

    pub(super) async fn call(&mut self, call: Call<'_>) -> Result<Answer> {
        self.request.clear();
        let mut body = None;
        match call {
            Call::Put { key, value } => {
                body = Some(value);
                write!(self.request, "PUT /kv/{}", str::from_utf8(key)?)?;
            }
            Call::Get { key } => write!(self.request, "GET /kv/{}", str::from_utf8(key)?)?,
            Call::Scan {
                prefix,
                after,
                limit,
            } => {
                let (prefix, after) = (str::from_utf8(prefix)?, str::from_utf8(after)?);
                write!(
                    self.request,
                    "GET /kv?prefix={prefix}&cursor={after}&limit={limit}{}",
                    self.scan_parameters
                )?;
            }
            Call::Transfer { from, to, amount } => {
                let (from, to) = (str::from_utf8(from)?, str::from_utf8(to)?);
                self.json.clear();
                write!(
                    self.json,
                    r#"{{"compare":[{{"key":"{from}","relation":">=","number":{amount}}}],"then":[{{"op":"increment","key":"{from}","by":-{amount}}},{{"op":"increment","key":"{to}","by":{amount}}}]}}"#
                )?;
                body = Some(&self.json);
                write!(self.request, "POST /txn?across_groups=true")?;
            }
            Call::CompareAndPut {
                keys: [from, to],
                old: [from_old, to_old],
                new: [from_new, to_new],
            } => {
                let (from, to) = (str::from_utf8(from)?, str::from_utf8(to)?);
                self.json.clear();
                write!(
                    self.json,
                    r#"{{"compare":[{{"key":"{from}","value":"{from_old}"}},{{"key":"{to}","value":"{to_old}"}}],"then":[{{"op":"put","key":"{from}","value":"{from_new}"}},{{"op":"put","key":"{to}","value":"{to_new}"}}]}}"#
                )?;
                body = Some(&self.json);
                write!(self.request, "POST /txn?across_groups=true")?;
            }
        }
        self.request.extend_from_slice(self.head.as_bytes());
        if let Some(body) = body {
            write!(self.request, "content-length: {}\r\n", body.len())?;
        }
        self.request.extend_from_slice(b"\r\n");
        self.request.extend_from_slice(body.unwrap_or_default());
        self.socket.write_all(&self.request).await?;
        self.socket.flush().await?;
        let (status, body) = loop {
            self.received.reserve(READ_BYTES);
            let read = self.socket.read_buf(&mut self.received).await?;
            ensure!(read > 0, "the node closed the connection");
            if let Some(response) = take_response(&mut self.received)? {
                break response;
            }
        };
        Ok(match (call, status) {
            (Call::Put { .. }, 200) => Answer::Stored,
            (Call::Get { .. }, 200) => Answer::Value(body.freeze()),
            (Call::Get { .. }, 404) => Answer::Absent,
            (Call::Scan { .. }, 200) => Answer::Items(items(&body)?),
            (Call::Transfer { .. } | Call::CompareAndPut { .. }, 200) => {
                Answer::of_transfer(serde_json::from_slice::<Executed>(&body)?.succeeded)
            }
            _ => Answer::Failed(format!("{status} {}", String::from_utf8_lossy(&body))),
        })
    }
}

/// The keys and values in the body of a scan's page.
fn items(body: &[u8]) -> Result<Vec<(Bytes, Bytes)>> {
    let lines = serde_json::Deserializer::from_slice(body).into_iter::<ItemBody>();
    let items = lines.map(|line| line?.into_item().map_err(anyhow::Error::msg));
    items
        .map(|item| item.map(|item| (item.key, item.value)))
        .collect()
}

/// Removes a response from `received` and returns its status and body; `None` while it is incomplete.
fn take_response(received: &mut BytesMut) -> Result<Option<(u16, BytesMut)>> {
    let mut headers = [EMPTY_HEADER; 24];
    let mut response = Response::new(&mut headers);
    let Status::Complete(head_bytes) = response.parse(received)? else {
        return Ok(None);
    };
    let status = response.code.context("a response has no status")?;
    let mut headers = response.headers.iter();
    let length = headers.find(|header| header.name.eq_ignore_ascii_case("content-length"));
    let length = length.context("a response has no Content-Length")?;
    let length: usize = str::from_utf8(length.value)?.parse()?;
    if received.len() - head_bytes < length {
        return Ok(None);
    }
    let mut complete = received.split_to(head_bytes + length);
    Ok(Some((status, complete.split_off(head_bytes))))
}
