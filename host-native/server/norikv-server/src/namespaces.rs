//! Copies the contents of namespaces: out of a cluster, into one, and to and from etcd.
//!
//! **Invariant: a copy holds its source at one revision.** It is read back and compared before it counts as
//! done.

mod digest;
pub(crate) mod etcd;
mod history;
mod import;
mod listing;
mod pages;

use anyhow::{Result, bail};
use norikv_api::namespaces::{Name, NamespaceBody, NamespacesBody, SettingsBody};
use norikv_client::Client;
use norikv_host::health::{name_groups, name_namespaces};
use norikv_types::GroupId;

pub(crate) use self::digest::Digest;
pub(crate) use self::history::keeping_history;
pub(crate) use self::import::{Import, Imported};
pub(crate) use self::listing::{list, occupied};
pub(crate) use self::pages::Pages;

/// The namespace `name`, if it exists.
pub(crate) async fn look_up(client: &Client, name: &Name) -> Result<Option<NamespaceBody>> {
    let listed = client.namespaces().await?;
    match listed.namespaces.iter().find(|found| found.name == *name) {
        Some(found) => Ok(Some(found.clone())),
        None if listed.unavailable.iter().any(|down| down.name == *name) => bail!(
            "the namespace {name} is unavailable, because its group did not respond; see `norikv doctor`"
        ),
        None => check_complete(&listed).map(|()| None),
    }
}

pub(crate) fn check_complete(listed: &NamespacesBody) -> Result<()> {
    if listed.unavailable_groups.is_empty() {
        return Ok(());
    }
    let groups = name_groups(listed.unavailable_groups.iter().copied().map(GroupId));
    let names = Vec::from_iter(listed.unavailable.iter().map(|down| down.name.clone()));
    let affected = match &names[..] {
        [] => String::new(),
        names => format!(", which affects the {}", name_namespaces(names, 10)),
    };
    bail!(
        "the list of namespaces is incomplete, because {groups} did not respond{affected}; see `norikv doctor`"
    )
}

/// Whether an import may replace it without asking: no client can have stored anything in it.
pub(crate) const fn is_unused(namespace: &NamespaceBody) -> bool {
    let is_empty = namespace.keys == 0 && namespace.leases == 0;
    !namespace.open || is_empty && namespace.revision == namespace.first_revision
}

/// The limits that an import keeps when it replaces `namespace`.
pub(crate) const fn limits_of(namespace: &NamespaceBody) -> SettingsBody {
    SettingsBody::new(namespace.quota_bytes, namespace.retention_ms)
}
