use super::*;

fn enough() -> BankCounts {
    BankCounts {
        transfers_across_groups: 150,
        reads: 1,
        script_transfers: 1,
        script_reads: 1,
        snapshots: 1,
        scans: 1,
        gets: 1,
        exports: 1,
        renames: 1,
        counts: 1,
        full_backups: 1,
        incremental_backups: 2,
        ..BankCounts::default()
    }
}

#[test]
fn each_kind_of_call_must_succeed() {
    assert_eq!(enough().missing(true), None);
    let (mut no_snapshot, mut only_full) = (enough(), enough());
    (no_snapshot.snapshots, only_full.incremental_backups) = (0, 0);
    assert_eq!(no_snapshot.missing(true), Some("snapshot"));
    assert_eq!(no_snapshot.missing(false), None);
    assert_eq!(only_full.missing(false), Some("incremental backup"));
    let (mut no_transfer, mut no_read) = (enough(), enough());
    (no_transfer.script_transfers, no_read.script_reads) = (0, 0);
    assert_eq!(no_transfer.missing(false), Some("transfer by script"));
    assert_eq!(no_read.missing(true), Some("read by script"));
}

#[test]
fn a_longer_run_needs_more_transactions_and_backups() {
    let ten_minutes = Duration::from_secs(600);
    assert_eq!(enough().shortfall(150, ten_minutes, false), None);
    let (mut few_transfers, mut few_backups) = (enough(), enough());
    few_transfers.transfers_across_groups -= 1;
    few_backups.incremental_backups -= 1;
    for (counts, lists, expected) in [
        (few_transfers, 150, "149 transfers"),
        (enough(), 149, "149 list-append"),
        (few_backups, 150, "2 backups"),
    ] {
        let shortfall = counts.shortfall(lists, ten_minutes, false).unwrap();
        assert!(shortfall.starts_with(expected), "{shortfall}");
    }
}
