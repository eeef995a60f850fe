//! Answers messages that read.
//!
//! An answer is `00` and its content, or `01` and the text of a failure. Numbers are varints, and
//! bytes have their length before them.

use nori_lsm::{Bytes, Snapshot};
use norikv_types::varint;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::engine::Engine;
use crate::failure::Failure;
use crate::host::integer;
use crate::request::{Read, Scan};

#[wasm_bindgen]
impl Engine {
    /// The answers to the reads in `message`, in order. It stops early once they are large, and the
    /// client sends the rest again.
    ///
    /// # Errors
    /// When `message` is malformed.
    pub fn read(&mut self, client: f64, mut message: &[u8]) -> Result<Vec<u8>, Failure> {
        let mut out = Vec::new();
        while !message.is_empty() && out.len() < ANSWERS_BYTES {
            let read;
            (read, message) = postcard::take_from_bytes(message)?;
            let start = out.len();
            out.push(0);
            if let Err(failure) = self.answer(integer(client), &read, &mut out) {
                out.truncate(start);
                out.push(1);
                put_bytes(&mut out, failure.0.as_bytes());
            }
        }
        Ok(out)
    }
}

impl Engine {
    fn answer(&mut self, client: u64, read: &Read<'_>, out: &mut Vec<u8>) -> Result<(), Failure> {
        match *read {
            Read::Get {
                keyspace,
                snapshot,
                key,
            } => {
                let snapshot = snapshot.map(|id| self.snapshot(client, id)).transpose()?;
                let value = match (self.keyspaces.get(keyspace), snapshot) {
                    (Some(keyspace), Some(snapshot)) => keyspace.get_at(key, snapshot)?,
                    (Some(keyspace), None) => keyspace.get(key)?,
                    (None, _) => None,
                };
                out.push(value.is_some().into());
                if let Some(value) = value {
                    put_bytes(out, &value);
                }
            }
            Read::Scan(ref scan) => {
                let snapshot = match scan.snapshot {
                    Some(id) => self.snapshot(client, id)?.clone(),
                    None => self.lsm.snapshot(),
                };
                let more = self.page(scan, &snapshot, out)?;
                match scan.retain {
                    Some(id) if more => self.snapshots.insert((client, id), snapshot),
                    Some(id) => self.snapshots.remove(&(client, id)),
                    None => None,
                };
            }
            Read::Snapshot(id) => drop(self.snapshots.insert((client, id), self.lsm.snapshot())),
            Read::Release(id) => drop(self.snapshots.remove(&(client, id))),
            Read::Keyspaces => {
                varint::put(out, self.keyspaces.names().count() as u64);
                for name in self.keyspaces.names() {
                    put_bytes(out, name.as_bytes());
                }
            }
        }
        Ok(())
    }

    fn snapshot(&self, client: u64, id: u64) -> Result<&Snapshot, Failure> {
        let why = "the snapshot was lost when the tab that owned the store closed; read again";
        (self.snapshots.get(&(client, id))).ok_or_else(|| Failure::new("SNAPSHOT_LOST", why))
    }

    /// Writes whether more pages follow, the number of entries, all keys and values as one run of
    /// bytes, and the length of each. JavaScript decodes one long text faster than many short ones.
    fn page(&self, scan: &Scan<'_>, at: &Snapshot, out: &mut Vec<u8>) -> Result<bool, Failure> {
        let (mut bytes, mut lengths, mut count, mut more) = (Vec::new(), Vec::new(), 0, false);
        if let Some(keyspace) = self.keyspaces.get(scan.keyspace) {
            let mut entries = keyspace.range_at(scan.range.bounds(), at);
            while count < scan.limit {
                let entry = if scan.reverse {
                    entries.next_back()
                } else {
                    entries.next()
                };
                let Some((key, value)) = entry.transpose()? else {
                    break;
                };
                more = count == PAGE_ENTRIES || bytes.len() >= PAGE_BYTES;
                if more {
                    break;
                }
                for part in [key, if scan.keys_only { Bytes::new() } else { value }] {
                    bytes.extend_from_slice(&part);
                    varint::put(&mut lengths, part.len() as u64);
                }
                count += 1;
            }
        }
        out.push(more.into());
        varint::put(out, count);
        put_bytes(out, &bytes);
        out.extend_from_slice(&lengths);
        Ok(more)
    }
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    varint::put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

const ANSWERS_BYTES: usize = 4 << 20;
const PAGE_ENTRIES: u64 = 1_000;
const PAGE_BYTES: usize = 256 << 10;
