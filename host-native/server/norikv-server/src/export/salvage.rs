//! Exports what is still readable, group by group, and reports the rest.

use std::io::Write;

use anyhow::{Result, anyhow};
use norikv_api::corruption::{LostBody, SalvageRequest};
use norikv_api::path;
use norikv_client::Client;

use super::{Export, record};
use crate::output;
use crate::records::Record;

impl Export<'_> {
    /// Like [`run`](Self::run), but unsorted. Tells `warn` what the export lacks.
    pub(crate) async fn salvage(
        &self,
        client: &Client,
        out: &mut impl Write,
        progress: impl Fn(u64),
        mut warn: impl FnMut(String),
    ) -> Result<u64> {
        let mut omitted_expiries = 0;
        for group in client.status().await?.groups {
            let mut request = SalvageRequest::default();
            let mut may_be_outdated = false;
            loop {
                let page = client.salvage(group.group, &request).await?;
                page.lost
                    .iter()
                    .filter(|lost| self.may_include(lost))
                    .for_each(|lost| warn(format!("skipped as corrupt: {}", describe_lost(lost))));
                may_be_outdated |= page.may_be_outdated;
                let records = page
                    .items
                    .into_iter()
                    .map(|item| item.into_item().map(record).map_err(|error| anyhow!(error)));
                let records = records.filter(|record| !matches!(record, Ok(Record { key, .. }) if !key.starts_with(self.prefix)));
                omitted_expiries += self.write(records, out, &progress).await?;
                match page.next {
                    Some(next) => request.from = next,
                    None => break,
                }
            }
            if may_be_outdated {
                warn(format!(
                    "group {} is blocked, so its keys may be missing their latest writes",
                    group.group
                ));
            }
        }
        Ok(omitted_expiries)
    }

    fn may_include(&self, lost: &LostBody) -> bool {
        !matches!(lost, LostBody::Key(key) if path::decode(key).is_ok_and(|key| !key.starts_with(self.prefix)))
    }
}

pub(crate) fn describe_lost(lost: &LostBody) -> String {
    let text = |key: &str| output::text(&path::decode(key).unwrap_or_default());
    match lost {
        LostBody::Key(key) => format!("key {}", text(key)),
        LostBody::Range { from, to } => format!(
            "unknown keys from \"{}\" in shard {} to before \"{}\" in shard {}",
            text(&from.1),
            from.0,
            text(&to.1),
            to.0
        ),
        LostBody::Namespace(name) => {
            format!("the whole namespace {}", output::text(name.as_bytes()))
        }
    }
}
