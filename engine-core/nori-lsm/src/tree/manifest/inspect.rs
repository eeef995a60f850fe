//! The parts of a manifest, intact or corrupt, for operators and tools.
//!
//! **Invariant: every byte of the object belongs to exactly one part, or is padding between
//! records.** This does not decide which manifest is current; [`recover`](super::recover) does.

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::BlockObject;
use nori_sstable::{SeqNo, TableMeta, ValueFileMeta};
use nori_wal::Lsn;
use norikv_types::WallMs;

use super::record::{self, HEAD_BYTES, Head, HeadError, Kind, Successor, align_up};
use super::recovery::load;
use crate::tree::version_edit::{LiveSet, VersionEdit};
use crate::{Damage, Error};

/// A byte range of a manifest and its decoded contents, as returned by [`inspect_manifest`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ManifestPart {
    /// The byte offset at which the part starts.
    pub start: u64,
    /// The byte offset at which the part ends (exclusive).
    pub end: u64,
    /// The decoded contents.
    pub what: ManifestContent,
}

/// The decoded contents of a [`ManifestPart`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ManifestContent {
    /// The header.
    Head {
        /// The manifest's unique ID, which salts every checksum.
        uid: u64,
        /// The record alignment: every record starts at a multiple of this many bytes.
        align: u32,
    },
    /// The first record, which lists everything that was live when the manifest was created.
    Base(EditInfo),
    /// An incremental change to the live state.
    Edit(EditInfo),
    /// A seal, which proves that the preceding records were durable.
    Seal,
    /// A reference to the manifest that replaces this one.
    Superseded {
        /// The number of the new manifest.
        number: u64,
        /// The unique ID of the new manifest.
        uid: u64,
    },
    /// Corrupt bytes: they were once durable, and now fail a check.
    Bad(Damage),
    /// A torn tail: bytes at the end that fail their checks and are not known to have been durable.
    Torn,
}

/// The contents of a manifest edit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EditInfo {
    /// The lowest number that a table created after this edit can have.
    pub next_table: u64,
    /// The highest sequence number recorded for tables. Unflushed writes may have higher ones.
    pub last_seqno: SeqNo,
    /// The logged batches up to this sequence number have been flushed to tables.
    pub flushed_seqno: SeqNo,
    /// The removed tables, as `(level, number)`.
    pub removed: Vec<(u8, u64)>,
    /// The added tables.
    pub added: Vec<TableInfo>,
    /// The guards (slot boundaries), each with the topmost level that it divides.
    pub guards: Vec<(u8, Bytes)>,
    /// The new keyspaces, as `(id, name)`.
    pub keyspaces: Vec<(u16, Arc<str>)>,
    /// The IDs of the dropped keyspaces.
    pub dropped_keyspaces: Vec<u16>,
    /// The added value files: the number of each, and the metadata that its footer is checked
    /// against.
    pub values: Vec<(u64, ValueFileMeta)>,
    /// The first LSN that recovery needs from the log, or `None` if it is unchanged. 0 means that
    /// no log is needed.
    pub log_from: Option<Lsn>,
    /// The time at which the backup was taken. Set only in a backup repository.
    pub taken: Option<WallMs>,
}

/// A table that a manifest references.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableInfo {
    /// The level that contains the table.
    pub level: u8,
    /// The table's sorted run. In level 0, a higher number means a newer run. In other levels, this
    /// is the index of the run within the level, where 0 is the oldest.
    pub run: u64,
    /// The table number, which is part of its object name.
    pub number: u64,
    /// The metadata that the table's footer is checked against.
    pub meta: TableMeta,
    /// The value files that the table references, as `(file number, referenced bytes)`.
    pub values: Vec<(u64, u64)>,
}

/// Decodes the manifest in `object`, even if it is corrupt.
///
/// Returns all of its parts in file order, and the tables that are live at its end according to the
/// readable records.
///
/// # Errors
/// [`Error::Corrupt`] if the device cannot read the object, [`Error::Unsupported`] if it has
/// another format version, or [`Error::Io`] for other I/O errors. Corrupt contents are not an
/// error; they are reported as [`ManifestContent::Bad`].
pub fn inspect_manifest(
    object: &dyn BlockObject,
) -> Result<(Vec<ManifestPart>, Vec<TableInfo>), Error> {
    let id = object.id();
    let bytes = load(object)?;
    let len = bytes.len() as u64;
    let part = |start, end, what| ManifestPart { start, end, what };
    let head = match Head::decode(id.number, &bytes) {
        Ok(head) => head,
        Err(HeadError::Version(version)) => {
            let object = id;
            return Err(Error::Unsupported { object, version });
        }
        // Without the uid no record can be told from bytes that look like one.
        Err(HeadError::Damaged) => {
            let bad = ManifestContent::Bad(Damage::Head);
            return Ok((alloc::vec![part(0, len, bad)], Vec::new()));
        }
    };
    let Head { uid, align, .. } = head;
    let mut parts = alloc::vec![part(0, HEAD_BYTES, ManifestContent::Head { uid, align })];
    let mut live = LiveSet::default();
    let mut proven = 0;
    let mut at = align_up(HEAD_BYTES, align);
    while at < len {
        let Some(record) = record::decode(&head, &bytes, at) else {
            let mut end = align_up(at + 1, align).min(len);
            while end < len && record::decode(&head, &bytes, end).is_none() {
                end = align_up(end + 1, align).min(len);
            }
            parts.push(part(at, end, ManifestContent::Torn));
            at = end;
            continue;
        };
        let end = record.end;
        proven = proven.max(record.watermark);
        let edit = || VersionEdit::decode(record.payload).ok_or(Damage::Malformed);
        let mut apply = || {
            let edit = edit()?;
            // An edit that does not fit changes nothing.
            let mut next = live.clone();
            next.apply(&edit)?;
            live = next;
            Ok(EditInfo::from(edit))
        };
        let what = match record.kind {
            Kind::Base => apply().map(ManifestContent::Base),
            Kind::Edit => apply().map(ManifestContent::Edit),
            Kind::Seal => Ok(ManifestContent::Seal),
            Kind::Superseded => Successor::decode(record.payload)
                .map(|Successor { number, uid }| ManifestContent::Superseded { number, uid })
                .ok_or(Damage::Malformed),
        };
        parts.push(part(at, end, what.unwrap_or_else(ManifestContent::Bad)));
        at = align_up(end, align);
    }
    let mut at_tail = true;
    for part in parts.iter_mut().rev() {
        match part.what {
            ManifestContent::Torn if at_tail && part.start >= proven => {}
            ManifestContent::Torn => part.what = ManifestContent::Bad(Damage::Record),
            // Only a record that names a successor may follow a torn tail.
            ManifestContent::Superseded { .. } => {}
            _ => at_tail = false,
        }
    }
    let tables = live.tables.into_values().map(TableInfo::from).collect();
    Ok((parts, tables))
}

impl From<VersionEdit> for EditInfo {
    fn from(edit: VersionEdit) -> Self {
        Self {
            next_table: edit.next_table,
            last_seqno: edit.last_seqno,
            flushed_seqno: edit.flushed_seqno,
            removed: edit.removed,
            added: edit.added.into_iter().map(TableInfo::from).collect(),
            guards: edit.guards,
            keyspaces: edit.keyspaces,
            dropped_keyspaces: edit.dropped_keyspaces,
            values: edit.values,
            log_from: edit.log_from,
            taken: edit.taken,
        }
    }
}

impl From<crate::tree::version_edit::LiveTable> for TableInfo {
    fn from(table: crate::tree::version_edit::LiveTable) -> Self {
        Self {
            level: table.level,
            run: table.run,
            number: table.number,
            meta: table.meta,
            values: table.refs,
        }
    }
}
