//! etcd over its gRPC API. The messages have only the fields that the harness uses.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use bytes::Bytes;
use http::Uri;
use prost::Message;

use super::grpc::{Channel, method};
use super::{Answer, Call, parse_balance};

/// A connection to one member. Clones share the connection.
#[derive(Clone)]
pub(crate) struct Etcd {
    channel: Channel,
    put: Uri,
    range: Uri,
    txn: Uri,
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
    #[prost(int64, tag = "3")]
    mod_revision: i64,
    #[prost(bytes = "bytes", tag = "5")]
    value: Bytes,
}

#[derive(Message)]
struct TxnRequest {
    #[prost(message, repeated, tag = "1")]
    compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    success: Vec<RequestOp>,
    #[prost(message, repeated, tag = "3")]
    failure: Vec<RequestOp>,
}

/// A test for equality, which is the default relation.
#[derive(Message)]
struct Compare {
    #[prost(int32, tag = "2")]
    target: i32,
    #[prost(bytes = "bytes", tag = "3")]
    key: Bytes,
    #[prost(int64, tag = "6")]
    mod_revision: i64,
}

/// Exactly one field is set.
#[derive(Message)]
struct RequestOp {
    #[prost(message, optional, tag = "1")]
    range: Option<KeyRequest>,
    #[prost(message, optional, tag = "2")]
    put: Option<KeyRequest>,
}

#[derive(Message)]
struct TxnResponse {
    #[prost(bool, tag = "2")]
    succeeded: bool,
    #[prost(message, repeated, tag = "3")]
    responses: Vec<ResponseOp>,
}

#[derive(Message)]
struct ResponseOp {
    #[prost(message, optional, tag = "1")]
    range: Option<RangeResponse>,
}

#[derive(Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(uint64, tag = "4")]
    leader: u64,
    #[prost(uint64, tag = "6")]
    term: u64,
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
            txn: method(member, "etcdserverpb.KV/Txn")?,
            status: method(member, "etcdserverpb.Maintenance/Status")?,
        })
    }

    /// Whether this member reports itself as the leader.
    pub(crate) async fn leads(&mut self) -> Result<bool> {
        let status = self.channel.unary(&self.status, &()).await?;
        let status: StatusResponse = status.map_err(anyhow::Error::msg)?;
        Ok(status.header.is_some_and(|own| own.member == status.leader))
    }

    pub(crate) async fn term(&mut self) -> Result<u64> {
        let status: Result<StatusResponse, _> = self.channel.unary(&self.status, &()).await?;
        Ok(status.map_err(anyhow::Error::msg)?.term)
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
            Call::CompareAndPut { .. } => {
                anyhow::bail!("etcd's transfer compares and puts by itself")
            }
            Call::Transfer { from, to, amount } => self.transfer([from, to], amount).await?,
        };
        Ok(answer.unwrap_or_else(Answer::Failed))
    }

    /// etcd cannot add, so this reads both accounts and writes them if neither has changed. As in
    /// etcd's STM, a write that meets a conflict returns the new values, and is repeated at once.
    async fn transfer(&mut self, keys: [&[u8]; 2], amount: i64) -> Result<Result<Answer, String>> {
        let keys = keys.map(Bytes::copy_from_slice);
        let read = |key: &Bytes| RequestOp {
            range: Some(KeyRequest {
                key: key.clone(),
                value: Bytes::new(),
            }),
            put: None,
        };
        let reads = || keys.iter().map(read).collect();
        let mut request = TxnRequest {
            success: reads(),
            ..TxnRequest::default()
        };
        loop {
            let response: TxnResponse = match self.channel.unary(&self.txn, &request).await? {
                Ok(response) => response,
                Err(why) => return Ok(Err(why)),
            };
            if response.succeeded && !request.compare.is_empty() {
                return Ok(Ok(Answer::Stored));
            }
            request = TxnRequest {
                failure: reads(),
                ..TxnRequest::default()
            };
            let mut responses = response.responses.into_iter();
            for change in [-amount, amount] {
                let found = responses.next().and_then(|it| it.range?.found.pop());
                let found = found.context("an account is missing from etcd")?;
                let balance = parse_balance(&found.value)? + change;
                if balance < 0 {
                    return Ok(Ok(Answer::Declined));
                }
                request.compare.push(Compare {
                    target: TARGET_MOD_REVISION,
                    key: found.key.clone(),
                    mod_revision: found.mod_revision,
                });
                let (key, value) = (found.key, balance.to_string().into());
                let put = Some(KeyRequest { key, value });
                request.success.push(RequestOp { range: None, put });
            }
        }
    }
}

const TARGET_MOD_REVISION: i32 = 2;
