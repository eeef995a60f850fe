//! Arguments of `namespace`.

use std::path::PathBuf;
use std::time::Duration;

use bytesize::ByteSize;
use clap::{Args, Subcommand};
use norikv_api::namespaces::{Name, SettingsBody};

use super::values::duration;

#[derive(Debug, Subcommand)]
pub(crate) enum Namespace {
    /// Create an empty namespace.
    #[command(after_help = CREATE_HELP)]
    Create(CreateNamespace),
    /// List the namespaces and their sizes.
    List,
    /// Delete a namespace with all its keys, and revoke its tokens. Without --yes, only shows what
    /// would be lost.
    Drop {
        /// The namespace.
        name: Name,
        /// Confirm the deletion.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct CreateNamespace {
    /// Up to 63 lowercase letters, digits and hyphens. Clients give it as their user name.
    pub(crate) name: Name,
    #[command(flatten)]
    pub(crate) limits: Limits,
    /// Also create a token and a client certificate, write the certificate to this directory, and
    /// print the flags for kube-apiserver.
    #[arg(long, value_name = "DIR")]
    pub(crate) kubernetes: Option<PathBuf>,
    /// The cluster's CA directory [default: `authority` in --data-dir].
    #[arg(long, value_name = "DIR", requires = "kubernetes")]
    pub(crate) authority: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Limits {
    /// The limit for the current keys and values, such as `512MiB` or `8GiB` [default: 2GiB].
    #[arg(long, value_name = "SIZE")]
    quota: Option<ByteSize>,
    /// How long old revisions are kept if no client compacts them: `10m`, `2h`, `7d` [default: 1h].
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    retention: Option<Duration>,
}

impl From<Limits> for SettingsBody {
    fn from(Limits { quota, retention }: Limits) -> Self {
        let mut body = Self::default();
        body.quota_bytes = quota.map(|size| size.as_u64());
        body.retention_ms = retention.map(|time| time.as_millis().try_into().unwrap_or(u64::MAX));
        body
    }
}

const CREATE_HELP: &str = "Examples:
  norikv namespace create patroni --quota 100MiB
  norikv namespace create prod --kubernetes prod-tls";
