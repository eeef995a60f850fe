//! Checks that all nodes run the same release.

use std::collections::BTreeMap;

use super::Finding;
use crate::health::Survey;

pub(super) fn check(survey: &Survey) -> Finding {
    let mut nodes = BTreeMap::<String, Vec<String>>::new();
    for view in &survey.views {
        let release = match &view.process {
            Some(process) => format!("release {}", process.version),
            None => "an older release".to_owned(),
        };
        let of_release = nodes.entry(release).or_default();
        of_release.push(view.node.to_string());
    }
    let releases: Vec<String> = (nodes.iter())
        .map(|(release, nodes)| format!("{release} on {}", nodes.join(", ")))
        .collect();
    let found = releases.join("; ");
    match releases.len() {
        ..=1 => Finding::healthy("versions", "cluster", found),
        _ => Finding::problem(
            "versions",
            "cluster",
            found,
            "upgrade the older nodes, one at a time",
        ),
    }
}
