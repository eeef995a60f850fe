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
    /// Check whether every group would keep its quorum if a node stopped now. Exits with 1 if not.
    MayStop(MayStop),
    /// Create an invitation for a new node: one line of text with everything the node needs to
    /// join.
    #[command(after_help = INVITE_HELP)]
    Invite(Invite),
    /// Move all replicas off a node, for example before maintenance. Undo with `cluster restore`.
    Drain(Member),
    /// Return a drained node to service, and move replicas back to it.
    Restore(Member),
    /// Move all replicas off a node, then remove it from the cluster.
    Remove(Member),
    /// Recover groups that have permanently lost their quorum. Without --yes, only shows the plan.
    #[command(after_help = RECOVER_HELP)]
    Recover(Recover),
    /// List the keys that are corrupt on every replica. With --confirm, delete them so that their
    /// groups can recover. Exits with 1 if any remain.
    DiscardCorrupt(DiscardCorrupt),
    /// Compare the replicas of every group while the cluster serves. Exits with 1 if any differ, and
    /// with 3 if some could not be checked.
    Verify,
    /// Replace the replicas of a group that differ with the copy on one node. Without --yes, only
    /// shows the difference.
    Rebuild(Rebuild),
    /// Pause automatic replica rebalancing.
    Pause,
    /// Resume automatic replica rebalancing.
    Resume,
    /// Rebalance all groups, including those placed manually with `norikv shard`.
    Rebalance,
    /// Change a cluster-wide setting.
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
    /// A host name or IP address to add to the node's certificate, for clients that connect to it.
    /// May be repeated. Not needed for `norikv` or `norikv-client` if they trust the cluster's CA.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    pub(crate) hosts: Vec<String>,
    /// The same as --host.
    #[arg(long = "address", value_name = "HOST", value_delimiter = ',')]
    pub(crate) addresses: Vec<String>,
    /// The cluster's CA directory [default: `authority` in --data-dir].
    #[arg(long, value_name = "DIR")]
    pub(crate) authority: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct Member {
    /// The node ID.
    #[arg(value_parser = number(1..=u64::MAX))]
    pub(crate) node: u64,
}

#[derive(Debug, Args)]
pub(crate) struct MayStop {
    /// The node ID.
    #[arg(value_parser = number(1..=u64::MAX))]
    pub(crate) node: u64,
    /// Wait until it is safe to stop the node. Exits immediately if waiting cannot help.
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Recover {
    /// The IDs of the permanently lost nodes. Can be omitted after `norikv discard-log`.
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = number(1..=u64::MAX))]
    pub(crate) gone: Vec<u64>,
    /// Perform the recovery. Writes stored only on the lost nodes are lost permanently, which can
    /// leave a cross-group transaction partially applied.
    #[arg(long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DiscardCorrupt {
    /// The confirmation code printed with the list. Nothing is deleted if the list has changed.
    #[arg(long, value_name = "CODE")]
    pub(crate) confirm: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Rebuild {
    /// The group's number, or `map`.
    #[arg(value_parser = group_or_map)]
    pub(crate) group: u32,
    /// The node whose copy is kept.
    #[arg(long, value_name = "NODE", value_parser = number(1..=u64::MAX))]
    pub(crate) from: u64,
    /// Perform the rebuild. What differs on the other nodes is lost permanently.
    #[arg(long)]
    pub(crate) yes: bool,
}

fn group_or_map(text: &str) -> Result<u32, String> {
    match text {
        "map" => Ok(norikv_types::GroupId::MAP.0),
        _ => {
            (text.parse()).map_err(|_not_a_number| "expected a group's number, or `map`".to_owned())
        }
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum Setting {
    /// Set the replication factor: 1, 3 or 5.
    Replication {
        /// The number of replicas per group.
        #[arg(value_parser = number(1..=5_u32))]
        replicas: u32,
    },
    /// Set whether clients need a token.
    Access {
        /// The access mode.
        mode: AccessArg,
    },
    /// Prefer a zone or a node for Raft leaders, as long as it is healthy.
    Leaders(LeadersArgs),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct LeadersArgs {
    /// Spread the leaders across the nodes in this zone.
    pub(crate) zone: Option<String>,
    /// Make this node the leader of every group for which it has a replica.
    #[arg(long, value_parser = number(1..=u64::MAX))]
    pub(crate) node: Option<u64>,
    /// Spread the leaders across all nodes. This is the default for a new cluster.
    #[arg(long)]
    spread: bool,
}

/// The options of `start --join` besides the invitation.
#[derive(Debug, Args)]
#[command(next_help_heading = "Options for --join")]
pub(crate) struct Join {
    /// The listen address for clients (TCP).
    #[arg(long, value_name = "IP:PORT", requires = "join")]
    pub(crate) http: Option<SocketAddr>,
    /// The listen address for peers (UDP).
    #[arg(long, value_name = "IP:PORT", requires = "join")]
    pub(crate) quic: Option<SocketAddr>,
    /// The address to advertise to clients, if it differs from --http.
    #[arg(long, value_name = "HOST:PORT", requires = "join")]
    pub(crate) advertise_http: Option<HostPort>,
    /// The address to advertise to peers, if it differs from --quic.
    #[arg(long, value_name = "HOST:PORT", requires = "join")]
    pub(crate) advertise_quic: Option<HostPort>,
    /// The node's failure domain, such as a server room or a rack. Nodes in the same zone may fail
    /// together.
    #[arg(long, requires = "join")]
    pub(crate) zone: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Each node's host name or IP address, and its port. The port is used for both clients (TCP)
    /// and peers (UDP).
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required = true)]
    pub(crate) nodes: Vec<HostPort>,
    /// An additional host name or IP address to include in every node certificate, such as a load
    /// balancer's. May be repeated.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    pub(crate) hosts: Vec<String>,
    /// Use the CA in this directory instead of creating one. Its `ca.crt` and `ca.key` are copied
    /// to --out, and so is a client CA in `clients`.
    #[arg(long, value_name = "DIR")]
    pub(crate) authority: Option<PathBuf>,
    /// The directory to create. It will contain the CA and one directory per node.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The number of Raft groups that share the 1,024 shards: a power of two up to 1,024. It cannot
    /// be changed later.
    #[arg(long, default_value_t = 64, value_parser = groups)]
    pub(crate) groups: u32,
    /// Prepare the cluster for a restore from this backup store (see `norikv backup restore`). Key
    /// versions start above those in all of the store's backups, so an old version never matches a
    /// new one.
    #[arg(long, value_name = "STORE")]
    pub(crate) after_backup: Option<String>,
}

const RECOVER_HELP: &str = "Examples:
  norikv cluster recover --gone 2,3          show the affected groups and what may be lost
  norikv cluster recover --gone 2,3 --yes    let the surviving replicas take over";

const INVITE_HELP: &str = "Examples:
  norikv cluster invite --out node.invitation      then copy the file to the new machine
  norikv cluster invite | ssh db4 norikv start --join - --data-dir norikv --quic 10.0.0.4:7000 --http 10.0.0.4:7000";
