//! `start --join`: prepares a new machine to join the cluster.
//!
//! **Invariant: nothing is written before the cluster has confirmed that the invitation is valid.**

use std::io::Read;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow, bail, ensure};
use norikv_client::{BearerToken, Client, Config, Security};

use crate::cli::Join;
use crate::config::{Advertise, FILE_NAME, NodeFile, Tuning};
use crate::invitation::{self, Invitation};

/// Writes the folder of the invited node and returns its configuration file.
pub(super) async fn prepare(args: &Join, source: &Path, folder: &Path) -> Result<PathBuf> {
    invitation::check_vacant(folder)?;
    let invitation = Invitation::decode(&read(source)?)
        .with_context(|| format!("the invitation in {}", source.display()))?;
    let (Some(http), Some(quic)) = (args.http, args.quic) else {
        unreachable!("clap asks for both")
    };
    let advertise = Advertise {
        quic: args.advertise_quic.clone(),
        http: args.advertise_http.clone(),
        names: Vec::new(),
    };
    let mut file = file_of(&invitation, http, quic, advertise);
    file.zone.clone_from(&args.zone);
    file.check()?;
    ensure!(
        file.advertised()?.is_some(),
        "no other machine reaches node {} by {quic} and {http}; give its reachable addresses with --advertise-quic HOST:PORT and --advertise-http HOST:PORT",
        file.node
    );
    check_valid(&invitation).await?;
    invitation.settle(&file, folder)?;
    Ok(folder.join(FILE_NAME))
}

/// The configuration file of an invited node.
pub(in crate::commands) fn file_of(
    invitation: &Invitation,
    http: SocketAddr,
    quic: SocketAddr,
    advertise: Advertise,
) -> NodeFile {
    NodeFile {
        cluster: invitation.cluster.clone(),
        node: invitation.node,
        http,
        quic,
        operators: None,
        redis: None,
        groups: invitation.groups,
        zone: None,
        weight: None,
        founders: invitation.founders.clone(),
        access: None,
        advertise,
        begin: None,
        tuning: Tuning::default(),
        telemetry: None,
        peers: invitation.members.clone(),
    }
}

/// Asks the cluster whether the invitation is still valid and unused.
async fn check_valid(invitation: &Invitation) -> Result<()> {
    let node = invitation.node;
    let mut config = Config::new(invitation.endpoints.clone());
    config.timeout = REQUEST_TIMEOUT;
    let mut security = Security::trusting(&invitation.authorities)?;
    if let Some(token) = &invitation.token {
        let token = BearerToken::parse(token).map_err(|why| anyhow!("the invitation: {why}"))?;
        security = security.with_token(token);
    }
    let map = Client::secured(config, security).map().await;
    let map = map.context("asking the cluster whether the invitation is still valid")?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now_ms = now.map_or(0, |since| since.as_millis());
    match map.member(node) {
        Some(member) if member.role != "invited" => bail!(
            "the invitation was used before: node {node} is a member already; make another one with `norikv cluster invite`, or start that node with its own folder"
        ),
        Some(member)
            if member
                .until_ms
                .is_none_or(|until| now_ms < u128::from(until)) =>
        {
            Ok(())
        }
        _ => bail!(
            "the invitation of node {node} has ended; make another one with `norikv cluster invite`"
        ),
    }
}

/// The text in a file, or on standard input for `-`.
fn read(source: &Path) -> Result<String> {
    let mut text = String::new();
    let read = if source == Path::new("-") {
        std::io::stdin().take(BYTES_MAX).read_to_string(&mut text)
    } else {
        std::fs::File::open(source).and_then(|file| file.take(BYTES_MAX).read_to_string(&mut text))
    };
    read.with_context(|| format!("reading the invitation in {}", source.display()))?;
    Ok(text)
}

/// How long the members may take to answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum length of an invitation.
const BYTES_MAX: u64 = 1 << 20;
