//! Converts the node's answers into protobuf responses.

use std::collections::HashMap;

use norikv_api::{ErrorBody, cursor};
use norikv_node::{Answer, Call, Change, Item, Page, StepAnswer, WatchEvent, WatchPage};
use norikv_types::{Version, WallMs};

use super::requests::{self, UnaryRequest};
use crate::v1::{
    self, DeleteRequest, DeleteResponse, GetRequest, GetResponse, IncrementRequest,
    IncrementResponse, PutRequest, PutResponse, ScanRequest, ScanResponse, TransactRequest,
    TransactResponse, WatchResponse,
};

impl UnaryRequest for PutRequest {
    type Response = PutResponse;

    fn into_call(self) -> Result<Call, String> {
        requests::put(self)
    }

    fn response(answer: Answer) -> Option<PutResponse> {
        let Answer::Written { version } = answer else {
            return None;
        };
        Some(PutResponse {
            version: Some(version.into()),
            meta: HashMap::new(),
        })
    }
}

impl UnaryRequest for GetRequest {
    type Response = GetResponse;

    fn into_call(self) -> Result<Call, String> {
        requests::get(self)
    }

    fn response(answer: Answer) -> Option<GetResponse> {
        match answer {
            Answer::Value {
                value,
                version,
                expires_at,
            } => Some(GetResponse {
                value,
                version: Some(version.into()),
                meta: HashMap::new(),
                found: true,
                expires_at_ms: ms(expires_at),
            }),
            Answer::Absent => Some(GetResponse::default()),
            _ => None,
        }
    }
}

impl UnaryRequest for DeleteRequest {
    type Response = DeleteResponse;

    fn into_call(self) -> Result<Call, String> {
        Ok(requests::delete(self))
    }

    fn response(answer: Answer) -> Option<DeleteResponse> {
        let Answer::Written { version } = answer else {
            return None;
        };
        Some(DeleteResponse {
            tombstoned: true,
            version: Some(version.into()),
        })
    }
}

impl UnaryRequest for IncrementRequest {
    type Response = IncrementResponse;

    fn into_call(self) -> Result<Call, String> {
        Ok(requests::increment(self))
    }

    fn response(answer: Answer) -> Option<IncrementResponse> {
        let Answer::Counted { version, value } = answer else {
            return None;
        };
        Some(IncrementResponse {
            value,
            version: Some(version.into()),
        })
    }
}

impl UnaryRequest for TransactRequest {
    type Response = TransactResponse;

    fn into_call(self) -> Result<Call, String> {
        requests::transact(self)
    }

    fn response(answer: Answer) -> Option<TransactResponse> {
        let Answer::Transacted {
            version,
            succeeded,
            answers,
        } = answer
        else {
            return None;
        };
        Some(TransactResponse {
            succeeded,
            version: Some(version.into()),
            results: answers.into_iter().map(GetResponse::from).collect(),
        })
    }
}

impl UnaryRequest for ScanRequest {
    type Response = ScanResponse;

    fn into_call(self) -> Result<Call, String> {
        requests::scan(self)
    }

    fn response(answer: Answer) -> Option<ScanResponse> {
        let Answer::Page(Page {
            items,
            more,
            cursor,
        }) = answer
        else {
            return None;
        };
        Some(ScanResponse {
            items: items.into_iter().map(v1::Item::from).collect(),
            more,
            cursor: cursor::format(&cursor),
        })
    }
}

impl From<StepAnswer> for GetResponse {
    fn from(answer: StepAnswer) -> Self {
        match answer {
            StepAnswer::Done | StepAnswer::Absent => Self::default(),
            StepAnswer::Value {
                value,
                version,
                expires_at,
            } => Self {
                value,
                version: Some(version.into()),
                meta: HashMap::new(),
                found: true,
                expires_at_ms: ms(expires_at),
            },
        }
    }
}

impl From<Result<Version, ErrorBody>> for v1::WriteResult {
    fn from(answer: Result<Version, ErrorBody>) -> Self {
        let result = match answer {
            Ok(version) => v1::write_result::Result::Version(version.into()),
            Err(why) => v1::write_result::Result::Error(why.into()),
        };
        Self {
            result: Some(result),
        }
    }
}

impl From<Item> for v1::Item {
    fn from(item: Item) -> Self {
        Self {
            key: item.key,
            value: item.value,
            version: Some(item.version.into()),
            expires_at_ms: ms(item.expires_at),
        }
    }
}

impl From<WatchPage> for WatchResponse {
    fn from(page: WatchPage) -> Self {
        Self {
            events: page.events.into_iter().map(v1::Event::from).collect(),
            cursor: cursor::format(&page.cursor),
        }
    }
}

impl From<WatchEvent> for v1::Event {
    fn from(event: WatchEvent) -> Self {
        let mut own = Self {
            key: event.key,
            version: Some(event.version.into()),
            ..Self::default()
        };
        match event.change {
            Change::Put { value, expires_at } => {
                own.value = value;
                own.expires_at_ms = ms(expires_at);
            }
            Change::Delete => own.deleted = true,
        }
        own
    }
}

impl From<Version> for v1::Version {
    fn from(version: Version) -> Self {
        Self {
            term: version.term.0,
            index: version.index.0,
        }
    }
}

fn ms(expires_at: Option<WallMs>) -> u64 {
    expires_at.map_or(0, |at| at.0)
}
