//! Corrupts files, and repairs the store from its model as the manual describes.
//!
//! **Invariant: a salvage is right outside the holes that it names, a hole's date is not older than
//! the last change of any key that it hides, and filling the holes leaves no damage.**

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use nori_env::{BlockStore as _, IoError, ObjectKind};
use nori_lsm::{Error, Hole, Salvage};
use norikv_testkit::SimDisk;
use norikv_types::Prng;

use super::store::CheckedStore;
use super::{Checked, Failure, failed};
use crate::storage::StorageViolation;
use crate::storage::config::draw;
use crate::storage::invariant::reads::{check_pairs, check_value};

/// Corrupts up to three files.
pub(super) fn corrupt_files(store: &mut CheckedStore, prng: &mut Prng) {
    for _ in 0..1 + draw(prng, 3) {
        let may_delete = !store.is_open();
        let corrupted = corrupt_file(&store.host.disk, may_delete, prng);
        if let Some(event) = corrupted.expect("the disk has no fault armed") {
            store.events.count(event);
        }
    }
}

pub(super) fn repair(store: &mut CheckedStore, prng: &mut Prng) -> Checked {
    // An unfinished job may be reading a corrupt table, or hold a corrupt output that is not live yet.
    store.drop_job();
    while draw(prng, 3) == 0 {
        let mut holes = find_holes(store)?;
        holes.retain(|_| draw(prng, 2) == 0);
        fill_holes(store, holes)?;
        store.lsm().survey_damage().map_err(failed("a repair"))?;
        for _ in 0..draw(prng, 20) {
            store.step_job(4_096)?;
        }
        store.stop(prng)?;
        store.open_for_repair()?;
        store.events.count("interrupted repair");
    }
    let holes = find_holes(store)?;
    fill_holes(store, holes)?;

    let lsm = store.lsm();
    let finish = || {
        lsm.flush()?;
        lsm.survey_damage()?;
        lsm.settle()?;
        lsm.verify(&mut |_| ())
    };
    let verified = finish().map_err(failed("a repair"))?;
    if let Some(table) = lsm.damaged_tables().first() {
        return Err(wrong(format!("{} is still set aside", table.object)));
    }
    match verified.findings.first() {
        Some(finding) => Err(wrong(format!("the store is still corrupt: {finding}"))),
        None => Ok(()),
    }
}

/// The holes, each with the name of its keyspace.
type Holes = Vec<(&'static str, Range<Bytes>)>;

fn find_holes(store: &mut CheckedStore) -> Checked<Holes> {
    let found = store.lsm().find_all_damage();
    found.map_err(failed("the search for corrupt files"))?;
    let mut holes = Vec::new();
    for name in store.keyspace_names() {
        let Some(salvage) = store.keyspace(name)?.salvage(&store.lsm().snapshot()) else {
            continue;
        };
        check_salvage(store, name, &salvage)?;
        for hole in salvage.holes {
            check_lookups(store, name, &hole)?;
            holes.push((name, hole.range));
        }
    }
    Ok(holes)
}

fn fill_holes(store: &mut CheckedStore, holes: Holes) -> Checked {
    for (name, range) in holes {
        let writes = store.content.keyspace(name).rewrite(range);
        store.write(name, writes)?;
        store.events.count("filled hole");
    }
    Ok(())
}

/// Corrupts a table or a value file, if there is one, and returns how.
fn corrupt_file(
    disk: &SimDisk,
    may_delete: bool,
    prng: &mut Prng,
) -> Result<Option<&'static str>, IoError> {
    let mut files = disk.list()?;
    files.retain(|id| matches!(id.kind, ObjectKind::Table | ObjectKind::Values));
    prng.shuffle(&mut files);
    let Some(&id) = files.first() else {
        return Ok(None);
    };
    let offset = prng.below(disk.open(id)?.len()?.max(1));
    Ok(match draw(prng, 4) {
        0 if may_delete => {
            disk.delete(id)?;
            Some("missing file")
        }
        1 => disk.break_sector(id, offset).then_some("bad sector"),
        _ => (disk.flip_bit(id, 8 * offset + prng.below(8))).then_some(match id.kind {
            ObjectKind::Values => "corrupt value file",
            _ => "corrupt table",
        }),
    })
}

/// Reads every keyspace through the salvage of the keyspace `salvaged`.
fn check_salvage(store: &mut CheckedStore, salvaged: &str, salvage: &Salvage) -> Checked {
    let now = store.now();
    for name in store.content.names() {
        let holes = if name == salvaged {
            &salvage.holes[..]
        } else {
            &[]
        };
        let is_known =
            |(key, _): &(Bytes, Bytes)| !holes.iter().any(|hole| hole.range.contains(key));
        let entries = store.keyspace(name)?.range_at(.., &salvage.readable);
        let got = match entries.collect::<Result<Vec<_>, Error>>() {
            Ok(got) => got,
            Err(error) if name != salvaged && error.damaged_object().is_some() => continue,
            Err(error) => return Err(failed("a salvage")(error)),
        };
        let expected = store.content.keyspace(name).prefix(&[], now);
        check_pairs(
            "a salvage",
            got.into_iter().filter(is_known),
            expected.into_iter().filter(is_known),
        )?;
    }
    Ok(())
}

/// Looks up every key that has ever existed in `hole`.
fn check_lookups(store: &mut CheckedStore, name: &'static str, hole: &Hole) -> Checked {
    let (keyspace, now) = (store.keyspace(name)?, store.now());
    let content = store.content.keyspace(name);
    for (key, changed_at) in content.changed_at.range(hole.range.clone()) {
        let error = match keyspace.get(key) {
            Ok(got) => {
                check_value("get in a hole", key, got.as_ref(), content.get(key, now))?;
                continue;
            }
            Err(error) => error,
        };
        // Holes may overlap, and each dates only the lookups that fail in its own table.
        if error != hole.error {
            continue;
        }
        if let Some(since) = hole.unchanged_since.filter(|since| since.0 < *changed_at) {
            return Err(wrong(format!(
                "{} changed at seqno {changed_at}, but its hole is unchanged since {}",
                key.escape_ascii(),
                since.0
            )));
        }
    }
    Ok(())
}

const fn wrong(problem: String) -> Failure {
    Failure::Violation(StorageViolation::Repair { problem })
}
