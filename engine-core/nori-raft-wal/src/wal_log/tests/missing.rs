//! Logs whose segments another program has deleted, truncated or overwritten.

use nori_env::ObjectId;

use super::*;

const GROUP: GroupId = GroupId(0);

/// What a log cleaner does to a file. Compressing it under another name is a deletion.
#[derive(Debug, Clone, Copy)]
enum Cleaning {
    Delete,
    Empty,
    KeepHead,
    Overwrite,
}

impl Cleaning {
    const ALL: [Self; 4] = [Self::Delete, Self::Empty, Self::KeepHead, Self::Overwrite];

    fn apply(self, disk: &SimDisk, id: ObjectId) {
        let object = disk.open(id).unwrap();
        let mut bytes = vec![0; usize::try_from(object.len().unwrap()).unwrap()];
        object.read_at(0, &mut bytes).unwrap();
        disk.delete(id).unwrap();
        match self {
            Self::Delete => return,
            Self::Empty => bytes.clear(),
            Self::KeepHead => bytes.truncate(bytes.len() / 8),
            Self::Overwrite => bytes.fill(0x1f),
        }
        let object = disk.create(id, None).unwrap();
        object.append(0, &[&bytes]).unwrap();
        object.sync().unwrap();
    }
}

fn open_guarded(
    disk: &SimDisk,
    replication: u32,
    evidence: LogEvidence,
) -> Result<(WalLog, u64), PortError> {
    disk.restart();
    let entropy = Arc::new(SimEntropy::new(disk.digest()));
    WalLog::open_guarded(
        Arc::new(disk.clone()),
        entropy,
        options(),
        replication,
        evidence,
    )
}

/// Opens a log once for each of `entry_counts`, and appends that many entries. Each has its own
/// term. Returns the disk, the host's evidence and the last index.
fn written(entry_counts: &[u64]) -> (SimDisk, LogEvidence, u64) {
    let disk = SimDisk::new(DiskOptions::default());
    let (mut evidence, mut index) = (LogEvidence::new(None, false), 0);
    for &count in entry_counts {
        let (log, last_segment) = open_guarded(&disk, 3, evidence).unwrap();
        evidence = LogEvidence::new(Some(last_segment), true);
        for _ in 0..count {
            index += 1;
            let hard_state = HardState {
                term: Term(index),
                voted_for: Some(NodeId(1)),
                commit_index: LogIndex(0),
            };
            let persist = PersistRef {
                group: GROUP,
                hard_state: Some(&hard_state),
                reset: None,
                rewrites: &[],
                entries: &[entry(index, index, 17 << 10)],
            };
            log.append(&[persist]).unwrap();
        }
    }
    (disk, evidence, index)
}

#[test]
fn no_subset_of_four_segments_forgets_a_vote_or_an_entry() {
    // Two openings, which no link connects, and one opening with two rotations.
    for entry_counts in [&[2, 1][..], &[6]] {
        let (intact, evidence, last) = written(entry_counts);
        let segments = intact.list().unwrap();
        assert_eq!(segments.len(), 4, "{entry_counts:?}");
        for cleaning in Cleaning::ALL {
            for (subset, replication) in (0..16).flat_map(|subset| [(subset, 1), (subset, 3)]) {
                let case = format!("{entry_counts:?}, {cleaning:?} {subset:04b}, {replication}");
                let disk = intact.fork();
                for bit in (0..4).filter(|bit| subset >> bit & 1 == 1) {
                    cleaning.apply(&disk, segments[bit]);
                }
                let is_missing = WalLog::check_present(&disk, evidence).is_err();
                assert!(is_missing || subset < 0b1000, "{case}");
                let before = disk.digest();
                match open_guarded(&disk, replication, evidence) {
                    Ok((log, _)) => {
                        let found = log.restore(GROUP).unwrap().unwrap();
                        let damaged = found.damaged.iter();
                        let damaged: u64 = damaged.map(|gap| gap.up_to.0 + 1 - gap.from.0).sum();
                        assert!(!is_missing, "{case}");
                        assert_eq!(found.hard_state.term, Term(last), "{case}");
                        assert_eq!(found.entries.len() as u64 + damaged, last, "{case}");
                        assert!(replication > 1 || damaged == 0, "{case}");
                    }
                    Err(error) => {
                        assert_ne!(subset, 0, "{case}: {error}");
                        assert_eq!(
                            error.kind == PortErrorKind::LogMissing,
                            is_missing,
                            "{case}"
                        );
                        assert_eq!(disk.digest(), before, "{case}");
                    }
                }
            }
        }
    }
}

#[test]
fn without_a_record_data_proves_that_there_was_a_log() {
    let (disk, ..) = written(&[1]);
    let evidence = LogEvidence::new(None, true);
    open_guarded(&disk, 3, evidence).unwrap();
    for id in disk.list().unwrap() {
        Cleaning::Empty.apply(&disk, id);
    }
    let error = open_guarded(&disk, 3, evidence).unwrap_err();
    assert_eq!(error.kind, PortErrorKind::LogMissing);
}

#[test]
fn power_cut_during_a_start_or_a_write_is_not_a_missing_log() {
    for entry_counts in [&[][..], &[1], &[0, 0, 0]] {
        let (intact, recorded, last) = written(entry_counts);
        for mutations in 0.. {
            let (disk, mut evidence) = (intact.fork(), recorded);
            disk.restart();
            disk.power_off_after(mutations);
            let (store, entropy) = (Arc::new(disk.clone()), Arc::new(SimEntropy::new(7)));
            let opened = WalLog::open_guarded(store, entropy, options(), 1, evidence);
            let outcome = opened.and_then(|(log, last_segment)| {
                evidence = LogEvidence::new(Some(last_segment), true);
                let indexes = last + 1..last + 4;
                let entries = Vec::from_iter(indexes.map(|index| entry(1, index, 17 << 10)));
                log.append(&[PersistRef {
                    group: GROUP,
                    hard_state: None,
                    reset: None,
                    rewrites: &[],
                    entries: &entries,
                }])
            });
            for seed in 0..3 {
                let disk = disk.fork();
                disk.crash(&mut Prng::new(seed));
                if let Err(error) = open_guarded(&disk, 1, evidence) {
                    panic!("{entry_counts:?}, after {mutations}, seed {seed}: {error}");
                }
            }
            if outcome.is_ok() {
                break;
            }
        }
    }
}

#[test]
fn restore_whose_reset_has_failed_fails_again() {
    let disk = SimDisk::new(DiskOptions::default());
    let entropy = Arc::new(SimEntropy::new(1));
    let log = WalLog::open(
        Arc::new(disk.clone()),
        entropy,
        nori_wal::Options::default(),
    )
    .unwrap();
    let snapshot = entry(3, 45, 1).version();
    disk.power_off();
    for _ in 0..2 {
        assert!(crate::restore(&log, GroupId(0), snapshot, None).is_err());
    }
}
