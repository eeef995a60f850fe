//! etcd over its gRPC API. The messages have only the fields that the harness uses.

use std::net::SocketAddr;

use anyhow::Result;
use bytes::Bytes;
use http::Uri;
use prost::Message;

use super::grpc::{Channel, method};
use super::{Answer, Call};

/// A connection to one member. Clones share the connection.
#[derive(Clone)]
pub(crate) struct Etcd {
    channel: Channel,
    put: Uri,
    range: Uri,
    status: Uri,
}

/// A put request or, without a value, a range request for one key. Range requests are linearizable
/// by default.
#[derive(Message)]
struct KeyRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Message)]
struct RangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    from: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    to: Vec<u8>,
    #[prost(uint64, tag = "3")]
    limit: u64,
}

#[derive(Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    found: Vec<Found>,
}

#[derive(Message)]
struct Found {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    value: Bytes,
}

#[derive(Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

#[derive(Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member: u64,
}

impl Etcd {
    pub(crate) async fn connect(member: SocketAddr) -> Result<Self> {
        Ok(Self {
            channel: Channel::connect(member).await?,
            put: method(member, "etcdserverpb.KV/Put")?,
            range: method(member, "etcdserverpb.KV/Range")?,
            status: method(member, "etcdserverpb.Maintenance/Status")?,
        })
    }

    /// Whether this member reports itself as the leader.
    pub(crate) async fn leads(&mut self) -> Result<bool> {
        let status = self.channel.unary(&self.status, &()).await?;
        let status: StatusResponse = status.map_err(anyhow::Error::msg)?;
        Ok(status.header.is_some_and(|own| own.member == status.leader))
    }

    pub(super) async fn call(&mut self, call: Call<'_>) -> Result<Answer> {
        let request = |key, value| KeyRequest {
            key: Bytes::copy_from_slice(key),
            value: Bytes::copy_from_slice(value),
        };
        let answer = match call {
            Call::Put { key, value } => {
                let put = self.channel.unary(&self.put, &request(key, value)).await?;
                put.map(|()| Answer::Stored)
            }
            Call::Get { key } => {
                let range = self.channel.unary(&self.range, &request(key, &[])).await?;
                range.map(|mut range: RangeResponse| match range.found.pop() {
                    Some(found) => Answer::Value(found.value),
                    None => Answer::Absent,
                })
            }
            Call::Scan {
                prefix,
                after,
                limit,
            } => {
                let request = RangeRequest {
                    from: [after, &[0]].concat().max(prefix.to_vec()),
                    // No letter or digit is as high as this byte.
                    to: [prefix, &[u8::MAX]].concat(),
                    limit: limit as u64,
                };
                let range = self.channel.unary(&self.range, &request).await?;
                range.map(|range: RangeResponse| {
                    let found = range.found.into_iter();
                    Answer::Items(found.map(|found| (found.key, found.value)).collect())
                })
            }
        };
        Ok(answer.unwrap_or_else(Answer::Failed))
    }
}
