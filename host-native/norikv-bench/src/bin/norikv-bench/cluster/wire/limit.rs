//! Clients of the limit, the minimal replicated log that the benchmark uses as an upper bound.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::task::JoinSet;

use super::multiplexer::Multiplexer;
use super::{Answer, Call, connect};
use crate::limit::frame;

/// A connection of one client.
pub(crate) struct Dedicated {
    /// Buffered, because tokio treats a short read as a drained socket, which saves a system call.
    socket: BufReader<TcpStream>,
    request: BytesMut,
    id: u64,
}

/// A connection shared by all clones.
#[derive(Clone)]
pub(crate) struct Shared {
    calls: Arc<Multiplexer>,
    _tasks: Arc<JoinSet<()>>,
}

impl Dedicated {
    pub(crate) async fn connect(leader: SocketAddr) -> Result<Self> {
        Ok(Self {
            socket: BufReader::new(connect(leader).await?),
            request: BytesMut::new(),
            id: 0,
        })
    }

    pub(super) async fn call(&mut self, call: Call<'_>) -> Result<Answer> {
        self.id += 1;
        self.request.clear();
        encode(self.id, call, &mut self.request)?;
        self.socket.write_all(&self.request).await?;
        let id = self.socket.read_u64_le().await?;
        ensure!(id == self.id, "put {} got a response with id {id}", self.id);
        Ok(Answer::Stored)
    }
}

impl Shared {
    pub(crate) async fn connect(leader: SocketAddr) -> Result<Self> {
        let (answers, requests) = connect(leader).await?.into_split();
        let calls = Arc::new(Multiplexer::default());
        let (writer, reader) = (Arc::clone(&calls), Arc::clone(&calls));
        let mut tasks = JoinSet::new();
        tasks.spawn(async move { writer.drive(write(&writer, requests)).await });
        tasks.spawn(async move { reader.drive(read(&reader, answers)).await });
        Ok(Self {
            calls,
            _tasks: Arc::new(tasks),
        })
    }

    pub(super) async fn call(&self, call: Call<'_>) -> Result<Answer> {
        self.calls.call(|id, out| encode(id, call, out)).await
    }
}

fn encode(id: u64, call: Call<'_>, out: &mut BytesMut) -> Result<()> {
    let Call::Put { key, value } = call else {
        bail!("`limit` does not support gets");
    };
    frame::write(out, &[&id.to_le_bytes(), key, value])
}

async fn write(calls: &Multiplexer, mut requests: OwnedWriteHalf) -> Result<()> {
    loop {
        requests.write_all(&calls.unsent().await).await?;
    }
}

async fn read(calls: &Multiplexer, answers: OwnedReadHalf) -> Result<()> {
    let mut answers = BufReader::new(answers);
    loop {
        calls.answer(answers.read_u64_le().await?, Answer::Stored)?;
    }
}
