//! The QUIC connections of the benchmark's minimal replicated log. The leader has one connection
//! with one stream to each follower.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use quinn::congestion::CubicConfig;
use quinn::{
    AckFrequencyConfig, ClientConfig, Endpoint, EndpointConfig, RecvStream, SendStream,
    ServerConfig, TokioRuntime, TransportConfig,
};
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use socket2::{Domain, Socket, Type};

/// Both directions of a stream.
pub(super) type Link = (SendStream, RecvStream);

/// Writes the certificate that the followers present and the leader trusts.
pub(crate) fn write_certificate(folder: &Path) -> Result<()> {
    let made = rcgen::generate_simple_self_signed([NAME.to_owned()])?;
    fs::write(folder.join(CERTIFICATE), made.cert.der())?;
    fs::write(folder.join(KEY), made.signing_key.serialize_der())?;
    Ok(())
}

/// Connects to the followers, which may still be starting.
pub(super) async fn connect(
    own: SocketAddr,
    followers: [SocketAddr; 2],
    folder: &Path,
) -> Result<Vec<Link>> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from(read(folder, CERTIFICATE)?))?;
    let mut config = ClientConfig::with_root_certificates(Arc::new(roots))?;
    config.transport_config(transport());
    let endpoint = endpoint(own, None)?;
    let mut links = Vec::new();
    for follower in followers {
        let connection = endpoint.connect_with(config.clone(), follower, NAME)?.await;
        let connection = connection.with_context(|| format!("connecting to {follower}"))?;
        links.push(connection.open_bi().await?);
    }
    Ok(links)
}

/// Waits for the leader's first batch.
pub(super) async fn accept(own: SocketAddr, folder: &Path) -> Result<Link> {
    let chain = vec![CertificateDer::from(read(folder, CERTIFICATE)?)];
    let key = PrivatePkcs8KeyDer::from(read(folder, KEY)?);
    let mut config = ServerConfig::with_single_cert(chain, key.into())?;
    config.transport_config(transport());
    let endpoint = endpoint(own, Some(config))?;
    let incoming = endpoint.accept().await.context("the socket is closed")?;
    Ok(incoming.await?.accept_bi().await?)
}

fn endpoint(address: SocketAddr, server: Option<ServerConfig>) -> Result<Endpoint> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    socket.set_recv_buffer_size(WINDOW_BYTES)?;
    socket.set_send_buffer_size(WINDOW_BYTES)?;
    let bound = socket.bind(&address.into());
    bound.with_context(|| format!("listening on {address}"))?;
    let (config, runtime) = (EndpointConfig::default(), Arc::new(TokioRuntime));
    Ok(Endpoint::new(config, server, socket.into(), runtime)?)
}

/// Configures QUIC so that a batch is sent immediately and QUIC ACKs are piggybacked on the
/// follower's acknowledgements.
fn transport() -> Arc<TransportConfig> {
    let mut congestion = CubicConfig::default();
    congestion.initial_window(WINDOW_BYTES as u64);
    let mut acks = AckFrequencyConfig::default();
    acks.ack_eliciting_threshold(128_u32.into());
    let mut transport = TransportConfig::default();
    transport
        .congestion_controller_factory(Arc::new(congestion))
        .ack_frequency_config(Some(acks))
        .initial_rtt(Duration::from_millis(10))
        .keep_alive_interval(Some(Duration::from_secs(5)));
    Arc::new(transport)
}

fn read(folder: &Path, name: &str) -> Result<Vec<u8>> {
    let path = folder.join(name);
    fs::read(&path).with_context(|| format!("reading {}", path.display()))
}

const NAME: &str = "limit";
const CERTIFICATE: &str = "certificate.der";
const KEY: &str = "key.der";
/// Size of the sockets' buffers and of the initial congestion window.
const WINDOW_BYTES: usize = 4 << 20;
