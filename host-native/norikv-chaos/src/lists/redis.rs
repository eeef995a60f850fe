//! Runs list-append transactions by `MULTI`, `APPEND`, `GET` and `EXEC`.
//!
//! A list is a string of numbers, each followed by a space. So every value fits on one line.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::history::Step;

/// A connection to one node.
#[derive(Debug)]
pub(super) struct Connection(BufReader<TcpStream>);

/// How a transaction ended. After the last two the connection is unusable.
#[derive(Debug)]
pub(super) enum Exec {
    /// The steps, with what they read.
    Committed(Vec<Step>),
    /// The node says that nothing was done.
    Refused(String),
    /// It may have taken effect.
    Unknown(String),
    /// No fault explains this reply.
    Unexpected(String),
}

/// The key of a list.
pub(super) fn key(list: u64) -> String {
    format!("list/{list}")
}

impl Connection {
    pub(super) async fn open(node: SocketAddr) -> io::Result<Self> {
        let socket = timeout(TIMEOUT, TcpStream::connect(node)).await??;
        Ok(Self(BufReader::new(socket)))
    }

    pub(super) async fn exec(&mut self, steps: &[Step]) -> Exec {
        match timeout(TIMEOUT, self.exchange(steps)).await {
            Ok(Ok(exec)) => exec,
            Ok(Err(broken)) => Exec::Unknown(broken.to_string()),
            Err(elapsed) => Exec::Unknown(elapsed.to_string()),
        }
    }

    async fn exchange(&mut self, steps: &[Step]) -> io::Result<Exec> {
        let mut request = command(&["MULTI"]);
        for step in steps {
            request += &match step {
                Step::Append(list, item) => command(&["APPEND", &key(*list), &format!("{item} ")]),
                Step::Read(list, _) => command(&["GET", &key(*list)]),
            };
        }
        request += &command(&["EXEC"]);
        self.0.write_all(request.as_bytes()).await?;

        let unexpected = |line| Ok(Exec::Unexpected(format!("MULTI {steps:?} got {line:?}")));
        let mut refusal = None;
        for nth in 0..=steps.len() {
            let line = self.line().await?;
            // A node that has just started may refuse a command, but never `MULTI`.
            if nth > 0 && line.starts_with("-TRYAGAIN") {
                refusal = Some(line);
            } else if line != if nth == 0 { "+OK" } else { "+QUEUED" } {
                return unexpected(line);
            }
        }
        let head = self.line().await?;
        if let Some(refusal) = refusal {
            return if head.starts_with("-EXECABORT") {
                Ok(Exec::Refused(refusal))
            } else {
                unexpected(head)
            };
        }
        if head.starts_with("-TRYAGAIN") || head.starts_with("-OOM") {
            return Ok(Exec::Refused(head));
        } else if head.starts_with("-ERR it is unknown") {
            return Ok(Exec::Unknown(head));
        } else if head != format!("*{}", steps.len()) {
            return unexpected(head);
        }
        let mut results = Vec::new();
        for step in steps {
            let line = self.line().await?;
            results.push(match step {
                Step::Append(..) if line.starts_with(':') => step.clone(),
                Step::Read(list, _) if line == "$-1" => Step::Read(*list, Some(Vec::new())),
                Step::Read(list, _) if line.starts_with('$') => {
                    let value = self.line().await?;
                    let items = value.split_whitespace().map(str::parse).collect();
                    let Ok(items) = items else {
                        return unexpected(value);
                    };
                    Step::Read(*list, Some(items))
                }
                _ => return unexpected(line),
            });
        }
        Ok(Exec::Committed(results))
    }

    async fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line).await?;
        // A node that is killed may leave a part of a line, which would read as a shorter list.
        let whole = line.strip_suffix("\r\n").map(str::to_owned);
        whole.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }
}

fn command(words: &[&str]) -> String {
    let mut text = format!("*{}\r\n", words.len());
    for word in words {
        text += &format!("${}\r\n{word}\r\n", word.len());
    }
    text
}

/// Longer than a node waits for a transaction.
const TIMEOUT: Duration = Duration::from_secs(8);
