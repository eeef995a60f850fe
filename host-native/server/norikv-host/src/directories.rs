//! The directories of a new cluster: one for each node, and one for the authority that issues their
//! certificates.
//!
//! **Invariant: a cluster's directory is complete if it contains the file [`MADE`]. A node's directory is
//! complete if it contains a configuration file.** Incomplete directories from an earlier attempt are
//! rewritten.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result};
use norikv_api::{CLUSTER_NAME, HostPort};
use norikv_transport_quic::{Authority, ClientAuthority, Credentials, TrustedClients};
use norikv_types::NodeId;

use crate::config::{
    self, Advertise, Begin, FILE_NAME, InitialAccess, NodeFile, PeerEntry, Tuning,
};
use crate::ports::Ports;

/// The listening and advertised addresses of a node of a new cluster.
#[derive(Debug, Clone)]
pub struct Site {
    pub http: SocketAddr,
    pub quic: SocketAddr,
    pub advertise: Advertise,
}

impl Site {
    /// The advertised hosts, without ports.
    fn hosts(&self) -> Vec<String> {
        let client_address = self.advertise.http.clone();
        let client_address = client_address.unwrap_or_else(|| self.http.into());
        [
            bare(self.peer_address().host()),
            bare(client_address.host()),
        ]
        .into()
    }

    fn peer_address(&self) -> HostPort {
        let advertised = self.advertise.quic.clone();
        advertised.unwrap_or_else(|| self.quic.into())
    }
}

/// How the certificates of a new cluster are issued.
#[derive(Debug, Default)]
pub struct Issuing {
    /// By default, a new authority.
    pub authority: Option<Authority>,
    /// The CA of client certificates. By default, a new one.
    pub clients: Option<ClientAuthority>,
    /// Further hosts of every node.
    pub hosts: Vec<String>,
}

/// Creates a cluster in `directory` with one node per site, numbered from 1. Without `access`, the
/// cluster requires no tokens. The logs of its groups start after the position `begin`.
///
/// # Errors
/// When something cannot be written, or a host is not valid in a certificate.
pub fn make(
    directory: &Path,
    sites: &[Site],
    groups: u32,
    access: Option<&InitialAccess>,
    begin: Option<Begin>,
    issuing: Issuing,
) -> Result<()> {
    let cluster = config::draw()?;
    let authority = match issuing.authority {
        Some(authority) => authority,
        None => Authority::create(cluster).context("creating the cluster CA")?,
    };
    let authority_directory = directory.join(AUTHORITY);
    if authority_directory.exists() {
        fs::remove_dir_all(&authority_directory)?;
    }
    authority.save(&authority_directory)?;
    let clients = match issuing.clients {
        Some(clients) => clients,
        None => ClientAuthority::create(cluster).context("creating the clients' CA")?,
    };
    clients.save(&authority_directory.join(ClientAuthority::DIRECTORY))?;
    let numbered = || (1..).zip(sites);
    for (node, site) in numbered() {
        let peers = numbered().filter(|(peer, _)| *peer != node);
        let peers = peers.map(|(node, site)| PeerEntry {
            node,
            quic: site.peer_address(),
        });
        let file = NodeFile {
            cluster: format!("{cluster:016x}"),
            node,
            http: site.http,
            quic: site.quic,
            operators: None,
            redis: None,
            redis_flush: None,
            redis_scripts: None,
            groups,
            zone: None,
            weight: None,
            founders: Vec::new(),
            access: access.cloned(),
            begin,
            advertise: Advertise {
                names: host_names(&issuing.hosts),
                ..site.advertise.clone()
            },
            tuning: Tuning::default(),
            telemetry: None,
            peers: peers.collect(),
        };
        let hosts = [site.hosts(), issuing.hosts.clone()].concat();
        let credentials = issue(&authority, node, &hosts)?;
        write(
            &of_node(directory, node),
            &file,
            &credentials,
            Some(clients.certificates()),
        )?;
    }
    fs::write(directory.join(MADE), "")
        .with_context(|| format!("writing to {}", directory.display()))
}

/// Makes a cluster of `count` nodes on free ports of this machine. It requires no tokens.
///
/// # Errors
/// When no ports are free, or something cannot be written.
pub fn make_local(directory: &Path, count: u64, groups: u32, begin: Option<Begin>) -> Result<()> {
    // Keep the ports bound until all are chosen, so that no port is chosen twice.
    let mut ports = Ports::default();
    let sites = (0..count).map(|_| {
        let (http, quic) = ports.draw()?;
        let advertise = Advertise::default();
        Ok(Site {
            http,
            quic,
            advertise,
        })
    });
    let sites = sites.collect::<Result<Vec<Site>>>()?;
    let issuing = Issuing::default();
    make(directory, &sites, groups, None, begin, issuing)
}

/// Writes the directory of one node, the configuration file last. `clients_ca` is in PEM.
///
/// # Errors
/// When something cannot be written.
pub fn write(
    directory: &Path,
    file: &NodeFile,
    credentials: &Credentials,
    clients_ca: Option<&str>,
) -> Result<()> {
    let tls = directory.join("tls");
    if tls.exists() {
        fs::remove_dir_all(&tls).with_context(|| format!("removing {}", tls.display()))?;
    }
    credentials.save(&tls)?;
    if let Some(certificates) = clients_ca {
        let path = tls.join(TrustedClients::FILE);
        let written = File::create(&path).and_then(|mut file| {
            file.write_all(certificates.as_bytes())?;
            file.sync_all()
        });
        written.with_context(|| format!("writing {}", path.display()))?;
    }
    let log = directory.join("log");
    fs::create_dir_all(&log).with_context(|| format!("creating {}", log.display()))?;
    file.save(&directory.join(FILE_NAME))
}

/// Issues a certificate for a node with these `hosts`, valid for both peers and clients.
///
/// # Errors
/// When a host is not valid in a certificate.
pub fn issue(authority: &Authority, node: u64, hosts: &[String]) -> Result<Credentials> {
    let everywhere = [CLUSTER_NAME, "localhost", "127.0.0.1", "::1"].map(str::to_owned);
    let names: BTreeSet<String> = hosts
        .iter()
        .map(|host| bare(host))
        .chain(everywhere)
        .collect();
    let names = Vec::from_iter(names);
    Ok(authority.issue(NodeId(node), &names)?)
}

/// Reads the authority of a command that has `--authority`.
///
/// # Errors
/// When its files cannot be read or do not match.
pub fn authority(directory: &Path) -> Result<Authority> {
    Authority::load(directory).with_context(|| {
        let directory = directory.display();
        format!("the cluster CA in {directory}; specify its directory with --authority")
    })
}

/// Those of a certificate's `hosts` that belong in `names` under `[advertise]`.
pub fn host_names(hosts: &[String]) -> Vec<String> {
    let is_name = |host: &String| {
        let address = format!("{host}:1").parse::<HostPort>();
        address.is_ok_and(|address| address.ip_address().is_none())
    };
    hosts
        .iter()
        .map(|host| bare(host))
        .filter(is_name)
        .collect()
}

/// Creates a file that only its owner can read.
///
/// # Errors
/// When it already exists or cannot be created.
pub fn private_file(path: &Path) -> Result<File> {
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path);
    file.with_context(|| format!("creating {}", path.display()))
}

/// The directory of a node within a cluster's directory.
pub fn of_node(directory: &Path, node: u64) -> std::path::PathBuf {
    directory.join(format!("node-{node}"))
}

/// A host as certificates have it: without IPv6 brackets and without a final dot.
fn bare(host: &str) -> String {
    host.trim_matches(['[', ']'])
        .trim_end_matches('.')
        .to_owned()
}

/// Marks the directory of a complete cluster.
pub const MADE: &str = "cluster.made";
/// The directory of the authority within a cluster's directory.
pub const AUTHORITY: &str = "authority";
