//! Completes a backup by storing its manifest.

use anyhow::{Result, bail, ensure};
use norikv_api::HashedTokenBody;
use norikv_client::Client;
use norikv_types::Term;

use super::changes::Changes;
use super::gather::positions;
use super::manifest::{FORMAT, Manifest};
use super::{Store, names, now_ms, tokens};

/// Writes the remaining changes of `cluster`, and then the manifest. The changes build on the last
/// backup of `chain`, which is empty for a full backup.
pub(super) async fn publish(
    client: &Client,
    store: &Store,
    cluster: &str,
    chain: &[&Manifest],
    changes: &mut Changes,
    tokens: Option<&[HashedTokenBody]>,
) -> Result<Manifest> {
    let (runs, cursor, mut seen) = changes.cut().await?;
    for (_, index) in positions(&cursor)? {
        seen.index(index);
    }
    let status = client.status().await?;
    ensure!(
        status.cluster == cluster,
        "both cluster {cluster} and cluster {} answered; name the nodes of one cluster",
        status.cluster
    );
    let replicas = status.groups.iter().filter_map(|it| it.replica.as_ref());
    replicas.for_each(|replica| seen.term(Term(replica.term)));
    if let Some(base) = chain.last() {
        seen.version(base.highest.into());
    }
    let same_tokens = tokens.is_some() && tokens == tokens::of(chain);
    let manifest = Manifest {
        format: FORMAT,
        // The store chooses the number.
        number: 0,
        since: chain.last().map(|base| base.number),
        made_at_ms: now_ms(),
        cluster: status.cluster,
        cursor,
        highest: seen.highest.into(),
        time_ms: seen.replicated_time(client).await?,
        runs,
        tokens: tokens.filter(|_| !same_tokens).map(<[_]>::to_vec),
        same_tokens,
    };
    // `prune` takes a backup that has written nothing for a day for an interrupted one.
    if let Some(first) = manifest.objects().map(|it| &it.name).min() {
        ensure!(
            store.has(first).await?,
            "{first} was removed before its backup was complete; run the command again"
        );
    }
    let manifest = store.publish(manifest).await?;
    // A concurrent `prune` may have removed the base.
    if let Some(base) = manifest.since
        && !store.has(&names::manifest(base)).await?
    {
        store.delete(&names::manifest(manifest.number)).await?;
        bail!("backup {base} was removed while its changes were backed up; run the command again");
    }
    Ok(manifest)
}
