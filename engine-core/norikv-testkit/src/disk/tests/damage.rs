//! Random bit rot and bad sectors.

use super::*;

const LOG: ObjectId = ObjectId::log(1);

/// A log with 64 reserved bytes, ten of them synced and six unsynced, and a table of five bytes.
fn filled() -> SimDisk {
    let disk = disk(16, true);
    let log = disk.create(LOG, Some(64)).unwrap();
    log.append(0, &[&[b'x'; 10]]).unwrap();
    log.sync().unwrap();
    log.append(10, &[&[b'y'; 6]]).unwrap();
    let table = disk.create(ObjectId::table(1), None).unwrap();
    table.append(0, &[&[b'z'; 5]]).unwrap();
    table.sync().unwrap();
    disk
}

#[test]
fn rot_hits_each_written_durable_byte_and_no_other() {
    let mut hit = BTreeSet::new();
    for seed in 0..400 {
        let disk = filled();
        let damage = disk.rot(&mut Prng::new(seed), Scope::Any).unwrap();
        hit.insert((damage.object, damage.offset));
        assert_eq!((damage.kind, damage.len), (DamageKind::BitRot, 1));
        assert_eq!(disk.damage(), [damage]);
        let bytes = read_all(&disk, damage.object).unwrap();
        let byte = bytes[usize::try_from(damage.offset).unwrap()];
        let was = if damage.object == LOG { b'x' } else { b'z' };
        assert_eq!((byte ^ was).count_ones(), 1);
        let differ = read_all(&filled(), damage.object).unwrap();
        let differ = differ.iter().zip(&bytes).filter(|(own, was)| own != was);
        assert_eq!(differ.count(), 1);
    }
    assert_eq!(hit.len(), 15, "{hit:?}");
}

#[test]
fn rot_stays_in_its_scope_and_hits_each_byte_once() {
    let disk = filled();
    let mut prng = Prng::new(3);
    let scope = Scope::Kind(ObjectKind::Table);
    let mut hit = 0;
    for _ in 0..50 {
        if let Some(damage) = disk.rot(&mut prng, scope) {
            hit += 1;
            assert_eq!(damage.object, ObjectId::table(1));
        }
    }
    assert_eq!(hit, 5, "each byte once");
    assert_eq!(disk.counters().bits_flipped, 5);
    assert_eq!(disk.rot(&mut prng, Scope::Kind(ObjectKind::Meta)), None);
    let bytes = read_all(&disk, ObjectId::table(1)).unwrap();
    assert!(bytes.iter().all(|byte| *byte != b'z'));
}

#[test]
fn rot_skips_stale_and_unsynced_bytes() {
    for seed in 0..100 {
        let disk = disk(16, true);
        let old = disk.create(LOG, Some(64)).unwrap();
        old.append(0, &[&[b'o'; 40]]).unwrap();
        old.sync().unwrap();
        let new = disk.recycle(LOG, ObjectId::log(2)).unwrap();
        assert_eq!(disk.rot(&mut Prng::new(seed), Scope::Any), None, "stale");
        new.append(0, &[&[b'n'; 4]]).unwrap();
        assert_eq!(disk.rot(&mut Prng::new(seed), Scope::Any), None, "unsynced");
        new.sync().unwrap();
        new.append(4, &[&[b'n'; 4]]).unwrap();
        let damage = disk.rot(&mut Prng::new(seed), Scope::Any).unwrap();
        assert!(damage.offset < 4, "seed {seed}: {damage:?}");
    }
}

#[test]
fn a_broken_sector_fails_every_read_that_touches_it_and_is_counted() {
    let disk = filled();
    let mut prng = Prng::new(1);
    let damage = disk
        .break_random_sector(&mut prng, Scope::Object(LOG))
        .unwrap();
    assert_eq!(
        (damage.kind, damage.offset, damage.len),
        (DamageKind::BadSector, 0, 16)
    );
    assert_eq!(
        disk.break_random_sector(&mut prng, Scope::Object(LOG)),
        None
    );
    let log = disk.open(LOG).unwrap();
    let read = |from: u64, len: usize| log.read_at(from, &mut vec![0; len]);
    assert_eq!(read(15, 1).unwrap_err().kind, IoErrorKind::Media);
    assert_eq!(read(0, 64).unwrap_err().kind, IoErrorKind::Media);
    read(16, 48).unwrap();
    let counters = disk.counters();
    assert_eq!((counters.sectors_broken, counters.media_errors), (1, 2));
}

#[test]
fn writing_to_a_bad_sector_makes_all_of_it_readable() {
    let disk = disk(16, true);
    let log = disk.create(LOG, Some(64)).unwrap();
    log.append(0, &[&[b'o'; 40]]).unwrap();
    log.sync().unwrap();
    assert!(disk.break_sector(LOG, 35));
    assert!(disk.break_sector(LOG, 48));
    drop(log);
    let log = disk.recycle(LOG, ObjectId::log(2)).unwrap();
    let read = |from: u64| {
        let mut bytes = [0; 16];
        log.read_at(from, &mut bytes).map(|()| bytes)
    };
    assert_eq!(read(32).unwrap_err().kind, IoErrorKind::Media);
    log.append(0, &[&[b'n'; 36]]).unwrap();
    // The old bytes after the new ones can be read, too.
    assert_eq!(&read(32).unwrap(), b"nnnnoooo\0\0\0\0\0\0\0\0");
    assert_eq!(read(48).unwrap_err().kind, IoErrorKind::Media);
}

#[test]
fn damage_is_deterministic_and_forks_are_independent() {
    let damaged = |seed| {
        let disk = filled();
        disk.rot(&mut Prng::new(seed), Scope::Any);
        disk.break_random_sector(&mut Prng::new(seed), Scope::Any);
        disk.damage()
    };
    assert_eq!(damaged(4), damaged(4));
    assert!((0..20).any(|seed| damaged(seed) != damaged(4)));
    let disk = filled();
    let fork = disk.fork();
    fork.rot(&mut Prng::new(0), Scope::Any);
    assert!(disk.damage().is_empty());
    assert_eq!(disk.counters().bits_flipped, 0);
    assert_eq!(read_all(&disk, LOG), read_all(&filled(), LOG));
}
