//! The systems that are measured, and how clients reach each.

pub(super) mod etcd;
pub(super) mod norikv;
mod redis;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::ValueEnum;
use serde::Serialize;

use super::args::Workload;
use super::processes::Processes;
use super::wire::Connection;
use super::wire::etcd::Etcd;
use super::wire::http::Http;
use super::wire::redis::Redis;
use super::wire::stream::Stream;
use norikv::Norikv;

/// A store and the protocol of its clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    /// NoriKV over HTTP/1.1: one connection per client.
    Http,
    /// NoriKV over gRPC: one bidirectional stream to each target node.
    Grpc,
    /// NoriKV through one `norikv_client::Client`.
    Client,
    /// Like http, but with TLS and a token.
    Tls,
    /// etcd over gRPC: one connection to each target member.
    Etcd,
    /// Like etcd, but with one connection per client; runs only if named.
    EtcdUnshared,
    /// Redis with appendfsync always and two replicas: SET and WAIT 1.
    Redis,
}

/// The nodes that clients send requests to. Requests to Redis always go to the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Asked {
    /// The clients are spread over all three nodes.
    Any,
    /// All clients send requests to the leader. One NoriKV node then leads every group.
    Leader,
}

/// A named program: a build of NoriKV, or a system that it is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Program {
    pub(super) name: String,
    pub(super) path: PathBuf,
}

/// A system under test: a program and the protocol of its clients.
#[derive(Debug, Clone)]
pub(super) struct System {
    pub(super) kind: Kind,
    pub(super) program: Program,
}

/// A running cluster.
pub(super) enum Running {
    Norikv(Kind, Box<Norikv>),
    /// Another system, and the nodes that are asked, with the leader first.
    Peer(Kind, Processes, Vec<SocketAddr>),
}

impl Kind {
    pub(super) const fn is_norikv(self) -> bool {
        matches!(self, Self::Http | Self::Grpc | Self::Client | Self::Tls)
    }

    /// Whether its clients run `workload`.
    pub(super) const fn runs(self, workload: Workload) -> bool {
        match workload {
            Workload::Put => true,
            Workload::Get => self.is_norikv() || matches!(self, Self::Etcd | Self::EtcdUnshared),
            Workload::Scan | Workload::Prefix => matches!(self, Self::Http | Self::Etcd),
            Workload::Transfer | Workload::Transfer10 | Workload::Transfer2 => {
                matches!(
                    self,
                    Self::Http | Self::Client | Self::Etcd | Self::EtcdUnshared
                )
            }
            Workload::ScanPerGroup | Workload::Backup => matches!(self, Self::Http),
            Workload::Failover | Workload::Idle => false,
        }
    }

    /// Its name on the command line.
    pub(super) fn name(self) -> String {
        let value = self.to_possible_value();
        value.map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// The name of its system in the tables; `build` is used only for NoriKV.
    pub(super) fn system_name(self, build: &str) -> String {
        if self.is_norikv() {
            format!("{build} {}", self.name())
        } else {
            self.name()
        }
    }
}

impl System {
    pub(super) fn name(&self) -> String {
        self.kind.system_name(&self.program.name)
    }

    /// Starts three processes in the empty `directory` and waits until they serve. NoriKV gets `groups`
    /// groups, or its default.
    pub(super) async fn start(
        &self,
        directory: &Path,
        groups: Option<u32>,
        at: Asked,
    ) -> Result<Running> {
        let (kind, path) = (self.kind, &self.program.path);
        let (processes, mut asked) = match kind {
            Kind::Etcd | Kind::EtcdUnshared => etcd::start(path, directory).await?,
            Kind::Redis => {
                let (processes, primary) = redis::start(path, directory).await?;
                (processes, vec![primary])
            }
            Kind::Http | Kind::Grpc | Kind::Client | Kind::Tls => {
                let mut cluster = Norikv::start(path, directory, groups, kind == Kind::Tls).await?;
                cluster.ask_at(at).await?;
                return Ok(Running::Norikv(kind, Box::new(cluster)));
            }
        };
        if at == Asked::Leader {
            asked.truncate(1);
        }
        Ok(Running::Peer(kind, processes, asked))
    }
}

impl Running {
    pub(super) fn processes(&mut self) -> &mut Processes {
        match self {
            Self::Norikv(_, cluster) => &mut cluster.processes,
            Self::Peer(_, processes, _) => processes,
        }
    }

    /// Opens the connections for `count` clients.
    pub(super) async fn connect(&self, count: usize) -> Result<Vec<Connection>> {
        let mut connections = Vec::new();
        match self {
            Self::Norikv(Kind::Grpc, cluster) => {
                let mut streams = Vec::new();
                for node in &cluster.asked {
                    streams.push(Stream::connect(*node).await?);
                }
                let streams = streams.into_iter().cycle().take(count);
                connections.extend(streams.map(Connection::Stream));
            }
            Self::Norikv(Kind::Client, cluster) => {
                let client = cluster.client();
                connections.resize_with(count, || Connection::Client(client.clone()));
            }
            Self::Norikv(_, cluster) => {
                for node in cluster.asked.iter().cycle().take(count) {
                    let http = Http::connect(*node, cluster.credentials.as_ref()).await?;
                    connections.push(Connection::Http(http));
                }
            }
            Self::Peer(Kind::Etcd, _, asked) => {
                let mut shared = Vec::new();
                for member in asked {
                    shared.push(Box::new(Etcd::connect(*member).await?));
                }
                connections.extend(shared.into_iter().cycle().take(count).map(Connection::Etcd));
            }
            Self::Peer(Kind::EtcdUnshared, _, asked) => {
                for member in asked.iter().cycle().take(count) {
                    let etcd = Box::new(Etcd::connect(*member).await?);
                    connections.push(Connection::Etcd(etcd));
                }
            }
            Self::Peer(Kind::Redis, _, asked) => {
                for _ in 0..count {
                    connections.push(Connection::Redis(Redis::connect(asked[0]).await?));
                }
            }
            Self::Peer(kind @ (Kind::Http | Kind::Grpc | Kind::Client | Kind::Tls), ..) => {
                unreachable!("{kind:?} is a client of NoriKV")
            }
        }
        Ok(connections)
    }
}
