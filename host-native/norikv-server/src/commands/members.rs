//! The operator's folder remembers the addresses of nodes that joined or moved, so that commands
//! still find the cluster when its founders are gone.

use std::fs;
use std::path::Path;

use anyhow::Result;
use norikv_api::HostPort;
use norikv_client::Client;

use crate::config::{self, NodeFile};
use crate::folders::AUTHORITY;
use crate::health::first_answer;
use crate::token;

/// The client addresses in the configuration files under `folder`, then the remembered ones.
pub(super) fn endpoints_in(folder: &Path) -> Result<Vec<String>> {
    let mut endpoints = config::endpoints_in(folder)?;
    endpoints.extend(remembered_in(folder));
    Ok(endpoints)
}

pub(super) fn remembered_in(folder: &Path) -> Vec<String> {
    let text = fs::read_to_string(folder.join(FILE_NAME)).unwrap_or_default();
    let valid = text.lines().filter(|line| line.parse::<HostPort>().is_ok());
    valid.map(str::to_owned).collect()
}

/// Notes the cluster's members in `folder`. The file is only a hint, so a failure is no error.
pub(super) async fn remember(client: &Client, folder: &Path) -> Option<()> {
    // Without TLS, an outdated address could lead a command to another cluster.
    if !folder.join(AUTHORITY).exists() || !folder.join(token::FILE_NAME).exists() {
        return None;
    }
    let own = NodeFile::load(config::files_in(folder).ok()?.first()?).ok()?;
    let (_, seen) = first_answer(client).await.ok()?;
    if seen.cluster != own.cluster || !seen.ready {
        return None;
    }
    let configured = config::endpoints_in(folder).ok()?;
    let addresses = seen.members.into_iter().filter_map(|member| member.http);
    let others = addresses.filter(|address| !configured.contains(address));
    let text: String = others.map(|address| address + "\n").collect();
    let path = folder.join(FILE_NAME);
    if fs::read_to_string(&path).unwrap_or_default() != text {
        fs::write(path, text).ok()?;
    }
    Some(())
}

const FILE_NAME: &str = "members";
