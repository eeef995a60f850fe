//! `docs/operate/certificates.md`, command by command, while clients write.

use std::time::Duration;

use norikv_client::{Client, Security};
use norikv_protocol::Expect;
use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use super::scene::Scene;
use crate::etcd::reconnects::{Connection, certificate_in};

const PAGE: &str = include_str!("../../../../../../docs/operate/certificates.md");
const NODES: [u8; 3] = [1, 2, 3];

/// The commands after `heading`, up to the end of the block. Machine N is the directory `N`.
fn commands(heading: &str) -> Vec<String> {
    let steps = norikv_harness::manual::block_after(PAGE, heading).into_iter();
    let local = |line: String| {
        let line = line.replace("scp ", "cp ").replace("root@10.0.0.", "");
        line.replace(":/var/lib/norikv", "")
            .replace("9:/etc/kubernetes/", "")
    };
    steps.map(|step| local(step.command)).collect()
}

/// Writes until `stop`. No write may fail.
async fn keep_writing(client: Client, mut stop: oneshot::Receiver<()>) {
    loop {
        client.put(b"steady", "v", Expect::Any).await.unwrap();
        tokio::select! {
            _ = &mut stop => return,
            () = tokio::time::sleep(Duration::from_millis(50)) => {}
        }
    }
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn authority_is_replaced_while_clients_write() {
    assert_eq!(PAGE.matches("```console").count(), 9, "each is run below");
    let (mut scene, runtime) = (Scene::new(24), Runtime::new().unwrap());
    scene.run(&format!("{} --groups 2", commands("## What clients")[0]));
    for node in NODES {
        scene.run(&format!("cp -r cluster/node-{node} {node}"));
        scene.start(node, &format!("--config {node}/norikv.toml"));
    }
    for node in NODES {
        scene.wait_until_ready(node);
    }
    let mut renewals = [0; 3];
    // Follows a block that changes `nodes`, with one client that stays and others that connect anew.
    let mut follow = |heading: &str, nodes: &[u8], steady: &Client| {
        let connect_anew = |security: &Security| {
            for node in NODES {
                let client = scene.client(node, security.clone());
                runtime
                    .block_on(client.put(b"new", "v", Expect::Any))
                    .unwrap();
            }
        };
        let (stop, stopped) = oneshot::channel();
        let writer = runtime.spawn(keep_writing(steady.clone(), stopped));
        for command in commands(heading) {
            scene.run(&command);
            connect_anew(&scene.operator());
        }
        for (node, times) in nodes.iter().zip(&mut renewals) {
            *times += 1;
            scene.wait_for_log(&node.to_string(), "certificates renewed", *times);
        }
        connect_anew(steady.security());
        scene.run("norikv get new");
        drop(stop);
        runtime.block_on(writer).unwrap();
    };
    scene.run("cp -r cluster/authority old");
    let trusts_old = scene.client(1, scene.operator());
    follow("## Renewing", &[1], &trusts_old);
    // As after `init --authority` with a chain, only the operator's file has the organisation's root.
    scene.run("norikv cert authority root; cat root/ca.crt >> cluster/authority/ca.crt");
    follow("**1.", &NODES, &trusts_old);
    let by_root = "norikv token recover --authority root --ca cluster/authority/ca.crt";
    scene.rejects(by_root, "not signed by");
    let trusts_both = scene.client(1, scene.operator());
    follow("**3.", &NODES, &trusts_both);
    follow("**4.", &NODES, &trusts_both);

    let by_old_key = "norikv token recover --authority old --ca cluster/authority/ca.crt";
    scene.rejects(by_old_key, "not signed by");
    scene.run("rm cluster/token");
    scene.run(&commands("## When every").join("\n"));
    // Open connections prove nothing about the nodes' new certificates.
    scene.start(3, "--config 3/norikv.toml");
    scene.wait_until_ready(3);
    scene.run("norikv --endpoint 10.0.0.3:7000 --timeout 60 put last v");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn api_server_certificate_is_renewed_and_outlives_a_stolen_clients_ca() {
    let mut scene = Scene::new(15);
    scene.found("");
    scene.run("until norikv namespace list; do sleep 0.1; done; norikv namespace create prod --kubernetes prod-tls");
    let name = scene.run("norikv token list | awk '/namespace prod/ {print $2}'");
    let follow = |heading| {
        scene.run(
            &commands(heading)
                .join("\n")
                .replace("prod-1f3a9c02", name.trim()),
        )
    };
    // Like kube-apiserver, it reads its files for each new connection.
    let watching = |directory: &str| {
        let mut connection = Connection::at(&scene, 1, certificate_in(&scene.path(directory)))?;
        connection.watch().then_some(connection)
    };
    let (first, mut steady) = (
        scene.read("prod-tls/client.crt"),
        watching("prod-tls").unwrap(),
    );
    assert!(follow("### Renewing a client").contains(name.trim()));
    assert_ne!(scene.read("prod-tls/client.crt"), first);
    assert!(steady.watch() && watching("prod-tls").is_some());

    scene.run(&format!(
        "norikv cert client cluster/authority thief --name {name}"
    ));
    let thief = watching("thief").unwrap();
    follow("**5.");
    assert!(thief.gets_closed() && watching("thief").is_none());
    assert!(watching("prod-tls").is_some());

    scene.run("norikv cert authority own; cp own/ca.crt issuer.crt");
    assert_eq!(follow("### Client CAs").matches("expires in").count(), 2);
    let findings = scene.run("norikv doctor --json || true");
    assert!(!findings.contains(r#""check":"clients""#), "{findings}");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn certificate_that_comes_before_its_authority_locks_nobody_out() {
    let mut scene = Scene::new(25);
    scene.found("");
    scene.run("norikv cert authority new; norikv cert node new 1 --node 1; cp 1/node.* cluster/node-1/tls");
    let reason = "none of the CAs in ca.crt issued";
    scene.wait_for_log("cluster/node-1", reason, 1);
    scene.run("norikv put a 1");
    scene.rejects("norikv doctor --json", reason);
    scene.run("cat new/ca.crt >> cluster/node-1/tls/ca.crt");
    scene.wait_for_log("cluster/node-1", "certificates renewed", 1);
    scene.run("norikv get a --ca new/ca.crt");
}
