use super::*;

#[test]
fn restarted_file_has_only_the_second_export() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("export");
    let in_place = |path: &Path| {
        let file = File::options().write(true).open(path)?;
        Ok(Destination::InPlace {
            file,
            is_truncated: false,
        })
    };
    for open in [Destination::open, in_place] {
        let mut out = open(&path).unwrap();
        out.write_all(b"a first attempt").unwrap();
        assert!(out.restart().unwrap());
        out.write_all(b"second").unwrap();
        out.finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"second");
    }
}

#[test]
fn stream_cannot_restart() {
    assert!(!Destination::Stream(Box::new(io::sink())).restart().unwrap());
}
