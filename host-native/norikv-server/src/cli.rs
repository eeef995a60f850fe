//! The clap definition of the command line.

mod backup;
mod cluster;
mod doctor;
mod ignored;
mod keys;
mod lock;
mod recover_token;
mod script;
mod sim;
mod token;
mod transfer;
mod values;

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use norikv_node::config::CLUSTER_VERSION_MAX;

use crate::output::Output;
pub(crate) use backup::Backup;
pub(crate) use cluster::{Cluster, Init, Invite, Join, LeadersArgs, MayStop, Recover, Setting};
use doctor::DOCTOR_HELP;
pub(crate) use doctor::Doctor;
use keys::{DEL_HELP, GET_HELP, SCAN_HELP, TXN_HELP};
pub(crate) use keys::{Del, Existing, Freshness, Get, Put, Range, Scan, Txn, Watch};
use lock::LOCK_HELP;
pub(crate) use lock::Lock;
pub(crate) use recover_token::RecoverToken;
pub(crate) use script::Script;
pub(crate) use sim::{Sim, SimWorld};
pub(crate) use token::{AccessArg, CreateToken, ScopeArg, Token};
pub(crate) use transfer::{ExportArgs, FileFormat, ImportArgs, ImportFormat};
use values::{duration, groups, number, seconds};

/// A sharded, Raft-replicated key-value store.
#[derive(Debug, Parser)]
#[command(
    name = "norikv",
    version = VERSION.as_str(),
    after_help = "Examples:
  norikv dev                                  three nodes on this machine
  norikv put hello world && norikv get hello
  norikv scan user: --limit 10
  norikv cluster status
  norikv import packages.ndjson --format ndjson --key id"
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) target: Target,
    /// How results are printed.
    #[arg(long, global = true, value_enum, default_value_t, help_heading = EVERYWHERE)]
    pub(crate) output: Output,
    #[command(flatten)]
    pub(crate) script: Script,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Which cluster to talk to.
#[derive(Debug, Args)]
#[command(next_help_heading = EVERYWHERE)]
pub(crate) struct Target {
    /// The client address of a node: HOST:PORT or http://HOST:PORT. To give several, separate them
    /// with commas or repeat the flag. If one does not answer, the next is tried. Defaults to the
    /// nodes in --data-dir.
    #[arg(
        long = "endpoint",
        value_name = "ENDPOINT",
        global = true,
        env = "NORIKV_ENDPOINTS",
        value_delimiter = ','
    )]
    pub(crate) endpoints: Vec<String>,
    /// The folder with the nodes of `norikv dev` or `norikv init`. For `start --join`, the new
    /// node's folder.
    #[arg(
        long,
        global = true,
        default_value = "./norikv-data",
        env = "NORIKV_DATA_DIR"
    )]
    pub(crate) data_dir: PathBuf,
    /// Use TLS, and trust the certificate authorities in this PEM file [default, with a token:
    /// `authority/ca.crt` or `tls/ca.crt` in --data-dir]
    #[arg(long, value_name = "FILE", global = true, env = "NORIKV_CA")]
    pub(crate) ca: Option<PathBuf>,
    /// A file with the access token, if the cluster requires one [default: NORIKV_TOKEN, or the
    /// file `token` in --data-dir]
    #[arg(long, value_name = "FILE", global = true)]
    pub(crate) token_file: Option<PathBuf>,
    /// How long to wait for an answer, retries included, in seconds [default: 10; 60 for streams,
    /// transfers, moves and `recover`]
    #[arg(long, value_name = "SECONDS", global = true, value_parser = seconds)]
    timeout: Option<f64>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a cluster on this machine, with one process per node.
    Dev(Dev),
    /// Write the folders of a new cluster, one per machine.
    #[command(after_help = "Example:
  norikv init --nodes db1.example:7000,db2.example:7000,db3.example:7000 --out cluster")]
    Init(Init),
    /// Run one node.
    #[command(after_help = "Examples:
  norikv start --config node-1/norikv.toml
  norikv start --join node.invitation --data-dir norikv --quic 10.0.0.4:7000 --http 10.0.0.4:7000")]
    Start(Start),
    /// Print the settings with which a node starts in this environment, and where each comes from.
    #[command(after_help = "Examples:
  norikv config --config node-1/norikv.toml
  NORIKV_TUNING_HEARTBEAT_MS=100 norikv config --data-dir /var/lib/norikv")]
    Config {
        /// The node's norikv.toml [default: the one in --data-dir]
        #[arg(long, env = "NORIKV_CONFIG")]
        config: Option<PathBuf>,
    },
    /// Create a certificate authority or a node's certificate.
    #[command(subcommand)]
    Cert(Cert),
    /// Store a value.
    #[command(
        after_help = "Examples:\n  norikv put hello world\n  norikv put photo --file photo.jpg"
    )]
    Put(Put),
    /// Print the value of a key, or of several keys.
    #[command(after_help = GET_HELP)]
    Get(Get),
    /// Remove a key, or all keys of a prefix or a range.
    #[command(after_help = DEL_HELP)]
    Del(Del),
    /// Give a value a new time to live, without sending the value.
    #[command(after_help = "Example:\n  norikv expire session:7 30m")]
    Expire {
        #[command(flatten)]
        of: Existing,
        /// How long the value lives from now on: `1500ms`, `30s`, `5m`, `2h`, `7d`.
        #[arg(value_parser = duration)]
        ttl: Duration,
    },
    /// Remove the time to live of a value.
    Persist(Existing),
    /// List or count the keys that begin with a prefix, in byte order.
    #[command(after_help = SCAN_HELP)]
    Scan(Scan),
    /// Store a value only if the key still has the expected version, or is absent as expected.
    #[command(
        after_help = "Examples:\n  norikv cas hello 3-41 moon     if its version is 3-41\n  norikv cas hello absent moon   if there is no such key"
    )]
    Cas {
        /// The key.
        key: OsString,
        /// The version, as `put` printed it, or `absent`.
        expect: String,
        /// The value.
        #[arg(allow_negative_numbers = true)]
        value: OsString,
        /// How long the value lives: `1500ms`, `30s`, `5m`, `2h`, `7d`.
        #[arg(long, value_parser = duration)]
        ttl: Option<Duration>,
    },
    /// Add to a number and print the sum. An absent key counts as 0.
    #[command(after_help = "Examples:\n  norikv incr visits\n  norikv incr stock --by=-3")]
    Incr {
        /// The key.
        key: OsString,
        /// The amount to add.
        #[arg(
            long,
            value_name = "NUMBER",
            default_value_t = 1,
            allow_hyphen_values = true,
            value_parser = number(i64::MIN..=i64::MAX)
        )]
        by: i64,
    },
    /// Compare some keys, then read and write others, in one atomic transaction.
    #[command(after_help = TXN_HELP)]
    Txn(Txn),
    /// Print every change of the keys that begin with a prefix, as it happens.
    Watch(Watch),
    /// Run a command while no other machine runs one under the same lock.
    #[command(after_help = LOCK_HELP)]
    Lock(Lock),
    /// End the command of `lock` if `lock` itself is killed or stopped.
    #[command(hide = true)]
    Watchdog,
    /// Write the records of a file to the cluster. Run it again to resume an interrupted import.
    #[command(after_help = "Examples:
  norikv import packages.ndjson --format ndjson --key id
  norikv import customers.csv --format csv --key email --prefix customer: --dry-run
  zcat dump.tsv.gz | norikv import - --format tsv

Exit code 3: some lines were refused and are listed; all others were written.")]
    Import(ImportArgs),
    /// Write all records to a file or the terminal.
    Export(ExportArgs),
    /// Back up a running cluster, or restore a backup into a new cluster.
    #[command(subcommand)]
    Backup(Backup),
    /// Show the nodes of the cluster, and change its membership.
    #[command(subcommand)]
    Cluster(Cluster),
    /// Create, list and revoke access tokens for clients.
    #[command(subcommand)]
    Token(Token),
    /// Show and move the Raft groups that hold the keys.
    #[command(subcommand)]
    Shard(Shard),
    /// Show the contents of a storage file, even if it is damaged.
    #[command(subcommand)]
    Inspect(Inspect),
    /// Check every byte on disk of a stopped node, a store or a store's backups.
    #[command(after_help = "Examples:
  norikv verify ./norikv-data            every node of `norikv dev`
  norikv verify ./norikv-data/node-1
  norikv verify /var/backups/norikv --output json

Exit code 1: something is damaged; each finding names the file and the bytes.")]
    Verify {
        /// The directory of a node, of all nodes of `norikv dev`, of a store or of backups.
        dir: PathBuf,
        /// The same as --output json.
        #[arg(long)]
        json: bool,
    },
    /// Let a stopped node whose Raft log is lost continue from its tables. Only explains the loss,
    /// unless --yes is given.
    #[command(after_help = "Example:
  norikv discard-log /var/lib/norikv --yes

If each group has a healthy majority, move the node's store aside instead: that loses nothing.")]
    DiscardLog {
        /// The directory of the node, or its store.
        dir: PathBuf,
        /// Accept the loss of acknowledged writes that were not flushed to tables.
        #[arg(long)]
        yes: bool,
    },
    /// Drop deleted and expired data now, on one node after another.
    #[command(after_help = "Examples:
  norikv compact             every node of the cluster
  norikv compact --node 2

Nodes give most space back by themselves. This rewrites all their tables, while they serve.
Exit code 1: a node was not compacted; the others were.")]
    Compact {
        /// Compact only this node.
        #[arg(long, value_name = "NUMBER")]
        node: Option<u64>,
    },
    /// Check for problems with disks, limits, certificates, clocks, unreachable nodes and
    /// under-replicated groups. Each finding includes a remedy.
    #[command(after_help = DOCTOR_HELP)]
    Doctor(Doctor),
    /// Run benchmarks on this machine.
    #[command(subcommand)]
    Bench(Bench),
    /// Run the deterministic simulator with given seeds.
    #[command(after_help = "Examples:
  norikv sim --seed 42                          the standard swarm of a seed
  norikv sim --seeds 1..1000 --summary swarm.md a thousand seeds, with a summary
  norikv sim --scenario slow-disk.toml          a scenario of your own
  norikv sim --world storage --seeds 1..100     one store on a faulty disk
  norikv sim --seed 42 --trace run.trace        record the whole run
  norikv sim --replay run.trace                 check that the run is unchanged
  norikv sim --until not-linearizable --minimise --out small.toml --svg why.svg
  norikv sim --seed 42 --steps 2000 --nodes 5   the web demo's state after 2000 steps

Exit code 1: an invariant was violated, or a replay differs from its trace.")]
    Sim(Sim),
    /// Print a completion script for a shell.
    #[command(after_help = "Example:\n  source <(norikv completion bash)")]
    Completion {
        /// The shell.
        shell: clap_complete::Shell,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Dev {
    #[command(subcommand)]
    pub(crate) more: Option<DevMore>,
    /// How many nodes a new cluster gets [default: 3].
    #[arg(long, value_parser = number(1..=64_u64))]
    pub(crate) nodes: Option<u64>,
    /// How many Raft groups share the 1,024 shards: a power of two up to 1,024, fixed when the
    /// cluster is made [default: 8].
    #[arg(long, value_parser = groups)]
    pub(crate) groups: Option<u32>,
    /// Prepare the new cluster for restoring a backup from this store (see
    /// `norikv backup restore`). Its versions start above those of all backups in the store, so
    /// that no old version matches a new one.
    #[arg(long, value_name = "STORE")]
    pub(crate) after_backup: Option<String>,
    /// Serve Redis clients on this port of the first node, with scripts enabled. Redis clients use
    /// 6379 by default.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) redis: Option<u16>,
    /// Let Redis clients erase every key with FLUSHDB or FLUSHALL. Like the port, this is kept for
    /// later starts; `--redis` without it turns it off.
    #[arg(long, requires = "redis")]
    pub(crate) redis_flush: bool,
    /// Start a node again when it dies.
    #[arg(long)]
    pub(crate) restart: bool,
}

#[derive(Debug, Clone, Copy, Subcommand)]
pub(crate) enum DevMore {
    /// Add a node to the cluster that `norikv dev` runs, and supervise it until Ctrl-C. The next
    /// `norikv dev` also starts the new node.
    AddNode,
}

#[derive(Debug, Args)]
pub(crate) struct Start {
    /// The node's norikv.toml. Variables such as `NORIKV_ZONE` override its keys.
    #[arg(long, env = "NORIKV_CONFIG", required_unless_present = "join")]
    pub(crate) config: Option<PathBuf>,
    /// Join the cluster with the invitation in this file (see `norikv cluster invite`), or - for
    /// standard input. Writes the new node's folder to --data-dir. Use --config for later starts.
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["config", "found", "replace"],
        requires_all = ["http", "quic"]
    )]
    pub(crate) join: Option<PathBuf>,
    /// Start with an empty directory after the node's disk was lost. The node holds no data and
    /// does not vote until the leaders have restored its replicas.
    #[arg(long)]
    pub(crate) replace: bool,
    /// Start a new cluster with a majority of its nodes, without waiting for the others. Has no
    /// effect once the node has data.
    #[arg(long, conflicts_with = "replace")]
    pub(crate) found: bool,
    /// Stop when standard input is closed, so that the node never outlives its parent process.
    #[arg(long, hide = true)]
    pub(crate) until_stdin_ends: bool,
    /// How many nodes share the default memory of this machine.
    #[arg(long, hide = true, default_value_t = 1)]
    pub(crate) nodes_on_machine: u64,
    #[command(flatten)]
    pub(crate) joining: Join,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Cert {
    /// Create a cluster's certificate authority.
    Authority {
        /// Where to put it.
        folder: PathBuf,
        /// The cluster id, as 16 hexadecimal digits. Random by default.
        #[arg(long)]
        cluster: Option<String>,
    },
    /// Issue a node's certificate.
    Node {
        /// The authority's folder.
        authority: PathBuf,
        /// Where to put the certificate.
        folder: PathBuf,
        /// The node's number.
        #[arg(long, value_parser = number(1..=u64::MAX))]
        node: u64,
        /// A name or address at which clients reach the node. May be repeated.
        #[arg(long = "address", visible_alias = "host", default_values_t = ["127.0.0.1".to_owned()])]
        addresses: Vec<String>,
    },
}

/// What `--version` prints after the program's name.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let release = env!("CARGO_PKG_VERSION");
    format!("{release}\ncluster version {CLUSTER_VERSION_MAX}")
});

/// The help heading for global options.
const EVERYWHERE: &str = "Options of every command";

#[derive(Debug, Subcommand)]
pub(crate) enum Shard {
    /// Compute the shard and group of a key.
    Locate {
        /// The key.
        key: OsString,
        /// How many groups the cluster has [default: as at --endpoint or in --data-dir, else 8].
        #[arg(long, value_parser = groups)]
        groups: Option<u32>,
    },
    /// List every group with its leader, voters, learners and lagging replicas.
    List,
    /// Add a replica of a group to a node. The replica is a learner until it has caught up, and
    /// then becomes a voter.
    #[command(after_help = MOVES_HELP)]
    AddReplica(Replica),
    /// Remove a node's replica of a group.
    #[command(after_help = MOVES_HELP)]
    RemoveReplica(Replica),
    /// Move a replica of a group from one node to another, in a single configuration change.
    #[command(after_help = MOVES_HELP)]
    MoveReplica {
        /// The group.
        #[arg(value_parser = number(0..=u32::MAX))]
        group: u32,
        /// The node that holds a replica.
        #[arg(value_parser = number(0..=u64::MAX))]
        from: u64,
        /// The node that receives the replica.
        #[arg(value_parser = number(0..=u64::MAX))]
        to: u64,
    },
    /// Transfer the leadership of a group to one of its voters.
    #[command(after_help = MOVES_HELP)]
    Transfer(Replica),
}

#[derive(Debug, Args)]
pub(crate) struct Replica {
    /// The group.
    #[arg(value_parser = number(0..=u32::MAX))]
    pub(crate) group: u32,
    /// The node.
    #[arg(value_parser = number(0..=u64::MAX))]
    pub(crate) node: u64,
}

const MOVES_HELP: &str = "Examples:
  norikv shard list
  norikv shard add-replica 2 4         node 4 gets a replica of group 2
  norikv shard remove-replica 2 1      node 1 loses its replica of group 2
  norikv shard move-replica 2 1 4      both in one change
  norikv shard transfer 2 4            node 4 leads group 2

It is safe to repeat a command that has completed or was interrupted.";

#[derive(Debug, Subcommand)]
pub(crate) enum Inspect {
    /// A segment of a log: header, groups, records.
    #[command(after_help = INSPECT_HELP)]
    Wal(InspectFile),
    /// A sorted table: its properties, blocks and entries.
    #[command(after_help = INSPECT_HELP)]
    Sst(InspectFile),
    /// A value file: its properties and values.
    #[command(after_help = INSPECT_HELP)]
    Values(InspectFile),
    /// A manifest: its edits, and the tables that are live after the last edit.
    #[command(after_help = INSPECT_HELP)]
    Manifest(InspectFile),
}

#[derive(Debug, Args)]
pub(crate) struct InspectFile {
    /// The file. It must still have the name that the store gave it.
    pub(crate) file: PathBuf,
    /// Also show each record or entry.
    #[arg(long)]
    pub(crate) all: bool,
    /// The same as --output json.
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Bench {
    /// The embedded store.
    Embedded(norikv_bench::embedded::EmbeddedArgs),
    /// Run one part of `embedded` in a separate process.
    #[command(hide = true)]
    Cell {
        /// The specification of the run, as JSON.
        spec: String,
    },
}

impl Command {
    /// Whether the command runs unattended, so that its output is a log.
    pub(crate) fn is_service(&self) -> bool {
        match self {
            Self::Dev(_) | Self::Start(_) | Self::Backup(Backup::Create { every: Some(_), .. }) => {
                true
            }
            // On a terminal it takes part in job control, which a writing thread would disturb.
            Self::Lock(_) => !io::stderr().is_terminal(),
            _ => false,
        }
    }
}

impl Target {
    /// How long a call may take, if the command line says so.
    pub(crate) fn timeout(&self) -> Option<Duration> {
        Duration::try_from_secs_f64(self.timeout?).ok()
    }

    /// The nodes that the command line names. A trailing comma or an empty variable names none.
    pub(crate) fn named_endpoints(&self) -> Vec<String> {
        let named = self
            .endpoints
            .iter()
            .filter(|endpoint| !endpoint.trim().is_empty());
        named.cloned().collect()
    }
}

const INSPECT_HELP: &str =
    "Exit code 1: part of the file fails its checks; the output shows which part.";
