//! `doctor`: checks a node or a cluster for problems, and suggests remedies.
//!
//! **Invariant: exit code 0 means that no check found a problem.** The command changes nothing. It
//! deletes the temporary file with which it measures a disk.

mod certificates;
mod clocks;
mod configuration;
mod disk;
mod groups;
mod nodes;
mod open_files;
mod sync;
mod versions;

use std::process::ExitCode;

use anyhow::Result;
use serde::Serialize;

use crate::cli::Target;
use crate::config::{self, NodeFile};
use crate::health::Survey;
use crate::output::{self, Output};

/// The result of a check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Finding {
    check: &'static str,
    /// The file, the node or the groups that it is about.
    place: String,
    found: String,
    /// The suggested fix. `None` if the check found no problem.
    remedy: Option<String>,
}

impl Finding {
    /// A result without a problem.
    fn healthy(check: &'static str, place: impl ToString, found: impl Into<String>) -> Self {
        Self {
            check,
            place: place.to_string(),
            found: found.into(),
            remedy: None,
        }
    }

    /// A problem with its remedy.
    fn problem(
        check: &'static str,
        place: impl ToString,
        found: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            remedy: Some(remedy.into()),
            ..Self::healthy(check, place, found)
        }
    }
}

/// Checks the node folders in `--data-dir`, then the cluster. The cluster is reached through
/// `--endpoint` or, by default, through the addresses in those folders.
pub(super) async fn run(mut target: Target, output: Output) -> Result<ExitCode> {
    let files = config::files_in(&target.data_dir)?;
    let mut findings = Vec::new();
    if !files.is_empty() {
        findings.push(open_files::check());
    }
    for path in &files {
        let folder = path.parent().unwrap_or(path);
        findings.push(configuration::check(path));
        findings.extend(certificates::check(&folder.join("tls")));
        // An operator's folder has copies of the nodes' folders, without their data.
        if files.len() == 1 || folder.join("store").exists() {
            findings.extend(disk::check(folder));
            findings.push(sync::check(folder));
        }
    }
    if target.endpoints.is_empty() {
        // Contact the nodes whose files are valid. They may know the addresses of the others.
        let sound = files.iter().filter_map(|path| NodeFile::load(path).ok());
        let members = super::members::Members::read(&target.data_dir);
        target.endpoints = members.endpoints(sound.map(|file| file.endpoint()).collect());
        // Removed nodes may serve apart from the cluster.
        target.endpoints.extend(members.removed);
    }
    // If there are neither folders nor endpoints, `client` fails with an error that names the
    // options to use.
    if files.is_empty() || !target.endpoints.is_empty() {
        let client = super::client(&target)?;
        match Survey::take(&client).await {
            Ok(survey) => {
                findings.extend(nodes::check(&survey));
                let disks = survey.disks.iter();
                findings.extend(
                    disks.map(|(node, disk)| disk::check_space(format!("node {node}"), *disk)),
                );
                findings.push(clocks::check(&survey));
                findings.extend(clocks::check_groups(&survey.seconds_ahead));
                findings.push(versions::check(&survey));
                findings.extend(groups::check(&survey));
            }
            Err(why) => findings.push(Finding::problem(
                "nodes",
                client.endpoints().join(", "),
                format!("no node answers: {why}"),
                "start the nodes that are down, or name a member with --endpoint; see each one's log/norikv.log",
            )),
        }
    }
    // Print problems last, so that they remain visible in a terminal.
    findings.sort_by_key(|finding| finding.remedy.is_some());
    report(&findings, output)
}

fn report(findings: &[Finding], output: Output) -> Result<ExitCode> {
    let problems = findings.iter().filter(|it| it.remedy.is_some()).count();
    match output {
        Output::Json => findings.iter().try_for_each(output::json)?,
        Output::Table => {
            let mut table = output::table(["WHERE", "FOUND", "WHAT TO DO"]);
            for finding in findings {
                let remedy = finding.remedy.as_deref().unwrap_or("-");
                table.add_row([&finding.place, &finding.found, remedy]);
            }
            let verdict = match problems {
                0 => "all is well".to_owned(),
                1 => "1 finding needs attention".to_owned(),
                problems => format!("{problems} findings need attention"),
            };
            output::line(format!("{table}\n\n{verdict}"))?;
        }
    }
    Ok(match problems {
        0 => ExitCode::SUCCESS,
        _ => ExitCode::FAILURE,
    })
}
