//! The tokens in a backup. It has their hashes, and so no secret.

use std::time::Duration;

use anyhow::{Result, anyhow};
use norikv_api::{CreateTokenBody, HashedTokenBody, MapChangeBody, TokenBody, parse_hash, path};
use norikv_client::{Client, Error};
use norikv_placement::{NarrowScope, Scope};
use norikv_types::ErrorKind;
use serde::Serialize;

use super::manifest::Manifest;
use super::now_ms;

/// What became of the unexpired tokens of a backup that the cluster did not have.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Tokens {
    pub(crate) restored: Vec<TokenBody>,
    pub(crate) missing: Vec<TokenBody>,
    /// Why the cluster refused some.
    pub(crate) refusals: Vec<String>,
}

/// The tokens to back up, or the reason why there are none. The keys are backed up in any case.
pub(super) async fn fetch(client: &Client) -> Result<Vec<HashedTokenBody>, String> {
    match tokio::time::timeout(TIMEOUT, client.tokens()).await {
        Ok(Ok(all)) => Ok(all
            .into_iter()
            .filter(|listed| !is_invitation(&listed.token))
            .collect()),
        Ok(Err(Error::Refused(body)))
            if matches!(body.code, ErrorKind::Invalid | ErrorKind::NotFound) =>
        {
            Err("the node's release cannot export them; upgrade it".to_owned())
        }
        Ok(Err(Error::Refused(body))) => Err(body.message),
        Ok(Err(why)) => Err(why.to_string()),
        Err(_late) => Err("the cluster map is unavailable".to_owned()),
    }
}

fn is_invitation(token: &TokenBody) -> bool {
    // bb40dbb9 invites with an admin token that expires.
    let is_passing_admin = token.scope == Scope::Admin && token.expires_ms.is_some();
    matches!(token.narrow_scope(), Some(NarrowScope::Join(_)))
        || is_passing_admin && token.name.starts_with("invitation of node ")
}

/// The tokens of the last backup of `chain`; `None` if it was made without them.
pub(super) fn of<'a>(chain: &[&'a Manifest]) -> Option<&'a [HashedTokenBody]> {
    chain
        .iter()
        .rfind(|backup| !backup.same_tokens)?
        .tokens
        .as_deref()
}

/// Finds the `saved` tokens that the cluster lacks, and adds them if `add` is set.
pub(super) async fn restore(
    client: &Client,
    saved: &[HashedTokenBody],
    add: bool,
) -> Result<Tokens> {
    let mut tokens = Tokens::default();
    if saved.is_empty() {
        return Ok(tokens);
    }
    let present = match client.map().await {
        Ok(map) => map.access.tokens,
        // Keys can be restored with a token that may not see the others.
        Err(_) if !add => Vec::new(),
        Err(why) => return Err(why.into()),
    };
    for saved in saved {
        let token = saved.token.clone();
        let body = request(saved, now_ms()).map_err(|why| anyhow!("token {}: {why}", token.id))?;
        if body.minutes == Some(0) || present.iter().any(|present| present.id == token.id) {
            continue;
        }
        if !add {
            tokens.missing.push(token);
            continue;
        }
        match client.change_map(MapChangeBody::CreateToken(body)).await {
            Ok(_) => tokens.restored.push(token),
            Err(Error::Refused(why)) => tokens
                .refusals
                .push(format!("the token {} was not restored: {why}", token.id)),
            Err(why) => return Err(why.into()),
        }
    }
    Ok(tokens)
}

/// The request that makes the token again. Its remaining time is rounded down to minutes.
fn request(saved: &HashedTokenBody, now_ms: u64) -> Result<CreateTokenBody, String> {
    let token = &saved.token;
    let mut prefixes = Vec::new();
    // An empty prefix allows every key, as no prefix does, and clusters refuse it in a new token.
    if !token.prefixes.iter().any(String::is_empty) {
        for prefix in &token.prefixes {
            prefixes.push(
                path::decode(prefix)
                    .map_err(|why| format!("invalid prefix: {why}"))?
                    .to_vec(),
            );
        }
    }
    let minutes = |end: u64| u32::try_from(end.saturating_sub(now_ms) / 60_000).unwrap_or(u32::MAX);
    Ok(CreateTokenBody {
        id: token.id,
        name: token.name.clone(),
        scope: token.scope,
        prefixes,
        sha256: parse_hash(&saved.sha256)?,
        minutes: token.expires_ms.map(minutes),
    })
}

/// Outlasts an election in the map's group.
const TIMEOUT: Duration = Duration::from_secs(20);

#[cfg(test)]
mod tests;
