//! Files of each format version that were written once and must stay readable forever.
//!
//! `NORI_WAL_GOLDEN=write` in the environment writes the sets of files that do not exist yet.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use nori_env::{BlockStore, Geometry, MemStore, ObjectId};
use nori_wal::{LogId, OpenMode, Options, Replayed, Wal};
use norikv_types::Prng;

use crate::support::{Seeded, open};

type Image = BTreeMap<String, Vec<u8>>;

fn options(compress_min: Option<u32>) -> Options {
    Options {
        segment_bytes: 1536,
        first_segment_bytes: 1024,
        batch_bytes_max: 512,
        spares_max: 1,
        compress_min,
        ..Options::default()
    }
}

/// A log with everything that the format has: several logs, tables, seals, bridges, a recycled
/// segment, a spare, and a clean end.
fn written(unit: u32, psow: bool, compress_min: Option<u32>) -> MemStore {
    let disk = MemStore::with_geometry(Geometry {
        unit,
        psow,
        recycle: true,
        capacity: None,
    });
    let entropy = Seeded::new(0x0601_DE17);
    let mut prng = Prng::new(0x0601_DE17);
    for round in 0..2_u8 {
        let opened = open(Arc::new(disk.clone()), &entropy, &options(compress_min));
        let (wal, ..) = opened.unwrap();
        for number in 0..14_u8 {
            let log = LogId(u32::try_from(prng.below(3)).unwrap());
            let record = vec![b'a' + number; usize::try_from(prng.below(150)).unwrap()];
            wal.append_to(log, &[&record, &[round, number]]).unwrap();
            match number {
                4 => wal.rotate(b"a table").unwrap(),
                8 => wal.seal().unwrap(),
                9 if round == 0 => wal.release_before(wal.durable_lsn()).unwrap(),
                _ => {}
            }
        }
        if round == 1 {
            wal.prepare().unwrap();
            wal.close().unwrap();
        }
    }
    disk
}

fn image(disk: &MemStore) -> Image {
    let ids = disk.list().unwrap().into_iter();
    ids.map(|id| {
        let object = disk.open(id).unwrap();
        let mut bytes = vec![0; usize::try_from(object.len().unwrap()).unwrap()];
        object.read_at(0, &mut bytes).unwrap();
        (id.to_string(), bytes)
    })
    .collect()
}

/// Everything that is replayed, as lines.
fn lines(disk: &MemStore) -> String {
    let mut lines = Vec::new();
    let recovery = Wal::replay(disk, OpenMode::Strict, &mut |replayed| match replayed {
        Replayed::Table(table) => lines.push(format!("table {}", table.escape_ascii())),
        Replayed::Record { lsn, log, payload } => {
            lines.push(format!("{lsn} of {log}: {}", payload.escape_ascii()));
        }
        Replayed::Corrupt(_) | Replayed::End { .. } => {}
    })
    .unwrap();
    let (first, end) = (recovery.first, recovery.end);
    lines.push(format!("{first}..{end} clean {}", recovery.clean));
    lines.join("\n") + "\n"
}

fn folder(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name)
}

/// The files of `name`, and what they hold.
fn golden(name: &str, now: &MemStore) -> (Image, String) {
    let folder = folder(name);
    let writes = std::env::var_os("NORI_WAL_GOLDEN").is_some_and(|value| value == "write");
    if writes && !folder.exists() {
        fs::create_dir_all(&folder).unwrap();
        for (id, bytes) in image(now) {
            fs::write(folder.join(id), bytes).unwrap();
        }
        fs::write(folder.join("records.txt"), lines(now)).unwrap();
    }
    let mut files = Image::new();
    for entry in fs::read_dir(&folder).unwrap() {
        let entry = entry.unwrap();
        let name = entry.file_name().into_string().unwrap();
        if ObjectId::parse(&name).is_some() {
            files.insert(name, fs::read(entry.path()).unwrap());
        }
    }
    let records = fs::read_to_string(folder.join("records.txt")).unwrap();
    (files, records)
}

fn load(files: &Image, unit: u32, psow: bool) -> MemStore {
    let disk = MemStore::with_geometry(Geometry {
        unit,
        psow,
        recycle: true,
        capacity: None,
    });
    for (name, bytes) in files {
        let id = ObjectId::parse(name).unwrap();
        let object = disk.create(id, Some(bytes.len() as u64)).unwrap();
        object.append(0, &[bytes]).unwrap();
    }
    disk
}

#[test]
fn version_2_golden_files_are_read_and_written_identically() {
    for (name, unit, psow) in [("v2-padded", 128, true), ("v2-aligned", 64, false)] {
        let now = written(unit, psow, None);
        let (files, records) = golden(name, &now);
        assert!(files.len() > 3, "{name}");
        let disk = load(&files, unit, psow);
        assert_eq!(lines(&disk), records, "{name}");
        assert!(Wal::verify(&disk).unwrap().is_sound(), "{name}");
        let opened = open(Arc::new(disk), &Seeded::new(1), &options(None));
        assert!(opened.unwrap().1.clean, "{name}");
        assert!(image(&now) == files, "{name}: other bytes are written now");
    }
}

#[test]
fn files_of_version_2_with_unpadded_seals_are_read() {
    let (files, records) = golden("v2-power-safe", &MemStore::new());
    let disk = load(&files, 128, true);
    assert_eq!(lines(&disk), records);
    assert!(Wal::verify(&disk).unwrap().is_sound());
    let opened = open(Arc::new(disk), &Seeded::new(1), &options(None));
    assert!(opened.unwrap().1.clean);
}

#[test]
fn compressed_files_of_version_2_are_read() {
    // The bytes are not compared: they may change with the compression library.
    let (files, records) = golden("v2-compressed", &written(128, true, Some(32)));
    let disk = load(&files, 128, true);
    assert_eq!(lines(&disk), records);
    assert!(Wal::verify(&disk).unwrap().is_sound());
}

#[test]
fn version_1_log_is_read_and_its_segments_are_recycled() {
    for (name, unit, psow) in [
        ("v1-power-safe", 4096, true),
        ("v1-power-safe", 128, true),
        ("v1-aligned", 64, false),
        ("v1-compressed", 4096, true),
    ] {
        let (files, records) = golden(name, &MemStore::new());
        let disk = load(&files, unit, psow);
        assert_eq!(lines(&disk), records, "{name}");
        assert!(Wal::verify(&disk).unwrap().is_sound(), "{name}");
        let reopen =
            |seed| open(Arc::new(disk.clone()), &Seeded::new(seed), &options(None)).unwrap();
        let (wal, recovery, old) = reopen(1);
        assert!(recovery.clean, "{name}");
        wal.append(&[b"new"]).unwrap();
        drop(wal);

        let (wal, _, mixed) = reopen(2);
        assert_eq!(mixed.payloads(), [old.payloads(), vec![b"new"]].concat());
        wal.release_before(wal.durable_lsn()).unwrap();
        for _ in 0..20 {
            wal.append(&[&[7; 200]]).unwrap();
        }
        drop(wal);
        assert!(Wal::verify(&disk).unwrap().is_sound(), "{name}");
        assert_eq!(reopen(3).2.payloads(), [[7; 200]; 20], "{name}");
    }
}

/// In a spare of version 1 the user's old bytes stand where version 2 has the copy.
#[test]
fn stale_payload_is_not_mistaken_for_a_header_copy() {
    let (old, _) = golden("v1-power-safe", &MemStore::new());
    let (mut files, _) = golden("v2-power-safe", &written(128, true, None));
    let (name, bytes) = files.iter_mut().next().unwrap();
    let id = ObjectId::parse(name).unwrap();
    let stale = &old[&ObjectId::log(8).to_string()];
    assert!(id.number != 8 && stale.starts_with(b"NWAL\x01"));
    bytes[..96].copy_from_slice(&stale[..96]);
    let verified = Wal::verify(&load(&files, 128, true)).unwrap();
    assert_eq!(verified.segments[0].object, id);
    assert!(!verified.segments[0].has_header);
}
