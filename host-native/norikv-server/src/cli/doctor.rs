//! Arguments of `norikv doctor`.

use clap::Args;

#[derive(Debug, Args)]
pub(crate) struct Doctor {
    /// Also check these backups: that a series of them goes on, and that their folder is private.
    #[arg(long, value_name = "STORE", env = "NORIKV_BACKUPS")]
    pub(crate) backups: Option<String>,
    /// The same as --output json.
    #[arg(long)]
    pub(crate) json: bool,
}

pub(super) const DOCTOR_HELP: &str = "Examples:
  norikv doctor --data-dir /var/lib/norikv       a node's machine, and the cluster that it belongs to
  norikv doctor --endpoint db1.example:7000      the cluster alone

Exit code 1: something needs attention; its line says what to do.";
