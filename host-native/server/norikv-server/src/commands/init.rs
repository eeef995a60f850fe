//! `init`: creates the directories of a new cluster on empty machines.

use std::collections::BTreeSet;
use std::fs::DirBuilder;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::DirBuilderExt;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use norikv_api::HostPort;
use norikv_host::config::{Advertise, Begin, FILE_NAME, InitialAccess};
use norikv_host::directories::{self, Issuing, Site};
use norikv_placement::Scope;
use norikv_transport_quic::ClientAuthority;

use crate::cli::Init;
use crate::{output, shell, token};

/// Writes the directories. The logs of the cluster's groups start after the position `begin`.
pub(super) fn run(args: &Init, begin: Option<Begin>) -> Result<ExitCode> {
    let Init {
        nodes, out, groups, ..
    } = args;
    let distinct: BTreeSet<String> = nodes.iter().map(HostPort::to_string).collect();
    ensure!(
        distinct.len() == nodes.len(),
        "--nodes contains an address twice; list each HOST:PORT once"
    );
    let sites = nodes.iter().map(site).collect::<Result<Vec<Site>>>()?;
    let authority = args.authority.as_deref().map(directories::authority);
    let issuing = Issuing {
        authority: authority.transpose()?,
        clients: client_authority(args)?,
        hosts: args.hosts.clone(),
    };
    // It will hold every key of the cluster, and whatever the operator packs them into.
    DirBuilder::new().mode(0o700).create(out).with_context(|| {
        format!(
            "creating {}; --out must be a directory that does not exist yet",
            out.display()
        )
    })?;
    let (token, founding) = token::draw("operator".to_owned(), Scope::Admin)?;
    token::write(&out.join(token::FILE_NAME), &token)?;
    let access = InitialAccess::closed(founding);
    let made = directories::make(out, &sites, *groups, Some(&access), begin, issuing);
    made.inspect_err(|_| {
        // The directory was created above, and would be in the way of the corrected command.
        let _stays = std::fs::remove_dir_all(out);
    })?;
    let mut table = output::table(["MACHINE", "DIRECTORY", "START COMMAND"]);
    for (number, node) in (1..).zip(nodes) {
        table.add_row([
            node.to_string(),
            directories::of_node(out, number).display().to_string(),
            format!("norikv start --config node-{number}/{FILE_NAME}"),
        ]);
    }
    output::line(table.to_string())?;
    output::line(format!(
        "Copy each directory to its machine and start the nodes; the cluster forms once all of them are running. Keep {} (the CA, needed to add nodes) and {} (the admin token) private; neither should leave this machine",
        shell::path(&out.join(directories::AUTHORITY)),
        shell::path(&out.join(token::FILE_NAME))
    ))?;
    if let Some(node) = nodes.first() {
        output::line(format!(
            "Then open the console at https://{node}/ui and sign in with a token; your browser must trust the CA"
        ))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The clients' CA of `--authority`, if it has one. Keeping it lets existing client certificates stay valid.
fn client_authority(args: &Init) -> Result<Option<ClientAuthority>> {
    let directory =
        (args.authority.as_ref()).map(|authority| authority.join(ClientAuthority::DIRECTORY));
    let Some(directory) = directory.filter(|directory| directory.exists()) else {
        return Ok(None);
    };
    let loaded = ClientAuthority::load(&directory).with_context(|| {
        let directory = directory.display();
        format!("reading the client CA in {directory}; remove that directory to get a new one")
    });
    loaded.map(Some)
}

/// Chooses a node's addresses. A node given by IP address listens on that address. A node given by
/// host name listens on all addresses of its machine.
fn site(address: &HostPort) -> Result<Site> {
    if let Some(address) = address.ip_address() {
        ensure!(
            !address.ip().to_canonical().is_unspecified() && address.port() > 0,
            "--nodes contains {address}, which is not a reachable address; use the machine's host name or IP address, and a non-zero port"
        );
        return Ok(Site {
            http: address,
            quic: address,
            advertise: Advertise::default(),
        });
    }
    let text = address.to_string();
    let port = text
        .rsplit_once(':')
        .and_then(|(_, port)| port.parse().ok());
    let Some(port) = port else {
        unreachable!("{text} was taken for a name with a port")
    };
    let everywhere = SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
    Ok(Site {
        http: everywhere,
        quic: everywhere,
        advertise: Advertise {
            quic: Some(address.clone()),
            http: Some(address.clone()),
            names: Vec::new(),
        },
    })
}

#[cfg(test)]
mod tests;
