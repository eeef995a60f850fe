//! Arguments of `backup`.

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
        /// Keep running until Ctrl-C, and make an incremental backup at this interval, such as 10m.
        /// The nodes then need not retain the changes between two backups.
        #[arg(long, value_name = "TIME", value_parser = norikv_api::ttl::parse)]
        every: Option<u64>,
    },
    /// Show the backups.
    List {
        #[command(flatten)]
        store: StoreArg,
    },
    /// Read every byte of the backups and report any damage. Exits with code 1 if there is damage.
    Verify {
        #[command(flatten)]
        store: StoreArg,
    },
    /// Restore a backup into a new cluster, which may have different nodes and a different number
    /// of groups.
    #[command(after_help = RESTORE_HELP)]
    Restore {
        #[command(flatten)]
        store: StoreArg,
        /// The number of the backup [default: the newest].
        #[arg(long, value_name = "NUMBER", value_parser = number(1..=u64::MAX))]
        backup: Option<u64>,
    },
    /// Remove old backups, and the files of unfinished ones.
    Prune {
        #[command(flatten)]
        store: StoreArg,
        /// How many of the newest backups to keep. The backups that they build on are also kept.
        #[arg(long, value_name = "NUMBER", value_parser = number(1..=u32::MAX))]
        keep: u32,
    },
}

#[derive(Debug, Args)]
pub(crate) struct StoreArg {
    /// Where the backups are: a directory, or s3://BUCKET/FOLDER.
    #[arg(value_name = "STORE", env = "NORIKV_BACKUPS")]
    pub(crate) store: String,
}

const CREATE_HELP: &str = "Examples:
  norikv backup create /mnt/backups/norikv
  norikv backup create s3://backups/norikv       with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set
  norikv backup create /mnt/backups/norikv --every 10m

AWS_REGION names the region, and AWS_ENDPOINT_URL selects a store other than Amazon S3.";

const RESTORE_HELP: &str = "Examples:
  norikv init --nodes db1:7000,db2:7000,db3:7000 --out cluster --after-backup /mnt/backups/norikv
  norikv backup restore /mnt/backups/norikv      once its nodes run

Run the command again to resume an interrupted restore.";
