//! A log in a directory, used with this crate's names alone.

use nori_wal::{Error, IoErrorKind, Wal, WalConfig};

#[test]
fn log_in_a_directory_returns_its_records_after_reopen() -> Result<(), Error> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new/journal");
    for run in 0..3_u8 {
        let wal = Wal::open_dir(&path, WalConfig::default())?;
        let records = wal.iter().map(|record| record.map(|(_, payload)| payload));
        let expected: Vec<_> = (0..run).map(|run| vec![run]).collect();
        assert_eq!(records.collect::<Result<Vec<_>, _>>()?, expected);
        wal.append(&[&[run]])?;

        let second = Wal::open_dir(&path, WalConfig::default());
        assert!(matches!(second, Err(Error::Io(error)) if error.kind == IoErrorKind::Fenced));
    }
    Ok(())
}
