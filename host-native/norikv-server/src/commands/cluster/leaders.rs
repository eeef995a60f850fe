//! `cluster set leaders`, and the preference in `cluster status`.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use norikv_api::{LeadersBody, MapBody};
use norikv_client::Client;
use norikv_placement::Leaders;

use crate::cli::LeadersArgs;
use crate::health::moves::stall_reason;
use crate::output::{self, Output};

/// Stores the preference, and says what follows from it.
pub(super) async fn set(client: &Client, args: LeadersArgs, output: Output) -> Result<ExitCode> {
    let wanted = match (args.zone, args.node) {
        (Some(zone), _) => LeadersBody::Zone(zone),
        (None, Some(node)) => LeadersBody::Node(node),
        (None, None) => LeadersBody::Spread {},
    };
    let stored = client.set_leaders(&wanted).await?;
    match output {
        Output::Json => output::json(&stored)?,
        Output::Table => {
            output::line(describe(stored))?;
            output::line("`norikv cluster status` shows which node leads which groups")?;
            // The preference is stored, so a failure to read the map must not fail the command.
            if let Some(why) = client.map().await.ok().as_ref().and_then(stall_reason) {
                output::line(why)?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// The line for `cluster status`; `None` if the leaders are spread, or no replica of the map answers.
pub(super) async fn status_line(client: &Client, map: Option<&MapBody>) -> Option<String> {
    map.filter(|map| map.version >= VERSION_MIN)?;
    let answer = tokio::time::timeout(STATUS_TIMEOUT, client.leaders()).await;
    let leaders = answer.ok()?.ok()?;
    (leaders != LeadersBody::Spread {}).then(|| describe(leaders))
}

fn describe(leaders: LeadersBody) -> String {
    format!("leaders should be {}", Leaders::from(leaders))
}

/// The first cluster version that stores a preference.
const VERSION_MIN: u16 = 4;
/// `cluster status` must answer quickly during an outage too.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
