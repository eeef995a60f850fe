//! The leader process of the minimal replicated log that the benchmark uses as an upper bound. One
//! thread serves all sockets, and another syncs the log.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result};
use bytes::{Buf, Bytes, BytesMut};
use quinn::{RecvStream, SendStream};
use tokio::io::AsyncReadExt;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

use super::frame;
use super::group::Group;
use super::link::Link;
use super::log::Log;

enum Event {
    Put { record: BytesMut, client: Waiting },
    Synced { node: usize, count: u64 },
}

/// Where the answer to a put goes.
struct Waiting {
    socket: Arc<OwnedWriteHalf>,
    id: u64,
}

/// Serves clients at `address` until the log or a follower fails.
pub(super) async fn lead(address: SocketAddr, log: Log, followers: Vec<Link>) -> Result<()> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.with_context(|| format!("listening on {address}"))?;
    let mut tasks = JoinSet::new();
    let (events, inbox) = unbounded_channel();
    let mut nodes = Vec::new();
    for (node, (stream, acks)) in (1..).zip(followers) {
        let (sender, batches) = unbounded_channel();
        nodes.push(sender);
        tasks.spawn(replicate(batches, stream));
        tasks.spawn(read_acks(node, acks, events.clone()));
    }
    let (sender, batches) = unbounded_channel();
    nodes.push(sender);
    let synced = events.clone();
    tasks.spawn_blocking(move || sync(batches, log, &synced));
    let (answers, due) = unbounded_channel();
    tasks.spawn(answer(due));
    tasks.spawn(accept(listener, events));
    tasks.spawn(commit(inbox, nodes, answers));
    tasks.join_next().await.context("no task is running")??
}

async fn commit(
    mut inbox: UnboundedReceiver<Event>,
    nodes: Vec<UnboundedSender<Bytes>>,
    answers: UnboundedSender<Vec<Waiting>>,
) -> Result<()> {
    let (mut group, mut events) = (Group::new(), Vec::new());
    while inbox.recv_many(&mut events, usize::MAX).await > 0 {
        let mut durable = Vec::new();
        for event in events.drain(..) {
            match event {
                Event::Put { record, client } => group.put(&record, client),
                Event::Synced { node, count } => durable.extend(group.synced(node, count)),
            }
        }
        if let Some(batch) = group.cut() {
            nodes.iter().try_for_each(|node| node.send(batch.clone()))?;
        }
        if !durable.is_empty() {
            answers.send(durable)?;
        }
    }
    Ok(())
}

async fn replicate(mut batches: UnboundedReceiver<Bytes>, mut stream: SendStream) -> Result<()> {
    let mut framed = BytesMut::new();
    while let Some(batch) = batches.recv().await {
        frame::write(&mut framed, &[&batch])?;
        stream.write_chunk(framed.split().freeze()).await?;
    }
    Ok(())
}

async fn read_acks(node: usize, mut acks: RecvStream, to: UnboundedSender<Event>) -> Result<()> {
    loop {
        let count = acks
            .read_u64_le()
            .await
            .context("a follower disconnected")?;
        to.send(Event::Synced { node, count })?;
    }
}

fn sync(
    mut batches: UnboundedReceiver<Bytes>,
    mut log: Log,
    to: &UnboundedSender<Event>,
) -> Result<()> {
    let (mut waiting, mut count) = (Vec::new(), 0);
    while batches.blocking_recv_many(&mut waiting, usize::MAX) > 0 {
        let synced = log.append_synced(&waiting.concat());
        synced.context("syncing the log")?;
        count += waiting.len() as u64;
        waiting.clear();
        to.send(Event::Synced { node: 0, count })?;
    }
    Ok(())
}

async fn accept(listener: TcpListener, events: UnboundedSender<Event>) -> Result<()> {
    loop {
        let (socket, _client) = listener.accept().await?;
        // A client's failure ends only its own connection.
        tokio::spawn(read_puts(socket, events.clone()));
    }
}

async fn read_puts(socket: TcpStream, events: UnboundedSender<Event>) -> Result<()> {
    socket.set_nodelay(true)?;
    let (mut reader, writer) = socket.into_split();
    let (writer, mut buffer) = (Arc::new(writer), BytesMut::new());
    loop {
        buffer.reserve(READ_BYTES);
        if reader.read_buf(&mut buffer).await? == 0 {
            return Ok(());
        }
        while let Some(mut record) = frame::take(&mut buffer)? {
            let (socket, id) = (Arc::clone(&writer), record.try_get_u64_le()?);
            let client = Waiting { socket, id };
            events.send(Event::Put { record, client })?;
        }
    }
}

async fn answer(mut due: UnboundedReceiver<Vec<Waiting>>) -> Result<()> {
    let mut ids = Vec::new();
    while let Some(clients) = due.recv().await {
        // Let the next batch be sent first, so that the followers sync while the answers are
        // written.
        tokio::task::yield_now().await;
        for same in clients.chunk_by(|a, b| Arc::ptr_eq(&a.socket, &b.socket)) {
            ids.clear();
            ids.extend(same.iter().flat_map(|client| client.id.to_le_bytes()));
            let _client_left = write_all(&same[0].socket, &ids).await;
        }
    }
    Ok(())
}

/// Writes through a shared reference, which `AsyncWrite` does not allow.
async fn write_all(socket: &OwnedWriteHalf, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match socket.try_write(bytes) {
            Ok(written) => bytes.advance(written),
            Err(why) if why.kind() == ErrorKind::WouldBlock => socket.writable().await?,
            Err(why) => return Err(why),
        }
    }
    Ok(())
}

const READ_BYTES: usize = 64 << 10;
