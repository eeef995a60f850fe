//! What an import writes after earlier imports, finished or interrupted.

use std::fs;
use std::io::Write;
use std::process::Stdio;

use super::{Transfers, ndjson, one_node};
use crate::cluster::{Cluster, Started};
use crate::{output_text, wait_for};

const KEYED: [&str; 4] = ["--format", "ndjson", "--key", "id"];

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn killed_import_resumes_from_its_checkpoint() {
    let cluster = Cluster::start();
    let text = ndjson(50_000, 1);
    let path = cluster.file("records.ndjson", &text);
    let import = [&["import", path.to_str().unwrap()][..], &KEYED].concat();
    let mut killed = cluster
        .command(&import)
        .args(["--in-flight", "1"])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let progress = cluster.directory.path().join("records.ndjson.progress");
    let offset = wait_for("the import to be under way", || {
        let text = fs::read_to_string(&progress).ok()?;
        let offset = serde_json::from_str::<serde_json::Value>(&text).ok()?["offset"].as_u64()?;
        (offset > 0).then_some(offset)
    });
    killed.kill().unwrap();
    assert!(
        !killed.wait().unwrap().success(),
        "it was killed in its middle"
    );
    assert!(offset < text.len() as u64);
    let mut left: serde_json::Value =
        serde_json::from_slice(&fs::read(&progress).unwrap()).unwrap();
    let output = cluster.import(&path, &KEYED);
    let output_text = output_text(&output);
    assert!(
        output_text.contains(r#"{"lines":50000,"written":50000,"refused":0}"#),
        "{output_text}"
    );
    assert!(output_text.contains("resuming at line"), "{output_text}");
    assert!(
        !progress.exists(),
        "a complete import leaves no progress file"
    );
    assert!(
        cluster.export(&KEYED) == text,
        "the export differs from the input"
    );

    // The same run from its first line sends the same batches, so none is applied again.
    assert!(cluster.run(&["del", "pkg_049999"]).status.success());
    left["offset"] = 0.into();
    fs::write(&progress, left.to_string()).unwrap();
    assert!(cluster.import(&path, &KEYED).status.success());
    assert_eq!(cluster.export(&["--prefix", "pkg_049999"]), "");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn a_file_that_is_imported_again_is_written_again() {
    let cluster = one_node();
    let text = "one\t1\ntwo\t2\n";
    let file = cluster.file("records.tsv", text);
    for _ in 0..2 {
        let output = cluster.import(&file, &["--format", "tsv"]);
        assert!(
            output_text(&output).contains(r#""written":2"#),
            "{}",
            output_text(&output)
        );
        assert_eq!(cluster.export(&[]), text);
        assert!(cluster.run(&["put", "one", "changed"]).status.success());
        assert!(cluster.run(&["del", "two"]).status.success());
    }
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn import_from_a_pipe_completes_and_warns_that_it_cannot_resume() {
    let cluster = one_node();
    let output = cluster.import_piped(b"one\t1\ntwo\t2\n", &["--format", "tsv"]);
    let output_text = output_text(&output);
    assert!(output_text.contains(r#""written":2"#), "{output_text}");
    assert!(output_text.contains("start over"), "{output_text}");
    assert_eq!(cluster.export(&[]), "one\t1\ntwo\t2\n");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn the_records_of_a_pipe_are_written_while_it_stays_open() {
    let cluster = one_node();
    let mut import = cluster.command(&["import", "-", "--format", "tsv"]);
    let import = import.stdin(Stdio::piped()).stderr(Stdio::null());
    let mut import = Started(import.stdout(Stdio::null()).spawn().unwrap());
    // More than the sample that decides the format, and less than a chunk.
    let text: String = (0..1_000).map(|n| format!("{n:04}\t{n:0100}\n")).collect();
    let pipe = import.0.stdin.as_mut().unwrap();
    pipe.write_all(text.as_bytes()).unwrap();
    wait_for("the records", || {
        (cluster.export(&[]) == text).then_some(())
    });
}

#[cfg(unix)]
#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn import_succeeds_when_the_progress_file_is_unwritable() {
    let cluster = one_node();
    let file = cluster.file("records.tsv", "one\t1\n");
    // A directory is in the place of the progress file, so that not even root can write that file.
    fs::create_dir(cluster.directory.path().join("records.tsv.progress")).unwrap();
    let state = cluster.directory.path().join("state");
    let import = ["import", file.to_str().unwrap(), "--format", "tsv"];
    let output = cluster
        .command(&import)
        .env("XDG_STATE_HOME", &state)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", output_text(&output));
    assert_eq!(fs::read_dir(state.join("norikv")).unwrap().count(), 0);

    let nowhere = cluster.file("no-folder", "");
    let output = cluster
        .command(&import)
        .env("XDG_STATE_HOME", nowhere)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", output_text(&output));
    assert!(
        output_text(&output).contains("progress cannot be saved"),
        "{}",
        output_text(&output)
    );
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn truncated_file_is_imported_up_to_the_error() {
    let cluster = one_node();
    let text: String = (0..20_000_u64)
        .map(|n| format!("{n:06}\t{:x}\n", n.wrapping_mul(0x9e37_79b9_7f4a_7c15)))
        .collect();
    let mut zipped = zstd::encode_all(text.as_bytes(), 1).unwrap();
    zipped.truncate(zipped.len() - 100);
    let file = cluster.file("records.tsv.zst", &zipped);
    let output = cluster.import(&file, &["--format", "tsv"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(
        output_text(&output).contains("stopped before line"),
        "{}",
        output_text(&output)
    );
    let exported = cluster.export(&[]);
    assert!(exported.len() > 1_000 && text.starts_with(&exported));
}
