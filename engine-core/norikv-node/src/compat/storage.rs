//! The released storage port.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;
use core::ops::Deref;

use bytes::Bytes;
use nori_raft::{Configuration, Entry};
use norikv_types::{GroupId, LogIndex, ShardId, Version, WallMs};
use serde::{Deserialize, Serialize};

use super::Frozen;
use crate::adapters::LsmStorage;
use crate::{
    Answer, Beginning, Decided, Export, Maintenance, Origin, PortError, PortErrorKind, Pressure,
    Staging, command, ports,
};

frozen_enum! {
    #[deprecated(note = "use `ports::Query`")]
    #[derive(Eq, Serialize, Deserialize)]
    Query => ports::Query;
    Get { group: GroupId, key: Bytes },
    Scan { group: GroupId, prefix: Bytes, after: Option<Bytes>, limit: u32, bytes_max: u32 },
    Watch { positions: Vec<(GroupId, LogIndex)>, prefix: Bytes, limit: u32, bytes_max: u32 },
    ScanShards {
        group: GroupId, shard: ShardId, prefix: Bytes, after: Option<Bytes>, limit: u32, bytes_max: u32,
    },
}

/// The released form of [`ports::Storage`], which documents the methods.
#[deprecated(note = "use `ports::Storage`")]
#[expect(clippy::missing_errors_doc, reason = "today's trait documents them")]
pub trait Storage: Send + Sync + fmt::Debug {
    fn applied(&self, group: GroupId) -> Result<Version, PortError>;
    fn configuration(&self, group: GroupId) -> Result<Option<Configuration>, PortError>;
    fn replicated_time(&self, group: GroupId) -> Result<WallMs, PortError> {
        let _ = group;
        Ok(WallMs(0))
    }
    fn apply(&self, group: GroupId, entries: &[Entry]) -> Result<Vec<Decided>, PortError>;
    fn query(&self, query: &Query) -> Result<Answer, PortError>;
    fn applies_in_memory(&self, group: GroupId, entries: &[Entry]) -> bool {
        let _ = (group, entries);
        false
    }
    fn query_in_memory(&self, query: &Query) -> Option<Answer> {
        let _ = query;
        None
    }
    fn flushed(&self, group: GroupId) -> LogIndex;
    fn flush_mark(&self) -> Option<u64> {
        None
    }
    fn stored_bytes(&self) -> u64 {
        0
    }
    fn flush(&self);
    fn maintain(&self, budget_bytes: u64) -> Result<Maintenance, PortError>;
    fn wants_maintenance(&self) -> bool {
        true
    }
    fn pressure(&self) -> Pressure;
    fn origin(&self, group: GroupId) -> Result<Origin, PortError>;
    fn clear(&self, group: GroupId, origin: Origin) -> Result<(), PortError>;
    fn begin(&self, groups: &[GroupId], beginning: Beginning) -> Result<(), PortError>;
    fn export(&self, group: GroupId) -> Result<Box<dyn Export>, PortError>;
    fn stage(&self, group: GroupId) -> Result<Box<dyn Staging>, PortError>;
}

/// A released storage behind today's port.
#[derive(Debug)]
pub(super) struct Upgraded<S>(pub(super) S);

/// Forwards the methods whose signatures have not changed to `$port`.
macro_rules! forward {
    ($this:ident => $port:path, $target:expr) => {
        forward! { @methods $this, $port, $target;
            applied(group: GroupId) -> Result<Version, PortError>;
            configuration(group: GroupId) -> Result<Option<Configuration>, PortError>;
            replicated_time(group: GroupId) -> Result<WallMs, PortError>;
            applies_in_memory(group: GroupId, entries: &[Entry]) -> bool;
            flushed(group: GroupId) -> LogIndex;
            flush_mark() -> Option<u64>;
            stored_bytes() -> u64;
            flush() -> ();
            maintain(budget_bytes: u64) -> Result<Maintenance, PortError>;
            wants_maintenance() -> bool;
            pressure() -> Pressure;
            origin(group: GroupId) -> Result<Origin, PortError>;
            clear(group: GroupId, origin: Origin) -> Result<(), PortError>;
            begin(groups: &[GroupId], beginning: Beginning) -> Result<(), PortError>;
            export(group: GroupId) -> Result<Box<dyn Export>, PortError>;
            stage(group: GroupId) -> Result<Box<dyn Staging>, PortError>;
        }
    };
    (@methods $this:ident, $port:path, $target:expr;
        $($method:ident($($name:ident: $type:ty),*) -> $output:ty;)*
    ) => {$(
        fn $method(&$this, $($name: $type),*) -> $output {
            <_ as $port>::$method($target, $($name),*)
        }
    )*};
}

impl<S> ports::Storage for Upgraded<S>
where
    S: Deref<Target: Storage> + Send + Sync + fmt::Debug,
{
    forward!(self => Storage, &*self.0);

    fn apply(&self, group: GroupId, entries: &[Entry]) -> Result<Vec<command::Decided>, PortError> {
        self.0.apply(group, entries).upgrade()
    }

    fn query(&self, query: &ports::Query) -> Result<norikv_protocol::Answer, PortError> {
        let query = Query::downgrade(query.clone()).ok_or_else(too_new)?;
        self.0.query(&query).upgrade()
    }

    fn query_in_memory(&self, query: &ports::Query) -> Option<norikv_protocol::Answer> {
        let query = Query::downgrade(query.clone())?;
        self.0.query_in_memory(&query).upgrade()
    }
}

impl Storage for LsmStorage {
    forward!(self => ports::Storage, self);

    fn apply(&self, group: GroupId, entries: &[Entry]) -> Result<Vec<Decided>, PortError> {
        Frozen::downgrade(ports::Storage::apply(self, group, entries)?).ok_or_else(too_new)
    }

    fn query(&self, query: &Query) -> Result<Answer, PortError> {
        let answer = ports::Storage::query(self, &query.clone().upgrade())?;
        Answer::downgrade(answer).ok_or_else(too_new)
    }

    fn query_in_memory(&self, query: &Query) -> Option<Answer> {
        let answer = ports::Storage::query_in_memory(self, &query.clone().upgrade())?;
        Answer::downgrade(answer)
    }
}

fn too_new() -> PortError {
    let why = "the deprecated trait `Storage` cannot carry this operation; use `ports::Storage`";
    PortError::new(PortErrorKind::Other, why)
}
