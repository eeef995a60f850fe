//! Reads the keys and leases of a running etcd.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use norikv_protocol::namespace::key_after;
use norikv_transport_etcd::proto::{
    KeyValue, LeaseLeasesResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, RangeRequest,
    RangeResponse,
};
use norikv_transport_etcd::snapshot::{Contents, Spool};

use super::{Etcd, SPOOL_HINT};
use crate::output;

/// Reads keys of etcd at one revision.
pub(super) struct EtcdPages<'a> {
    etcd: &'a Etcd,
    /// `None` after the last page.
    next: Option<RangeRequest>,
}

impl<'a> EtcdPages<'a> {
    pub(super) fn new(etcd: &'a Etcd, keys: RangeRequest, revision: u64) -> Self {
        let first = RangeRequest {
            revision: revision.cast_signed(),
            limit: PAGE_KEYS,
            ..keys
        };
        Self {
            etcd,
            next: Some(first),
        }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Vec<KeyValue>>> {
        let Some(mut request) = self.next.take() else {
            return Ok(None);
        };
        let page: RangeResponse = self.etcd.call("KV/Range", &request).await?;
        if let Some(last) = page.kvs.last().filter(|_| page.more) {
            request.key = key_after(&last.key);
            self.next = Some(request);
        }
        Ok(Some(page.kvs))
    }
}

/// Copies the keys that begin with `prefix` to a temporary file. With a prefix, only their leases count.
pub(super) async fn read(etcd: &Etcd, prefix: &[u8]) -> Result<Contents> {
    let (revision, _) = revision_and_count(etcd, prefix).await?;
    let mut spool = Spool::new(&std::env::temp_dir()).context(SPOOL_HINT)?;
    let (mut pages, mut leases) = (
        EtcdPages::new(etcd, keys_with(prefix), revision),
        BTreeSet::new(),
    );
    while let Some(items) = pages.next().await? {
        for item in items {
            leases.extend(Some(item.lease).filter(|lease| *lease != 0));
            spool.push(&item.key, &item).context(SPOOL_HINT)?;
        }
    }
    if prefix.is_empty() {
        let listed: LeaseLeasesResponse = etcd.call("Lease/LeaseLeases", &()).await?;
        leases.extend(listed.leases.iter().map(|lease| lease.id));
    }
    Ok(Contents {
        revision,
        leases: living(etcd, leases).await?,
        keys: spool.sort().context(SPOOL_HINT)?,
    })
}

/// Checks that etcd still has the keys of `copy`, and no others with `prefix`. Only those whose lease has ended may
/// be gone: Kubernetes' events go on expiring for an hour after it has stopped. Those leases leave `copy`.
pub(super) async fn check_unchanged(etcd: &Etcd, prefix: &[u8], copy: &mut Contents) -> Result<()> {
    let (revision, _) = revision_and_count(etcd, prefix).await?;
    if revision == copy.revision {
        return Ok(());
    }
    let changed = |key: &[u8], how: &str| {
        format!(
            "etcd changed during the import: the key {} was {how}; stop its clients, and import again",
            output::excerpt(key)
        )
    };
    // For each lease that has lost keys, one of them. No lease counts as 0, which never ends.
    let mut deleted = BTreeMap::<i64, Bytes>::new();
    let mut copied = copy.keys.items().context(SPOOL_HINT)?;
    let mut skip_to = |key: Option<&Bytes>| {
        for item in copied.by_ref() {
            let item = item.context(SPOOL_HINT)?;
            if Some(&item.key) == key {
                break;
            }
            deleted
                .entry(item.lease)
                .or_insert_with(|| Bytes::copy_from_slice(&item.key));
        }
        anyhow::Ok(())
    };
    let listing = RangeRequest {
        keys_only: true,
        ..keys_with(prefix)
    };
    let mut pages = EtcdPages::new(etcd, listing, revision);
    while let Some(items) = pages.next().await? {
        for item in items {
            ensure!(
                item.mod_revision.cast_unsigned() <= copy.revision,
                changed(&item.key, "written")
            );
            skip_to(Some(&item.key))?;
        }
    }
    skip_to(None)?;
    drop(copied);
    let leases = deleted.keys().copied().filter(|lease| *lease != 0);
    let living = living(etcd, leases.collect()).await?;
    for (lease, key) in &deleted {
        ensure!(
            *lease != 0 && !living.contains_key(lease),
            changed(key, "deleted")
        );
        copy.leases.remove(lease);
    }
    Ok(())
}

/// etcd's revision, and the number of keys that begin with `prefix`.
pub(super) async fn revision_and_count(etcd: &Etcd, prefix: &[u8]) -> Result<(u64, u64)> {
    let request = RangeRequest {
        count_only: true,
        ..keys_with(prefix)
    };
    let response: RangeResponse = etcd.call("KV/Range", &request).await?;
    let revision = response.header.unwrap_or_default().revision;
    Ok((revision.cast_unsigned(), response.count.cast_unsigned()))
}

/// The keys that begin with `prefix`. To etcd, a zero byte means no bound.
pub(super) fn keys_with(prefix: &[u8]) -> RangeRequest {
    let last = prefix.iter().rposition(|byte| *byte != u8::MAX);
    let end = last.map_or_else(
        || vec![0],
        |last| [&prefix[..last], &[prefix[last] + 1]].concat(),
    );
    RangeRequest {
        key: Bytes::copy_from_slice(if prefix.is_empty() { &[0] } else { prefix }),
        range_end: end.into(),
        ..RangeRequest::default()
    }
}

/// The time to live of those of `leases` that have not ended.
async fn living(etcd: &Etcd, leases: BTreeSet<i64>) -> Result<BTreeMap<i64, u64>> {
    let describe = async |id| {
        let request = LeaseTimeToLiveRequest { id, keys: false };
        let state: LeaseTimeToLiveResponse = etcd.call("Lease/LeaseTimeToLive", &request).await?;
        anyhow::Ok((id, state.granted_ttl.cast_unsigned()))
    };
    let described = stream::iter(leases)
        .map(describe)
        .buffer_unordered(CONCURRENT_CALLS);
    let mut leases: BTreeMap<_, _> = described.try_collect().await?;
    leases.retain(|_, ttl| *ttl > 0);
    Ok(leases)
}

/// As many as Kubernetes asks for. etcd cannot limit a page by its size.
const PAGE_KEYS: i64 = 500;
const CONCURRENT_CALLS: usize = 32;
