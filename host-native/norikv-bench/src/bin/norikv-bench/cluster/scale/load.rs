//! Imports records, and runs clients that check what they read.

use std::io::Write;
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use norikv_client::{Client, Config, Error, Expect};
use norikv_types::{ErrorKind, Prng};
use tokio::io::AsyncWriteExt;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::nodes::{Nodes, output_of};
use crate::cluster::wire::http::Http;
use crate::cluster::wire::{Answer, Call, Connection};

/// Numbered keys. Each has a fixed value that LZ4 cannot compress.
#[derive(Debug, Clone, Copy)]
pub(super) struct Records {
    pub(super) count: u64,
    pub(super) value_bytes: usize,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Operation {
    Put,
    Get,
    Scan,
    /// A put on the condition that the key is absent. It reads the key, and fails.
    Create,
}

impl Records {
    pub(super) async fn import(self, nodes: &Nodes) -> Result<()> {
        let mut command = nodes.command(&["import", "-", "--format", "tsv"]);
        let mut import = command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?;
        let mut input = import.stdin.take().context("the import has no input")?;
        let write = async move {
            let mut lines = Vec::new();
            for number in 0..self.count {
                write!(lines, "{}\t", key(number))?;
                lines.extend_from_slice(self.value(number));
                lines.push(b'\n');
                if lines.len() >= 64 << 10 {
                    input.write_all(&lines).await?;
                    lines.clear();
                }
            }
            input.write_all(&lines).await
        };
        let (written, output) = tokio::join!(write, import.wait_with_output());
        output_of(output?).context("the import failed")?;
        Ok(written?)
    }

    /// Runs a client for each of `clients`, spread over the nodes. Returns the number of operations.
    pub(super) async fn run(
        self,
        nodes: &Nodes,
        clients: impl Iterator<Item = Operation>,
        duration: Duration,
    ) -> Result<f64> {
        let end = Instant::now() + duration;
        let mut running = JoinSet::new();
        for ((seed, operation), node) in (0..).zip(clients).zip(nodes.addresses.iter().cycle()) {
            // One operation must not find the keys of another in the cache.
            let prng = Prng::new(seed << 8 | operation as u64);
            running.spawn(self.run_client(*node, operation, prng, end));
        }
        running.join_all().await.into_iter().sum()
    }

    /// The size of all keys and values.
    pub(super) fn bytes(self) -> u64 {
        self.count * (key(0).len() + self.value_bytes) as u64
    }

    async fn run_client(
        self,
        node: SocketAddr,
        operation: Operation,
        mut prng: Prng,
        end: Instant,
    ) -> Result<f64> {
        let mut connection = Connection::Http(Http::connect(node, None).await?);
        let client = Client::new(Config::new([node.to_string()]));
        let mut count = 0.0;
        while Instant::now() < end {
            let number = prng.below(self.count - SCAN_LIMIT as u64);
            let key = key(number);
            let key = key.as_bytes();
            let value = self.value(number);
            count += 1.0;
            let call = match operation {
                Operation::Put => Call::Put { key, value },
                Operation::Get => Call::Get { key },
                Operation::Scan => Call::Scan {
                    prefix: b"k",
                    after: key,
                    limit: SCAN_LIMIT,
                },
                Operation::Create => {
                    fail_to_create(&client, key).await?;
                    continue;
                }
            };
            let answer = connection.call(call).await?;
            let is_right = match &answer {
                Answer::Stored => true,
                Answer::Value(found) => found == value,
                Answer::Items(items) => items.len() == SCAN_LIMIT,
                Answer::Absent | Answer::Declined | Answer::Failed(_) => false,
            };
            ensure!(
                is_right,
                "{operation:?} of key {number} returned {answer:?}"
            );
        }
        Ok(count)
    }

    fn value(self, number: u64) -> &'static [u8] {
        static NOISE: LazyLock<Vec<u8>> = LazyLock::new(|| {
            let mut prng = Prng::new(1);
            // 56 printable characters, without the backslash.
            (0..16 << 20)
                .map(|_| b'$' + prng.below(56).to_le_bytes()[0])
                .collect()
        });
        let start = usize::try_from(number * 4_099 % (15 << 20)).expect("it is small");
        &NOISE[start..start + self.value_bytes]
    }
}

async fn fail_to_create(client: &Client, key: &[u8]) -> Result<()> {
    let result = client.put(key, "new", Expect::Absent).await;
    let exists =
        matches!(&result, Err(Error::Refused(body)) if body.code == ErrorKind::PreconditionFailed);
    ensure!(exists, "creating a key that exists returned {result:?}");
    Ok(())
}

fn key(number: u64) -> String {
    format!("k{number:011}")
}

const SCAN_LIMIT: usize = 10;
