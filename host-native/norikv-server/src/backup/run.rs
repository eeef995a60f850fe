//! Sorted runs of keys: written as objects of bounded size, read back one object at a time.
//!
//! An object has the format of `norikv export --format ndjson`, compressed with zstd. A line
//! without a value is a tombstone.

use std::collections::{BTreeSet, VecDeque};
use std::io::{BufRead, BufReader, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, Result, anyhow, ensure};
use bytes::Bytes;

use super::Store;
use super::manifest::{Object, hash};
use super::store::{DATA, Listed};
use crate::records::Change;

/// Names the objects of one backup.
#[derive(Debug, Clone)]
pub(super) struct ObjectNames {
    folder: String,
    next: Arc<AtomicU64>,
}

/// Writes one run.
#[derive(Debug)]
pub(super) struct RunWriter<'a> {
    store: &'a Store,
    names: &'a ObjectNames,
    objects: Vec<Object>,
    lines: Vec<u8>,
    keys: u64,
}

/// Reads one run.
#[derive(Debug)]
pub(super) struct RunReader<'a> {
    store: &'a Store,
    rest: VecDeque<&'a Object>,
    changes: VecDeque<Change>,
}

impl ObjectNames {
    /// Creates the names for a new backup, in a folder with a random name.
    pub(super) fn draw() -> Result<Self> {
        Ok(Self {
            folder: format!("{DATA}/{:016x}", crate::config::draw()?),
            next: Arc::default(),
        })
    }

    /// Whether a backup may have given this name to a part.
    pub(super) fn is_part(name: &str) -> bool {
        let [DATA, folder, file] = name.split('/').collect::<Vec<_>>()[..] else {
            return false;
        };
        let is_drawn =
            u64::from_str_radix(folder, 16).is_ok_and(|id| folder == format!("{id:016x}"));
        let number = file
            .split('.')
            .next()
            .and_then(|number| number.parse().ok());
        is_drawn && number.is_some_and(|number| file == file_name(number))
    }

    fn take(&self) -> String {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        format!("{}/{}", self.folder, file_name(number))
    }
}

impl<'a> RunWriter<'a> {
    pub(super) const fn new(store: &'a Store, names: &'a ObjectNames) -> Self {
        Self {
            store,
            names,
            objects: Vec::new(),
            lines: Vec::new(),
            keys: 0,
        }
    }

    /// Adds the next change. Keys must ascend.
    pub(super) async fn write(&mut self, change: &Change) -> Result<()> {
        change.write(&mut self.lines).map_err(|why| anyhow!(why))?;
        self.keys += 1;
        if self.lines.len() >= OBJECT_BYTES {
            self.flush().await?;
        }
        Ok(())
    }

    /// Stores the buffered changes, and returns all objects of the run.
    pub(super) async fn finish(mut self) -> Result<Vec<Object>> {
        if self.keys > 0 {
            self.flush().await?;
        }
        Ok(self.objects)
    }

    async fn flush(&mut self) -> Result<()> {
        let lines = core::mem::take(&mut self.lines);
        let compressed = tokio::task::spawn_blocking(move || zstd::encode_all(&lines[..], LEVEL));
        let compressed = compressed.await?.context("compressing")?;
        let keys = core::mem::take(&mut self.keys);
        let object = self.store.put(self.names.take(), compressed, keys).await?;
        self.objects.push(object);
        Ok(())
    }
}

impl<'a> RunReader<'a> {
    pub(super) fn new(store: &'a Store, run: &'a [Object]) -> Self {
        Self {
            store,
            rest: run.iter().collect(),
            changes: VecDeque::new(),
        }
    }

    /// The key of the next change; `None` after the last.
    pub(super) async fn peek(&mut self) -> Result<Option<&Bytes>> {
        while self.changes.is_empty()
            && let Some(object) = self.rest.pop_front()
        {
            self.changes = read(self.store, object).await?.into();
        }
        Ok(self.changes.front().map(|change| &change.key))
    }

    /// Returns the change whose key [`peek`](Self::peek) returned.
    pub(super) fn take(&mut self) -> Option<Change> {
        self.changes.pop_front()
    }
}

/// Reads an object and verifies every byte.
pub(super) async fn read(store: &Store, object: &Object) -> Result<Vec<Change>> {
    let compressed = store.get_verified(object).await?;
    let keys = object.keys;
    let read = move || -> Result<Vec<Change>> {
        let lines = zstd::decode_all(&compressed[..])?;
        let lines = lines.split(|byte| *byte == b'\n');
        let lines = lines.filter(|line| !line.is_empty());
        let changes: Result<Vec<Change>, String> = lines.map(Change::read).collect();
        let changes = changes.map_err(|why| anyhow!(why))?;
        ensure!(
            changes.len() as u64 == keys,
            "its number of keys differs from the manifest"
        );
        ensure!(
            changes.is_sorted_by(|a, b| a.key < b.key),
            "its keys do not ascend"
        );
        Ok(changes)
    };
    let read = tokio::task::spawn_blocking(read).await?;
    read.with_context(|| format!("{} in {}", object.name, store.name()))
}

/// Whether an object that no manifest lists begins like a part, and has none of the hashes `kept`. A
/// kept part can appear under a second name, through a symbolic link.
pub(super) async fn is_abandoned_part(
    store: &Store,
    object: &Listed,
    kept: &BTreeSet<&str>,
) -> Result<bool> {
    if object.bytes > PART_BYTES_MAX {
        return Ok(false);
    }
    let compressed = store.get(&object.name).await?;
    let mut line = Vec::new();
    let text = zstd::Decoder::new(&compressed[..])?.take(PART_BYTES_MAX);
    let is_text = BufReader::new(text).read_until(b'\n', &mut line).is_ok();
    Ok(is_text
        && Change::read(line.trim_ascii_end()).is_ok()
        && !kept.contains(&*hash(&compressed)))
}

fn file_name(number: u64) -> String {
    format!("{number:08}.ndjson.zst")
}

/// No part is larger: its last line adds at most one value, which JSON can make six times as long.
const PART_BYTES_MAX: u64 = 16 << 20;
/// Uncompressed size at which the writer starts a new object. A restore holds one object of each
/// run in memory.
const OBJECT_BYTES: usize = 4 << 20;
/// The zstd compression level. It keeps up with a scan and at least halves the size of the text.
const LEVEL: i32 = 3;
