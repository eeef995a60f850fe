//! Applications that count, store and fail.

use std::ffi::OsStr;
use std::fs::File;
use std::thread;

use crate::server::{Cluster, Server};

#[test]
fn a_counter_counts_on_after_a_kill_in_a_directory() {
    let folder = tempfile::tempdir().unwrap();
    counts_on(&["--data".as_ref(), folder.path().as_os_str()]);
}

#[test]
fn a_counter_counts_on_after_a_kill_in_a_block_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("device");
    File::create(&path).unwrap().set_len(256 << 20).unwrap();
    counts_on(&["--device".as_ref(), path.as_os_str()]);
}

#[test]
fn a_counter_counts_on_after_a_kill_in_a_cluster_whose_keys_are_those_of_the_buckets() {
    let cluster = Cluster::start();
    let flags = ["--cluster", &cluster.endpoint];
    counts_on(&flags.map(OsStr::new));
    assert_eq!(cluster.norikv(&["get", "/a"]), "103");

    // Compare-and-swap and `batch`, in the bucket "default".
    let notes = Server::start("spin", &flags);
    assert_eq!(
        notes.get("/n?one"),
        (200, "/n Some(\"one\")\n/missing None\n".into())
    );
    assert_eq!(
        notes.get("/n?,two"),
        (200, "/n Some(\"one,two\")\n/missing None\n".into())
    );
    assert_eq!(cluster.norikv(&["get", "default:/n"]), "one,two");
}

/// Each request has a new instance, and every answer is one more than the one before it.
fn counts_on(flags: &[&OsStr]) {
    let server = Server::start("visits", flags);
    assert_eq!(server.get("/a"), (200, "1\n".into()));
    assert_eq!(server.get("/a"), (200, "2\n".into()));
    assert_eq!(server.get("/b"), (200, "1\n".into()));
    let said = server.kill();
    assert_eq!(said, "");

    let server = Server::start("visits", flags);
    // No concurrent increment is lost.
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..25 {
                    assert_eq!(server.get("/a").0, 200);
                }
            });
        }
    });
    assert_eq!(server.get("/a"), (200, "103\n".into()));
    assert_eq!(server.get("/b"), (200, "2\n".into()));
}

#[test]
fn an_application_that_was_made_for_spin_has_spins_batch() {
    let server = Server::start("spin", &[""; 0]);
    assert_eq!(server.get("/n?one").1, "/n Some(\"one\")\n/missing None\n");
    assert_eq!(
        server.get("/n?,two").1,
        "/n Some(\"one,two\")\n/missing None\n"
    );
}

#[test]
fn an_instance_that_fails_gets_an_answer_and_a_line_and_the_server_goes_on() {
    let flags = ["--timeout", "1", "--memory", "16", "--fuel", "100000000"];
    let server = Server::start("faults", &flags);
    for (path, status, answer) in [
        ("/loop", 500, "the application used up its fuel\n"),
        ("/sleep", 504, "the application took too long\n"),
        ("/memory", 500, "the application wanted too much memory\n"),
        ("/trap", 500, "the application failed\n"),
        ("/silent", 500, "the application gave no answer\n"),
    ] {
        assert_eq!(server.get(path), (status, answer.into()));
        assert_eq!(server.get("/"), (200, "well\n".into()), "after {path}");
    }
    let said = server.kill();
    for line in [
        "GET /loop: the application failed: it used up its 100000000 units of fuel; --fuel grants more",
        "GET /sleep: the application failed: it took longer than 1s; --timeout grants more",
        "GET /memory: the application failed: it wanted more than 16 MiB of memory; --memory grants more",
        "GET /trap: the application failed: ",
        "GET /silent: the application gave no answer",
    ] {
        assert!(said.contains(line), "{line}\n{said}");
    }
}

#[test]
fn the_host_collects_no_answer_of_more_than_128_mib() {
    let cluster = Cluster::start();
    for flags in [&[][..], &["--cluster", &cluster.endpoint]] {
        let (status, answer) = Server::start("faults", flags).get("/many");
        assert_eq!(status, 500, "{answer}");
        assert!(answer.contains("more than 128 MiB"), "{answer}");
    }
}

#[test]
fn an_instance_that_loops_ends_with_its_time_while_others_are_answered() {
    let flags = ["--timeout", "1", "--fuel", "18446744073709551615"];
    let server = Server::start("faults", &flags);
    thread::scope(|scope| {
        // More requests than there are threads to run them.
        let loops: Vec<_> = (0..8)
            .map(|_| scope.spawn(|| server.get("/loop")))
            .collect();
        assert_eq!(server.get("/"), (200, "well\n".into()));
        for answered in loops {
            assert_eq!(answered.join().unwrap().0, 504);
        }
    });
}
