//! Finds the namespaces that are close to their quota, or closed to clients.

use indicatif::HumanBytes;
use norikv_api::namespaces::NamespaceBody;
use norikv_client::Client;

use super::Finding;

/// Finds nothing without an admin token. Other checks report the groups that do not respond.
pub(super) async fn check(client: &Client) -> Vec<Finding> {
    let listed = client.namespaces().await.unwrap_or_default();
    listed.namespaces.iter().filter_map(finding).collect()
}

fn finding(namespace: &NamespaceBody) -> Option<Finding> {
    let NamespaceBody {
        name,
        live_bytes,
        quota_bytes,
        ..
    } = namespace;
    if !namespace.open {
        return Some(Finding::problem(
            "imports",
            format!("namespace {name}"),
            "its import is incomplete, so it rejects clients, and backups omit it",
            format!(
                "unless the import is still running, run `norikv namespace import {name}` again"
            ),
        ));
    }
    let is_nearly_full =
        u128::from(*live_bytes) * 100 >= u128::from(*quota_bytes) * WARNING_PERCENT;
    is_nearly_full.then(|| {
        Finding::problem(
            "quota",
            format!("namespace {name}"),
            format!(
                "it uses {} of {}, and rejects puts beyond that",
                HumanBytes(*live_bytes),
                HumanBytes(*quota_bytes)
            ),
            format!("delete keys, or run `norikv namespace set {name} --quota SIZE`"),
        )
    })
}

const WARNING_PERCENT: u128 = 80;
