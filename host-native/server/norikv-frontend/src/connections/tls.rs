//! TLS on the clients' port.
//!
//! TLS is detected from the first byte of a connection. No HTTP request starts with the byte that
//! starts a TLS handshake.
//!
//! **Invariant: no connection outlives the removal of a CA in its certificate's chain.**
//!
//! 1. The host leaves a removed CA out of the next [`TlsSettings`], so new handshakes fail.
//! 2. A removed intermediate may still lead to an accepted root, so the chain is checked after the handshake too.
//! 3. An open connection ends when the settings list one of its issuers as removed.
//! 4. The settings lag the cluster map by a moment, so requests are checked against the map itself.

mod certificate;
mod expiring;
mod failures;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use nori_observe::Meter;
use norikv_placement::ClientCaId;
use norikv_types::WallMs;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

pub use self::certificate::ClientCa;
pub(crate) use self::certificate::ClientCertificate;
use self::expiring::Expiring;
use self::failures::{Failures, Reason};
use super::lingering::{Lingering, Unread};
use super::unauthenticated::ClientConnection;

/// What a server needs for handshakes.
#[derive(Debug)]
pub struct TlsSettings {
    /// Accepts the client certificates of `client_cas`.
    pub config: Arc<ServerConfig>,
    /// The CAs whose client certificates are accepted.
    pub client_cas: Vec<ClientCa>,
    /// The CAs that an operator has removed.
    pub removed: BTreeSet<ClientCaId>,
}

/// The TLS side of a server. Clones share it.
#[derive(Debug, Clone)]
pub struct Tls {
    settings: watch::Receiver<Arc<TlsSettings>>,
    failures: Arc<Failures>,
    expiring: Arc<Expiring>,
}

/// Marks a request that came without TLS although the node offers TLS.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Plaintext;

/// A client's connection, with TLS or without.
pub(super) type Stream = Either<Lingering, Box<TlsStream<Lingering>>>;

impl Tls {
    /// Each handshake uses the latest `settings`. Registers its metrics in `meter`.
    ///
    /// # Errors
    /// When `meter` already has those of another server.
    pub fn new(
        settings: watch::Receiver<Arc<TlsSettings>>,
        meter: &Meter,
    ) -> Result<Self, nori_observe::Error> {
        Ok(Self {
            settings,
            failures: Arc::new(Failures::register(meter)?),
            expiring: Arc::new(Expiring::register(meter)?),
        })
    }

    /// The expiry time and the name of each certificate that a connection uses and that expires soon, the
    /// earliest first.
    #[must_use]
    pub fn expiring_certificates(&self) -> Vec<(WallMs, String)> {
        self.expiring.list()
    }

    async fn accept(
        &self,
        stream: Lingering,
        connection: &ClientConnection,
    ) -> io::Result<TlsStream<Lingering>> {
        let settings = Arc::clone(&self.settings.borrow());
        let attempt = self.failures.begin(connection.address());
        let acceptor = TlsAcceptor::from(Arc::clone(&settings.config));
        let stream = match acceptor.accept(stream).await {
            Ok(stream) => stream,
            Err(error) => return Err(attempt.fail(Reason::of(&error), error)),
        };
        if let Some(chain) = stream.get_ref().1.peer_certificates() {
            let mut certificate = ClientCertificate::read(chain, &settings.client_cas);
            if let Err(error) = certificate.check_issuers(&settings.removed) {
                return Err(attempt.fail(Reason::UnknownCa, io::Error::other(error)));
            }
            certificate.listing = self.expiring.note(&certificate, connection.address());
            connection.certificate.get_or_init(|| certificate);
            // gRPC clients connect to every endpoint long before they send it a request.
            connection.welcome();
            connection.make_persistent();
        }
        attempt.succeed();
        Ok(stream)
    }
}

/// Accepts TLS if the client begins with a handshake and the server has a certificate.
pub(super) async fn open(
    stream: TcpStream,
    unread: &Unread,
    tls: Option<&Tls>,
    connection: &ClientConnection,
) -> io::Result<Stream> {
    let wrap = |stream| Lingering::new(stream, unread.clone(), connection.progress.clone());
    let Some(tls) = tls else {
        return Ok(Either::Left(wrap(stream)));
    };
    let mut first = [0];
    let is_tls = stream.peek(&mut first).await? == 1 && first == HANDSHAKE;
    let stream = wrap(stream);
    if !is_tls {
        return Ok(Either::Left(stream));
    }
    connection.enter().await;
    let stream = tls.accept(stream, connection).await?;
    Ok(Either::Right(Box::new(stream)))
}

/// Completes when an issuer of the certificate of an [`open`] connection is removed.
pub(super) async fn issuer_removed(tls: Option<&Tls>, connection: &ClientConnection) {
    if let (Some(tls), Some(certificate)) = (tls, connection.certificate.get()) {
        let mut settings = tls.settings.clone();
        let removed = settings.wait_for(|now| certificate.check_issuers(&now.removed).is_err());
        if removed.await.is_ok() {
            return;
        }
    }
    std::future::pending::<()>().await;
}

/// The content type of a TLS handshake record (RFC 8446 §5.1).
const HANDSHAKE: [u8; 1] = [22];
