//! Copies a namespace to a snapshot file, or to an empty etcd.
//!
//! A file keeps the revisions. A running etcd numbers them anew, so its keys are written one by one in the order of
//! their creation: locks and elections depend on that order.

use std::collections::BTreeMap;
use std::io::BufWriter;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use norikv_api::namespaces::{InventoryBody, KeyValueBody, KeysQuery, Name};
use norikv_client::Client;
use norikv_transport_etcd::proto::{LeaseGrantRequest, PutRequest};
use norikv_transport_etcd::snapshot::{Builder, Spool};
use serde::Serialize;

use super::connection::Rejected;
use super::running::{EtcdPages, keys_with, revision_and_count};
use super::{Etcd, SPOOL_HINT, body_of, message_of};
use crate::destination::Destination;
use crate::namespaces::{Digest, Pages, keeping_history};
use crate::output;
use crate::output::Progress;

/// A complete export.
#[derive(Debug, Serialize)]
pub(crate) struct Exported {
    pub(crate) keys: u64,
    pub(crate) leases: u64,
    /// The revision of the namespace that the copy holds.
    pub(crate) revision: u64,
    /// The namespace's revision after the export. If it is higher, the copy lacks some changes.
    pub(crate) current_revision: u64,
}

pub(crate) async fn to_snapshot(
    client: &Client,
    name: &Name,
    file: Option<&Path>,
    progress: &impl Progress,
) -> Result<Exported> {
    let path = file.unwrap_or_else(|| Path::new("the snapshot"));
    let context = || format!("writing {}", path.display());
    let mut destination = Destination::create(file)?;
    let inventory = client.namespace_inventory(name).await?;
    let mut builder = Builder::new(&std::env::temp_dir()).context(SPOOL_HINT)?;
    read(client, name, &inventory, |item| {
        progress.keys(1);
        builder.add(&message_of(item))
    })
    .await?;
    let leases = inventory.leases.iter().map(|lease| (lease.id, lease.ttl));
    let snapshot = builder.finish(inventory.revision, leases.collect());
    let out = BufWriter::with_capacity(BUFFER_BYTES, &mut destination);
    (snapshot.context(SPOOL_HINT)?.write_to(out)).with_context(context)?;
    destination.finish().with_context(context)?;
    exported(client, name, &inventory).await
}

pub(crate) async fn to_etcd(
    client: &Client,
    name: &Name,
    etcd: &Etcd,
    accepts_lower_revisions: bool,
    progress: &impl Progress,
) -> Result<Exported> {
    let (start, present) = revision_and_count(etcd, b"").await?;
    ensure!(
        present == 0,
        "etcd is not empty (keys: {present}); export to a new one"
    );
    let inventory = client.namespace_inventory(name).await?;
    let (end, revision) = (start + inventory.keys, inventory.revision);
    ensure!(
        end >= revision || accepts_lower_revisions,
        "etcd would end at revision {end}, below the {revision} that clients have seen, so their watches would hang; \
         export with `--to-snapshot {name}.db` and run `etcdutl snapshot restore {name}.db`, or add --accept-lower-revisions"
    );
    let mut spool = Spool::new(&std::env::temp_dir()).context(SPOOL_HINT)?;
    let mut expected = Digest::default();
    read(client, name, &inventory, |item| {
        expected.add_without_revisions(&item);
        let rank = [item.create_revision, expected.keys].map(u64::to_be_bytes);
        spool.push(rank.as_flattened(), &message_of(item))
    })
    .await?;

    // A lease starts to expire with its grant, so that comes as late as possible.
    let mut ungranted =
        BTreeMap::from_iter(inventory.leases.iter().map(|lease| (lease.id, lease.ttl)));
    let mut sorted = spool.sort().context(SPOOL_HINT)?;
    for item in sorted.items().context(SPOOL_HINT)? {
        let item = item.context(SPOOL_HINT)?;
        if let Some(ttl) = ungranted.remove(&item.lease) {
            grant(etcd, item.lease, ttl).await?;
        }
        let put = PutRequest {
            key: item.key,
            value: item.value,
            lease: item.lease,
            ..PutRequest::default()
        };
        let written = etcd.call::<()>("KV/Put", &put).await;
        written.with_context(|| format!("writing the key {}", output::excerpt(&put.key)))?;
        progress.keys(1);
    }
    for (id, ttl) in ungranted {
        grant(etcd, id, ttl).await?;
    }

    ensure!(
        digest(etcd).await? == expected,
        "etcd's keys differ from the namespace's, because a client wrote to etcd or a lease expired there; stop the clients, wait for their leases to expire, and export to a new etcd"
    );
    exported(client, name, &inventory).await
}

/// Passes each key at the revision of `inventory` to `spool`.
async fn read(
    client: &Client,
    name: &Name,
    inventory: &InventoryBody,
    mut spool: impl FnMut(KeyValueBody) -> std::io::Result<()>,
) -> Result<()> {
    let reading = async {
        let (mut pages, mut keys) = (
            Pages::new(client, name, KeysQuery::at(inventory.revision)),
            0,
        );
        while let Some(items) = pages.next().await? {
            keys += items.len() as u64;
            (items.into_iter().try_for_each(&mut spool)).context(SPOOL_HINT)?;
        }
        ensure!(
            keys == inventory.keys,
            "{name} has returned {keys} of its {} keys; run `norikv cluster verify`",
            inventory.keys
        );
        Ok(())
    };
    keeping_history(client, name, inventory.retention_ms, reading).await
}

async fn exported(client: &Client, name: &Name, inventory: &InventoryBody) -> Result<Exported> {
    Ok(Exported {
        keys: inventory.keys,
        leases: inventory.leases.len() as u64,
        revision: inventory.revision,
        current_revision: client.namespace_inventory(name).await?.revision,
    })
}

async fn grant(etcd: &Etcd, id: i64, ttl: u64) -> Result<()> {
    let request = LeaseGrantRequest {
        ttl: ttl.cast_signed(),
        id,
    };
    match etcd.call("Lease/LeaseGrant", &request).await {
        // An attempt whose response was lost has created it.
        Err(error) if Rejected::is(&error, "etcdserver: lease already exists") => Ok(()),
        result => result,
    }
}

async fn digest(etcd: &Etcd) -> Result<Digest> {
    let (revision, _) = revision_and_count(etcd, b"").await?;
    let (mut pages, mut digest) = (
        EtcdPages::new(etcd, keys_with(b""), revision),
        Digest::default(),
    );
    while let Some(items) = pages.next().await? {
        for item in items {
            digest.add_without_revisions(&body_of(item));
        }
    }
    Ok(digest)
}

const BUFFER_BYTES: usize = 256 << 10;
