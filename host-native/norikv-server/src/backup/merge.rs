//! Merges a chain of backups.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::iter::repeat_n;

use anyhow::Result;
use bytes::Bytes;

use super::Store;
use super::lead::Lead;
use super::manifest::Manifest;
use super::run::RunReader;
use crate::records::Record;

/// Iterates over the merged records of a chain of backups (a full backup and its increments), in
/// key order. Keeps one object of each run in memory.
#[derive(Debug)]
pub(super) struct Merged<'a> {
    /// In order of precedence, the lowest first.
    runs: Vec<RunReader<'a>>,
    /// What to subtract from the expiry times of each run, in milliseconds.
    leads_ms: Vec<u64>,
    /// The next key of each unfinished run. If keys are equal, the latest run is popped first.
    next: BinaryHeap<Reverse<(Bytes, Reverse<usize>)>>,
}

impl<'a> Merged<'a> {
    /// Opens `chain`, whose first backup must be a full one.
    pub(super) async fn open(store: &'a Store, chain: &[&'a Manifest], lead: Lead) -> Result<Self> {
        let runs = chain.iter().flat_map(|manifest| &manifest.runs);
        let runs = runs.map(|run| RunReader::new(store, run)).collect();
        let leads_ms = chain
            .iter()
            .flat_map(|own| repeat_n(lead.of_backup(own), own.runs.len()));
        let mut merged = Self {
            runs,
            leads_ms: leads_ms.collect(),
            next: BinaryHeap::new(),
        };
        for nth in 0..merged.runs.len() {
            merged.push_next_key(nth).await?;
        }
        Ok(merged)
    }

    /// The next key that has a value; `None` after the last.
    pub(super) async fn next(&mut self) -> Result<Option<Record>> {
        while let Some(Reverse((key, Reverse(newest)))) = self.next.pop() {
            let change = self.runs[newest].take();
            self.push_next_key(newest).await?;
            while let Some(Reverse((other, Reverse(older)))) = self.next.peek()
                && *other == key
            {
                let older = *older;
                self.next.pop();
                let _outdated = self.runs[older].take();
                self.push_next_key(older).await?;
            }
            if let Some(change) = change
                && let Some(value) = change.value
            {
                return Ok(Some(Record {
                    key,
                    value,
                    expires_at_ms: change
                        .expires_at_ms
                        .map(|end| end.saturating_sub(self.leads_ms[newest])),
                }));
            }
        }
        Ok(None)
    }

    async fn push_next_key(&mut self, nth: usize) -> Result<()> {
        if let Some(key) = self.runs[nth].peek().await? {
            self.next.push(Reverse((key.clone(), Reverse(nth))));
        }
        Ok(())
    }
}
