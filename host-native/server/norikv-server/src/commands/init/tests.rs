use std::path::PathBuf;

use norikv_host::config::NodeFile;

use super::*;

fn init(nodes: &[&str]) -> (tempfile::TempDir, Result<ExitCode>) {
    init_with(nodes, None)
}

fn init_with(nodes: &[&str], authority: Option<PathBuf>) -> (tempfile::TempDir, Result<ExitCode>) {
    let directory = tempfile::tempdir().unwrap();
    let args = Init {
        nodes: nodes.iter().map(|node| node.parse().unwrap()).collect(),
        out: directory.path().join("cluster"),
        hosts: Vec::new(),
        authority,
        groups: 64,
        after_backup: None,
    };
    let done = run(&args, None);
    (directory, done)
}

#[test]
fn node_with_a_host_name_binds_all_addresses_and_advertises_the_name() {
    let (directory, done) = init(&["db1.example:7000", "10.0.0.2:7000", "[::1]:7000"]);
    assert_eq!(done.unwrap(), ExitCode::SUCCESS);
    let load = |node: &str| NodeFile::load(&directory.path().join("cluster").join(node)).unwrap();
    let [named, numbered] = ["node-1/norikv.toml", "node-2/norikv.toml"].map(load);
    let reached = |file: &NodeFile| file.advertised().unwrap().unwrap().to_string();
    assert_eq!(named.http.to_string(), "0.0.0.0:7000");
    assert_eq!(
        reached(&named),
        "quic=db1.example:7000,http=db1.example:7000"
    );
    assert_eq!(reached(&numbered), "quic=10.0.0.2:7000,http=10.0.0.2:7000");
    let peers: Vec<String> = numbered
        .peers
        .iter()
        .map(|peer| peer.quic.to_string())
        .collect();
    assert_eq!(peers, ["db1.example:7000", "[::1]:7000"]);
    assert_eq!((named.groups, named.cluster.len()), (64, 16));
}

#[test]
fn duplicate_or_unspecified_addresses_are_rejected() {
    for (nodes, reason) in [
        (["10.0.0.1:7000", "10.0.0.1:7000"], "twice"),
        (["10.0.0.1:7000", "0.0.0.0:7000"], "not a reachable address"),
    ] {
        let (directory, done) = init(&nodes);
        let rejected = done.unwrap_err().to_string();
        assert!(rejected.contains(reason), "{rejected}");
        assert!(!directory.path().join("cluster").exists());
    }
}

#[test]
fn given_authority_keeps_its_ca_for_clients() {
    let (first, _) = init(&["10.0.0.1:7000"]);
    let authority = first.path().join("cluster/authority");
    let (second, done) = init_with(&["10.0.0.2:7000"], Some(authority));
    assert_eq!(done.unwrap(), ExitCode::SUCCESS);
    for file in ["authority/clients/ca.key", "node-1/tls/clients-ca.crt"] {
        let [first, second] = [&first, &second]
            .map(|directory| std::fs::read(directory.path().join("cluster").join(file)).unwrap());
        assert_eq!(first, second, "{file}");
    }
}
