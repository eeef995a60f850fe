//! The released inputs and outputs.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_raft as raft;
use norikv_placement::ClusterMap;
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Version, WallMs};
use serde::{Deserialize, Serialize};

use super::Frozen;
use crate::{
    Answer, Call, Chunk, Decided, Directory, Event, Failure, Lane, Origin, PortError, Pressure,
    Query, ReadToken, RequestId, SessionId, io,
};

frozen_enum! {
    #[deprecated(note = "use `io::Input`")]
    #[derive(Serialize, Deserialize)]
    Input => io::Input;
    Call { request: RequestId, call: Call, deadline: Mono },
    Frame { from: NodeId, lane: Lane, bytes: Bytes },
    Datagram { from: NodeId, bytes: Bytes },
    PeerUp { peer: NodeId, introduction: Option<Bytes> },
    PeerDown(inner: NodeId),
    Durable { group: GroupId, write: raft::WriteId },
    Applied { group: GroupId, results: Vec<Decided> },
    EntriesFetched {
        group: GroupId, reader: raft::Reader, from: LogIndex, result: Result<raft::Entries, PortError>,
    },
    LogDamaged { group: GroupId, stretch as range: raft::IndexRange },
    Scrubbed { group: GroupId, from: LogIndex, result: Result<Option<LogIndex>, PortError> },
    ReadDone { read: ReadToken, result: Result<Answer, PortError> },
    Flushed { group: GroupId, index: LogIndex },
    Exported { session: SessionId, result: Result<Version, PortError> },
    ExportedChunk { session: SessionId, result: Result<Chunk, PortError> },
    Staged { session: SessionId, result: Result<(), PortError> },
    Installed {
        session: SessionId, result: Result<Option<raft::Configuration>, PortError>, time: WallMs,
    },
    Cleared { group: GroupId, result: Result<(), PortError> },
    Settled,
    Pressure(inner: Pressure),
    LogFailed(inner: PortError),
    StorageFailed(inner: PortError),
    Leave,
    Timeout,
    Wall(inner: WallMs),
}

frozen_enum! {
    #[deprecated(note = "use `io::Output`")]
    #[derive(Serialize, Deserialize)]
    Output => io::Output;
    Persist { group: GroupId, persist: raft::Persist },
    ReleaseLog { group: GroupId, up_to: LogIndex },
    Apply { group: GroupId, entries: raft::Entries },
    FetchEntries {
        group: GroupId, reader: raft::Reader, from: LogIndex, up_to: LogIndex, bytes_max: u64,
    },
    ScrubLog { group: GroupId, from: LogIndex, up_to: LogIndex, bytes_max: u64 },
    Read { read: ReadToken, query: Query },
    Flush,
    Export { session: SessionId, group: GroupId },
    ExportChunk { session: SessionId, bytes_max: u32 },
    Stage { session: SessionId, group: GroupId, bytes: Bytes },
    Install { session: SessionId, group: GroupId, at: Version },
    Clear { group: GroupId, origin: Origin },
    Settle(inner: Directory),
    Map(inner: Box<ClusterMap>),
    Abandon { session: SessionId },
    Send { to: NodeId, lane: Lane, frame: Bytes },
    Datagram { to: NodeId, packet: Bytes },
    Reply { request: RequestId, result: Result<Answer, Failure> },
    Event(inner: Event),
}
