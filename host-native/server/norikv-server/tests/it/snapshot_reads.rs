//! Reads that stay on one snapshot over many pages.

use std::io::Read;
use std::process::Stdio;
use std::time::Duration;

use norikv_client::{Client, Consistency, Expect, Write};

use crate::client::client_of;
use crate::cluster::Cluster;

fn key(number: u32) -> String {
    format!("record/{number:05}")
}

async fn store(client: &Client, count: u32, value: &'static str) {
    let writes = Vec::from_iter((0..count).map(|number| Write::put(key(number), value)));
    client.batch(writes).await.unwrap();
}

#[tokio::test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
async fn scan_keeps_its_snapshot_when_its_first_node_is_killed() {
    let cluster = Cluster::start();
    let client = client_of(&Vec::from_iter(&cluster.nodes));
    store(&client, 1_000, "old").await;
    // Without routing, a client stays at its first endpoint until that fails.
    let reader = client.without_routing();
    let mut scan = reader.scan_all(b"record/", Consistency::Linearizable);
    let mut items = scan.next(50).await.unwrap().unwrap();
    assert!(scan.is_snapshot());

    store(&client, 1_100, "new").await;
    cluster.nodes[0].kill();
    while let Some(page) = scan.next(50).await.unwrap() {
        items.extend(page);
    }
    assert!(
        items
            .iter()
            .map(|item| item.key.clone())
            .eq((0..1_000).map(key))
    );
    assert!(items.iter().all(|item| item.value == "old"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "waits for more than a minute; `cargo xtask test --all` runs it"]
async fn commands_keep_their_snapshot_while_their_output_is_blocked() {
    let cluster = Cluster::start();
    let client = client_of(&Vec::from_iter(&cluster.nodes));
    // More than two pages of each command, and a first page that overfills a pipe.
    let count = 21_000;
    store(&client, count, "a value that is long enough to fill a pipe").await;
    let commands = [["scan", "record/"], ["export", "--prefix=record/"]].map(|args| {
        let mut child = cluster
            .command(&args)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        child
    });

    let last = key(count - 1);
    client.delete(last.as_bytes(), Expect::Any).await.unwrap();
    // A snapshot that is not renewed lasts a minute.
    tokio::time::sleep(Duration::from_secs(70)).await;
    for child in commands {
        let output = child.wait_with_output().unwrap();
        assert!(output.status.success(), "{}", output.status);
        assert!(String::from_utf8(output.stdout).unwrap().contains(&last));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "starts processes; `cargo xtask test` runs it"]
async fn export_per_group_reads_each_page_at_its_own_time() {
    let cluster = Cluster::start();
    let client = client_of(&Vec::from_iter(&cluster.nodes));
    let count = 21_000;
    store(&client, count, "a value that is long enough to fill a pipe").await;
    let mut export = cluster.command(&["export", "--consistency=per_group"]);
    let mut child = export.stdout(Stdio::piped()).spawn().unwrap();
    child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    client
        .batch(vec![Write::put(key(count), "late")])
        .await
        .unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", output.status);
    assert!(String::from_utf8(output.stdout).unwrap().contains("late"));
}
