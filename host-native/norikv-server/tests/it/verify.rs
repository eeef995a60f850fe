//! `norikv verify` on what nodes leave behind.

use std::fs;
use std::path::Path;

use crate::cluster::Cluster;
use crate::{norikv, said};

/// The exit code of a verification, and what it said.
fn verify(path: &Path) -> (Option<i32>, String) {
    let output = norikv().arg("verify").arg(path).output().unwrap();
    (output.status.code(), said(&output))
}

fn filled() -> Cluster {
    let cluster = Cluster::start();
    for number in 0..30 {
        let put = cluster.run(&["put", &format!("key-{number}"), "value"]);
        assert!(put.status.success(), "{}", said(&put));
    }
    cluster
}

/// Verifies the data directory and its parts, by paths as people type them.
fn expect_sound(folder: &Path) {
    for part in [
        "",
        "node-1",
        "node-2/",
        "node-3/store",
        "node-1/store/log",
        "node-1/store/data",
    ] {
        let (code, said) = verify(&folder.join(part));
        assert!(
            code == Some(0) && said.contains("sound: "),
            "{part}: {said}"
        );
    }
}

#[test]
fn a_healthy_node_is_sound_after_an_orderly_end_and_after_a_kill() {
    let cluster = filled();
    let (code, words) = verify(cluster.folder.path());
    assert!(
        code == Some(1) && words.contains("stop the node"),
        "{words}"
    );
    let folder = cluster.kill_all();
    expect_sound(folder.path());
    let folder = Cluster::start_with(folder, &[]).stop();
    expect_sound(folder.path());
}

#[test]
fn a_damaged_log_and_a_missing_one_are_found() {
    let folder = filled().stop();
    let log = folder.path().join("node-2/store/log");
    let entries = fs::read_dir(&log)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let segments = entries.filter(|path| path.extension().is_some_and(|it| it == "log"));
    // Spares are as long, but hold only zeros.
    let written = |bytes: Vec<u8>| bytes.iter().filter(|byte| **byte != 0).count();
    let segment = segments
        .max_by_key(|path| written(fs::read(path).unwrap()))
        .unwrap();
    let mut bytes = fs::read(&segment).unwrap();
    let at = crate::first_frame(&bytes) + 104;
    bytes[at] ^= 1;
    fs::write(&segment, bytes).unwrap();
    let (code, said) = verify(folder.path());
    assert!(
        code == Some(1) && said.contains(segment.to_str().unwrap()),
        "{said}"
    );
    fs::remove_dir_all(&log).unwrap();
    fs::create_dir(&log).unwrap();
    let (code, said) = verify(folder.path());
    assert!(
        code == Some(1) && said.contains("log of the node is missing"),
        "{said}"
    );
}
