//! Arguments of `backup`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::{Args, Subcommand};

use super::values::number;

#[derive(Debug, Subcommand)]
pub(crate) enum Backup {
    /// Back up the running cluster, either incrementally or in full.
    #[command(after_help = CREATE_HELP)]
    Create {
        #[command(flatten)]
        store: StoreArg,
        /// Make a full backup, even if an incremental one is possible.
        #[arg(long)]
        full: bool,
        /// Keep running until Ctrl-C, and make a backup at this interval, such as 10m.
        /// The nodes then need not retain the changes between two backups.
        #[arg(long, value_name = "TIME", value_parser = norikv_api::ttl::parse)]
        every: Option<u64>,
        /// Make a full backup when the last one and those that build on it are this many. `prune`
        /// frees such a chain only as a whole.
        #[arg(long, value_name = "NUMBER", default_value_t = 144, value_parser = number(1..=u32::MAX))]
        chain_length: u32,
        /// From the first backup on, write metrics to this file, in the text format of Prometheus.
        #[arg(long, value_name = "FILE")]
        metrics_file: Option<PathBuf>,
    },
    /// Show the backups.
    List {
        #[command(flatten)]
        store: StoreArg,
    },
    /// Read every byte of the backups and report any damage. Exits with code 1 if there is damage,
    /// or if something could not be read.
    Verify {
        #[command(flatten)]
        store: StoreArg,
    },
    /// Restore a backup into a new cluster, which may have different nodes and a different number
    /// of groups, or a part of a backup into a running cluster.
    #[command(after_help = RESTORE_HELP)]
    Restore {
        #[command(flatten)]
        store: StoreArg,
        /// The number of the backup [default: the newest].
        #[arg(long, value_name = "NUMBER", value_parser = number(1..=u64::MAX))]
        backup: Option<u64>,
        /// Restore the newest backup of this cluster, if the store has backups of several.
        #[arg(long, value_name = "ID", conflicts_with = "backup")]
        cluster: Option<String>,
        /// Restore only the keys that begin with this. The cluster may be in use, and keys that it
        /// has keep their values.
        #[arg(long, value_parser = OsStringValueParser::new().try_map(prefix))]
        prefix: Option<OsString>,
        /// With --prefix, replace the values of keys that the cluster has.
        #[arg(long, requires = "prefix")]
        overwrite: bool,
        /// Also bring back the tokens, including any that were revoked after the backup.
        #[arg(long)]
        tokens: bool,
        /// Bring back the tokens and no keys. The cluster may be in use.
        #[arg(long, conflicts_with_all = ["prefix", "overwrite"])]
        only_tokens: bool,
    },
    /// Remove old backups, and the files of unfinished ones.
    Prune {
        #[command(flatten)]
        store: StoreArg,
        /// How many of the newest backups of each cluster to keep. The backups that they build on
        /// and the newest full one are also kept.
        #[arg(long, value_name = "NUMBER", value_parser = number(1..=u32::MAX))]
        keep: u32,
        /// Remove backups of this cluster only.
        #[arg(long, value_name = "ID")]
        cluster: Option<String>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct StoreArg {
    /// Where the backups are: a directory, or s3://BUCKET/FOLDER.
    #[arg(value_name = "STORE", env = "NORIKV_BACKUPS")]
    pub(crate) store: String,
}

/// An unset variable of a script must not select every key.
fn prefix(text: OsString) -> Result<OsString, &'static str> {
    let why = "it is empty; leave --prefix out to restore every key into a new cluster";
    if text.is_empty() { Err(why) } else { Ok(text) }
}

const CREATE_HELP: &str = "Examples:
  norikv backup create /mnt/backups/norikv
  norikv backup create s3://backups/norikv       with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set
  norikv backup create /mnt/backups/norikv --every 10m

AWS_REGION names the region, and AWS_ENDPOINT_URL selects a store other than Amazon S3.";

const RESTORE_HELP: &str = "Examples:
  norikv init --nodes db1:7000,db2:7000,db3:7000 --out cluster --after-backup /mnt/backups/norikv
  norikv backup restore /mnt/backups/norikv      once its nodes run
  norikv backup restore /mnt/backups/norikv --prefix cart: --backup 7

Run the command again to resume an interrupted restore.";
