//! Writes what is still readable of a cluster's namespaces, in the form that an import reads.
//!
//! It needs no leader. Unlike a backup it does not read at one revision, so clients should be stopped.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use norikv_api::corruption::{LostBody, SalvageRequest, SalvagedBody};
use norikv_api::namespaces::{KeyValueBody, LeaseBody, Name, SettingsBody};
use norikv_api::path;
use norikv_client::Client;
use norikv_protocol::namespace::{Settings, limits};

use super::parts::PartWriter;
use super::{Parts, Saved, SavedNamespace};
use crate::backup::Store;
use crate::backup::manifest::hash;
use crate::backup::names::ObjectNames;
use crate::backup::run::OBJECT_BYTES;
use crate::output::{self, Progress};

/// The rescue of one group.
struct Rescue<'a> {
    store: &'a Store,
    names: &'a ObjectNames,
    namespaces: BTreeMap<Name, Rescued<'a>>,
    /// The namespace whose keys are arriving. Only its writer holds any in memory.
    current: Option<Name>,
}

/// What has arrived of a namespace.
struct Rescued<'a> {
    /// The highest one that was seen.
    revision: u64,
    settings: SettingsBody,
    is_importing: bool,
    is_partial: bool,
    values: PartWriter<'a>,
    keys: u64,
    live_bytes: u64,
    /// The time to live of each lease.
    leases: BTreeMap<i64, u64>,
}

/// Saves the namespaces of `groups`. The causes name everything that was skipped.
pub(in crate::backup) async fn rescue_all(
    client: &Client,
    store: &Store,
    groups: impl Iterator<Item = u32>,
    progress: &impl Progress,
) -> Result<Saved> {
    let (names, mut saved) = (&ObjectNames::draw()?, Saved::default());
    for group in groups {
        let rescue = Rescue {
            store,
            names,
            namespaces: BTreeMap::new(),
            current: None,
        };
        let rescued = rescue.run(client, group, &mut saved, progress).await;
        rescued.with_context(|| format!("rescuing the namespaces of group {group}"))?;
    }
    Ok(saved)
}

impl<'a> Rescue<'a> {
    async fn run(
        mut self,
        client: &Client,
        group: u32,
        saved: &mut Saved,
        progress: &impl Progress,
    ) -> Result<()> {
        let mut request = SalvageRequest {
            namespaces: true,
            ..SalvageRequest::default()
        };
        let (mut may_be_outdated, mut has_lost_heads) = (false, false);
        loop {
            let page = client.salvage(group, &request).await?;
            may_be_outdated |= page.may_be_outdated;
            progress.keys(page.namespaces.len() as u64);
            for (name, record) in page.namespaces {
                self.add(name, record).await?;
            }
            for lost in &page.lost {
                let what = match locate(lost) {
                    Some((name, what)) => {
                        let what = format!("{what} of the namespace {name}");
                        self.namespace(name).is_partial = true;
                        what
                    }
                    None => {
                        has_lost_heads = true;
                        format!("the list of the namespaces in group {group}, with their limits")
                    }
                };
                saved.causes.push(format!("skipped as corrupt: {what}"));
            }
            match page.next {
                Some(next) => request.from = next,
                None => break,
            }
        }
        if may_be_outdated {
            saved.causes.push(format!(
                "group {group} is blocked, so its namespaces may be missing their latest writes"
            ));
        }
        let is_doubtful = may_be_outdated || has_lost_heads;
        (saved.coverage.unlisted_groups).extend(is_doubtful.then_some(group));
        for (name, rescued) in self.namespaces {
            if is_doubtful || rescued.is_partial || rescued.is_importing {
                saved.coverage.omitted_namespaces.push(name.clone());
            }
            if rescued.is_importing {
                (saved.causes).push(format!(
                    "skipped the namespace {name}, which is being imported"
                ));
            } else {
                let leases = PartWriter::new(self.store, self.names, OBJECT_BYTES);
                saved.namespaces.push(rescued.finish(name, leases).await?);
            }
        }
        Ok(())
    }

    async fn add(&mut self, name: Name, record: SalvagedBody) -> Result<()> {
        if let Some(previous) = self.current.replace(name.clone())
            && previous != name
        {
            self.namespace(previous).values.end_part().await?;
        }
        let rescued = self.namespace(name);
        match record {
            SalvagedBody::Head { revision, settings } => {
                (rescued.revision, rescued.settings) = (revision.unwrap_or(0), settings);
                rescued.is_importing = revision.is_none();
            }
            SalvagedBody::Key(item) if !rescued.is_importing => rescued.add_key(item).await?,
            SalvagedBody::Lease(lease) => drop(rescued.leases.insert(lease.id, lease.ttl)),
            SalvagedBody::Key(_) => {}
        }
        Ok(())
    }

    fn namespace(&mut self, name: Name) -> &mut Rescued<'a> {
        self.namespaces.entry(name).or_insert_with(|| Rescued {
            revision: 0,
            settings: SettingsBody::default(),
            is_importing: false,
            is_partial: false,
            values: PartWriter::new(self.store, self.names, OBJECT_BYTES),
            keys: 0,
            live_bytes: 0,
            leases: BTreeMap::new(),
        })
    }
}

impl Rescued<'_> {
    async fn add_key(&mut self, item: KeyValueBody) -> Result<()> {
        self.revision = self.revision.max(item.mod_revision);
        self.keys += 1;
        self.live_bytes += (item.key.len() + item.value.len()) as u64 + limits::OVERHEAD_BYTES;
        if item.lease != 0 {
            // An import rejects a key without its lease, whose record may be lost.
            self.leases.entry(item.lease).or_insert(LOST_LEASE_TTL);
        }
        self.values.write(&[item]).await
    }

    async fn finish(self, name: Name, mut writer: PartWriter<'_>) -> Result<SavedNamespace> {
        let leases = self.leases.into_iter();
        let leases = Vec::from_iter(leases.map(|(id, ttl)| LeaseBody::new(id, ttl)));
        writer.write(&leases).await?;
        let settings = self.settings.over(Settings::default());
        Ok(SavedNamespace {
            name,
            // No namespace has this ID, so no backup continues the copy.
            id: 0,
            first_revision: 0,
            revision: self.revision,
            keys: self.keys,
            leases: leases.len() as u64,
            leases_hash: hash(&serde_json::to_vec(&leases)?),
            live_bytes: self.live_bytes,
            quota_bytes: settings.quota_bytes,
            retention_ms: settings.retention_ms,
            requests_per_second: None,
            parts: Parts::Full {
                leases: writer.finish().await?,
                values: self.values.finish().await?,
            },
        })
    }
}

/// The namespace that has lost something, and what that is; `None` if it may be any in its group.
fn locate(lost: &LostBody) -> Option<(Name, String)> {
    match lost {
        LostBody::Key(encoded) => {
            let text = output::text(&path::decode(encoded).ok()?);
            let (name, key) = text.split_once('/')?;
            Some((name.parse().ok()?, format!("key {key}")))
        }
        LostBody::Namespace(name) => {
            Some((name.parse().ok()?, "unknown keys or leases".to_owned()))
        }
        LostBody::Range { .. } => None,
    }
}

/// In seconds. A holder that is still running has time to renew it, and an abandoned lock ends soon.
const LOST_LEASE_TTL: u64 = 60;
