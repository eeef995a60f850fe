//! Writes the records of a cluster, in byte order of their keys.

mod destination;

use std::io::Write;

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use norikv_client::{Client, Consistency};

use crate::pacing::Pages;
use crate::records::{Format, Record};
pub(crate) use destination::{Destination, INCOMPLETE};

/// What to export, and how.
pub(crate) struct Export<'a> {
    pub(crate) prefix: &'a [u8],
    /// Whether keys are written without the prefix.
    pub(crate) strips_prefix: bool,
    pub(crate) format: &'a Format,
}

impl Export<'_> {
    /// Writes every record to `out`, and reports the size of each page to `progress`.
    /// Returns the number of values whose expiry the format cannot hold.
    pub(crate) async fn run(
        &self,
        client: &Client,
        out: &mut impl Write,
        progress: impl Fn(u64),
    ) -> Result<u64> {
        let prefix = self.prefix;
        let format = self.format;
        let fetch = |mut pages: Pages| tokio::spawn(async move { (pages.next().await, pages) });
        let mut next = Some(fetch(Pages::new(client, prefix, Consistency::Linearizable)));
        let mut lines = Vec::new();
        let mut omitted_expiries = 0;
        while let Some(page) = next {
            let (page, pages) = page.await?;
            let page = page?;
            // The cluster reads the next page while this one is written.
            next = page.more.then(|| fetch(pages));
            lines.clear();
            let count = page.items.len() as u64;
            for item in page.items {
                omitted_expiries +=
                    u64::from(item.expires_at.is_some() && !format.supports_expiry());
                let record = Record {
                    key: if self.strips_prefix {
                        without_prefix(prefix, &item.key)?
                    } else {
                        item.key
                    },
                    value: item.value,
                    expires_at_ms: item.expires_at.map(|at| at.0),
                };
                format
                    .write(&record, &mut lines)
                    .map_err(|why| anyhow!(why))?;
            }
            out.write_all(&lines)
                .and_then(|()| out.flush())
                .context("writing the export")?;
            progress(count);
            // On a slow disk the next page is always ready, and the caller would see no signal.
            tokio::task::yield_now().await;
        }
        Ok(omitted_expiries)
    }
}

/// The key without the prefix.
fn without_prefix(prefix: &[u8], key: &Bytes) -> Result<Bytes> {
    if key.len() <= prefix.len() {
        bail!(
            "nothing is left of the key {} without the prefix; export without --strip-prefix",
            crate::output::text(key)
        );
    }
    Ok(key.slice(prefix.len()..))
}
