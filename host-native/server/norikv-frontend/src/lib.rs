#![doc = include_str!("../README.md")]
//!
//! This crate reaches the node only through a [`ServiceHandle`], and knows no threads, disks or peers.
#![forbid(unsafe_code)]

mod access;
mod audit;
mod batch;
mod budget;
mod connections;
pub mod defaults;
#[doc(hidden)]
pub mod fake;
mod get_many;
pub mod grpc_timeout;
mod guard;
mod guarded;
mod key_set;
pub mod keys;
mod namespaces;
mod origin;
mod port;
pub mod reply;
mod responses;
mod service;
pub mod snapshots;
pub mod transactions;
mod walk;
mod watch;

pub use access::{Caller, accepts_plaintext};
pub use batch::Batch;
pub use budget::{Budget, Charge, Charged, StreamSlot};
pub use connections::{
    Client, ClientCa, ClientConnection, ConnectionLimits, Connections, Duplex, Protocol, RateLimit,
    Stalled, Tls, TlsSettings, serve,
};
pub use get_many::GetMany;
pub use guarded::Guarded;
pub use key_set::KeySetRead;
pub use namespaces::{CheckedChannel, Login, NamespaceClient, NamespaceRates};
pub use port::{Api, Arrival, DirectApi, ErrorFormat, FileRejection, Port};

pub use responses::{ClientProtocol, RequestKind};
pub use service::{NodeInfo, Service, ServiceHandle, Statistics};
pub use walk::{Deletion, Progress, RangeWalk};
pub use watch::{Pages, Stopping};
