//! `cert`: the authority of a cluster and the certificates of its nodes.

use std::process::ExitCode;

use anyhow::{Context, Result};
use norikv_host::config;
use norikv_host::folders;
use norikv_transport_quic::Authority;

use crate::cli::Cert;
use crate::output;

pub(super) fn run(args: Cert) -> Result<ExitCode> {
    match args {
        Cert::Authority { folder, cluster } => {
            let cluster = match cluster {
                Some(text) => config::parse_cluster(&text)?,
                None => config::draw()?,
            };
            Authority::create(cluster)?.save(&folder)?;
            output::line(format!(
                "created the CA for cluster {cluster:016x} in {}",
                folder.display()
            ))?;
        }
        Cert::Node {
            authority,
            folder,
            node,
            addresses,
        } => {
            let authority = Authority::load(&authority)
                .with_context(|| format!("loading the CA from {}", authority.display()))?;
            folders::issue(&authority, node, &addresses)?.save(&folder)?;
            output::line(format!(
                "created the certificate for node {node} in {}",
                folder.display()
            ))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}
