//! `client_threads`: serves clients on the node's thread, and on threads of their own.

use std::fs;

use crate::cluster::Cluster;
use crate::output_text;

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn clients_are_served_with_and_without_threads_of_their_own() {
    let mut folder = Cluster::start_with(tempfile::tempdir().unwrap(), &["--nodes", "1"]).stop();
    let config = folder.path().join("node-1/norikv.toml");
    let text = fs::read_to_string(&config).unwrap();
    for (threads, count) in [(0, "1"), (3, "2")] {
        let tuned = format!("{text}\n[tuning]\nclient_threads = {threads}\n");
        fs::write(&config, tuned).unwrap();
        let cluster = Cluster::start_with(folder, &[]);
        assert_eq!(output_text(&cluster.run(&["incr", "n"])).trim(), count);
        let tasks = fs::read_dir(format!("/proc/{}/task", cluster.nodes[0].pid)).unwrap();
        let names =
            tasks.filter_map(|task| fs::read_to_string(task.ok()?.path().join("comm")).ok());
        let own = names.filter(|name| name.trim() == "norikv-client");
        assert_eq!(own.count(), threads);
        folder = cluster.stop();
    }
}
