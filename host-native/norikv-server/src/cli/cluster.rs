//! Arguments of the commands that create a cluster and change its members.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use norikv_api::HostPort;

use super::AccessArg;
use super::values::{groups, number};

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Show which nodes are alive and ready, which groups they lead, and how many replicas still
    /// have to move.
    Status,
    /// Tell whether every group keeps its majority if a node stops now. Exits with 1 if not.
    MayStop(MayStop),
    /// Create an invitation for a new node: one line of text with everything the node needs to
    /// join.
    #[command(after_help = INVITE_HELP)]
    Invite(Invite),
    /// Move all replicas off a node until it is restored, for instance before its machine is
    /// repaired.
    Drain(Member),
    /// Give a drained node its share of the replicas again.
    Restore(Member),
    /// Move all replicas off a node, then remove it from the cluster.
    Remove(Member),
    /// Recover groups that have permanently lost their majority. Only shows the plan, unless --yes
    /// is given.
    #[command(after_help = RECOVER_HELP)]
    Recover(Recover),
    /// List the keys that are corrupt on every replica. With --confirm, delete them, so that their
    /// groups recover. Exits with 1 while any are left.
    DiscardCorrupt(DiscardCorrupt),
    /// Pause the automatic movement of replicas.
    Pause,
    /// Resume the automatic movement of replicas.
    Resume,
    /// Redistribute all groups, including those placed by hand with `norikv shard`.
    Rebalance,
    /// Change a setting of the whole cluster.
    #[command(subcommand)]
    Set(Setting),
}

#[derive(Debug, Args)]
pub(crate) struct Invite {
    /// Write the invitation to a new file that only you can read, instead of printing it.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// How long the invitation is valid.
    #[arg(long, default_value_t = 60, value_parser = number(1..=100_000_u32))]
    pub(crate) minutes: u32,
    /// A name or IP address at which clients will reach the node, to include in its certificate.
    /// May be repeated. Not needed for `norikv` or `norikv-client` if they trust the cluster's
    /// certificate authority.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    pub(crate) hosts: Vec<String>,
    /// The same as --host.
    #[arg(long = "address", value_name = "HOST", value_delimiter = ',')]
    pub(crate) addresses: Vec<String>,
    /// The folder of the cluster's authority [default: `authority` in --data-dir].
    #[arg(long, value_name = "FOLDER")]
    pub(crate) authority: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct Member {
    /// The node.
    #[arg(value_parser = number(1..=u64::MAX))]
    pub(crate) node: u64,
}

#[derive(Debug, Args)]
pub(crate) struct MayStop {
    /// The node.
    #[arg(value_parser = number(1..=u64::MAX))]
    pub(crate) node: u64,
    /// Wait until the node may stop. Ends at once if waiting cannot help.
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Recover {
    /// The nodes that are permanently lost. After `norikv discard-log` there may be none.
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = number(1..=u64::MAX))]
    pub(crate) gone: Vec<u64>,
    /// Carry out the recovery. Writes that only the lost nodes had are lost for good. They may be
    /// half of a transaction across groups.
    #[arg(long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DiscardCorrupt {
    /// The code that was printed with the list. Nothing is deleted if the list has changed since.
    #[arg(long, value_name = "CODE")]
    pub(crate) confirm: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Setting {
    /// How many replicas each group has: 1, 3 or 5.
    Replication {
        /// The number.
        #[arg(value_parser = number(1..=5_u32))]
        replicas: u32,
    },
    /// Whether clients need a token.
    Access {
        /// The rule.
        mode: AccessArg,
    },
    /// Keep the groups' leaders in a zone or on a node, while it is healthy.
    Leaders(LeadersArgs),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct LeadersArgs {
    /// The zone whose nodes share the groups.
    pub(crate) zone: Option<String>,
    /// The node that leads every group that it holds.
    #[arg(long, value_parser = number(1..=u64::MAX))]
    pub(crate) node: Option<u64>,
    /// Let every node lead its share, as in a new cluster.
    #[arg(long)]
    spread: bool,
}

/// The options of `start --join` besides the invitation.
#[derive(Debug, Args)]
#[command(next_help_heading = "Options of --join")]
pub(crate) struct Join {
    /// Where the new node listens for clients (TCP).
    #[arg(long, value_name = "IP:PORT", requires = "join")]
    pub(crate) http: Option<SocketAddr>,
    /// Where the new node listens for the other nodes (UDP).
    #[arg(long, value_name = "IP:PORT", requires = "join")]
    pub(crate) quic: Option<SocketAddr>,
    /// The address at which clients reach the node, if it differs from --http.
    #[arg(long, value_name = "HOST:PORT", requires = "join")]
    pub(crate) advertise_http: Option<HostPort>,
    /// The address at which the other nodes reach the node, if it differs from --quic.
    #[arg(long, value_name = "HOST:PORT", requires = "join")]
    pub(crate) advertise_quic: Option<HostPort>,
    /// The node's failure domain, such as a room or a rack. Nodes in one zone may fail together.
    #[arg(long, requires = "join")]
    pub(crate) zone: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Init {
    /// The name or IP address of each machine, with a port. A node uses the port over TCP for
    /// clients and over UDP for the other nodes.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required = true)]
    pub(crate) nodes: Vec<HostPort>,
    /// A further name or IP address at which clients reach the nodes, such as a load balancer's, to
    /// include in every certificate. May be repeated.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    pub(crate) hosts: Vec<String>,
    /// Use the authority in this folder instead of a new one. Its `ca.crt` and `ca.key` are copied
    /// to --out.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) authority: Option<PathBuf>,
    /// The folder to create. It will hold the certificate authority and one folder per machine.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) out: PathBuf,
    /// How many Raft groups share the 1,024 shards: a power of two up to 1,024, fixed when the
    /// cluster is made.
    #[arg(long, default_value_t = 64, value_parser = groups)]
    pub(crate) groups: u32,
    /// Prepare the cluster for restoring a backup from this store (see `norikv backup restore`).
    /// Its versions start above those of all backups in the store, so that no old version matches a
    /// new one.
    #[arg(long, value_name = "STORE")]
    pub(crate) after_backup: Option<String>,
}

const RECOVER_HELP: &str = "Examples:
  norikv cluster recover --gone 2,3          shows the affected groups and what may be lost
  norikv cluster recover --gone 2,3 --yes    lets the surviving replicas take over";

const INVITE_HELP: &str = "Examples:
  norikv cluster invite --out node.invitation      then copy the file to the new machine
  norikv cluster invite | ssh db4 norikv start --join - --data-dir norikv --quic 10.0.0.4:7000 --http 10.0.0.4:7000";
