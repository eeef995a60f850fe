//! Converts the node's responses into protobuf responses.

use std::collections::HashMap;

use norikv_api::cursor;
use norikv_protocol::request::{Found, Sum};
use norikv_protocol::{Delete, Get, Increment, Put, SnapshotPage, SnapshotScan, StepAnswer};
use norikv_types::Version;

use crate::requests::{self, UnaryRequest};
use crate::v1::{
    self, DeleteRequest, DeleteResponse, GetRequest, GetResponse, IncrementRequest,
    IncrementResponse, PutRequest, PutResponse, ScanRequest, ScanResponse,
};

impl UnaryRequest for PutRequest {
    type Call = Put;
    type Response = PutResponse;

    fn parse(self) -> Result<Put, String> {
        requests::put(self)
    }

    fn response(version: Version) -> PutResponse {
        PutResponse {
            version: Some(version.into()),
            meta: HashMap::new(),
        }
    }
}

impl UnaryRequest for GetRequest {
    type Call = Get;
    type Response = GetResponse;

    fn parse(self) -> Result<Get, String> {
        requests::get(self)
    }

    fn response(found: Option<Found>) -> GetResponse {
        let Some(Found {
            value,
            version,
            expires_at,
        }) = found
        else {
            return GetResponse::default();
        };
        GetResponse::from(StepAnswer::Value {
            value,
            version,
            expires_at,
        })
    }
}

impl UnaryRequest for DeleteRequest {
    type Call = Delete;
    type Response = DeleteResponse;

    fn parse(self) -> Result<Delete, String> {
        requests::delete(self)
    }

    fn response(version: Version) -> DeleteResponse {
        DeleteResponse {
            tombstoned: true,
            version: Some(version.into()),
        }
    }
}

impl UnaryRequest for IncrementRequest {
    type Call = Increment;
    type Response = IncrementResponse;

    fn parse(self) -> Result<Increment, String> {
        Ok(requests::increment(self))
    }

    fn response(sum: Sum) -> IncrementResponse {
        IncrementResponse {
            value: sum.value,
            version: Some(sum.version.into()),
        }
    }
}

impl UnaryRequest for ScanRequest {
    type Call = SnapshotScan;
    type Response = ScanResponse;

    fn parse(self) -> Result<SnapshotScan, String> {
        requests::scan(self)
    }

    fn response(response: SnapshotPage) -> ScanResponse {
        let page = response.page;
        ScanResponse {
            items: page.items.into_iter().map(v1::Item::from).collect(),
            more: page.more,
            cursor: cursor::format_with_resume(&page.cursor, response.resume.as_ref()),
            snapshot: response.continuity.word().to_owned(),
        }
    }
}

impl UnaryRequest for v1::ListRequest {
    type Call = SnapshotScan;
    type Response = ScanResponse;

    fn parse(self) -> Result<SnapshotScan, String> {
        requests::list(self)
    }

    fn response(response: SnapshotPage) -> ScanResponse {
        ScanRequest::response(response)
    }
}
