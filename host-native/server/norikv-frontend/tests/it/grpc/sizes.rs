//! Answers that a client with default limits must accept.

use std::sync::Arc;
use std::time::Duration;

use futures::stream;
use norikv_frontend::fake::FakeNode;
use norikv_protocol::{Continuity, Failure, FirstPage, Resume, SnapshotPage};
use norikv_transport_grpc::v1::{BatchRequest, Operation, operation, outcome};
use norikv_types::ErrorKind;

use super::*;

async fn on_a_stream(mut kv: KvClient<axum::Router>, scan: ScanRequest) -> outcome::Answer {
    let operation = Operation {
        id: u64::MAX,
        timeout_ms: 0,
        request: Some(operation::Request::Scan(scan)),
    };
    let outcomes = kv.stream(stream::iter([operation])).await.unwrap();
    let outcome = outcomes.into_inner().message().await.unwrap();
    outcome.unwrap().answer.unwrap()
}

/// A node that fills each page up to its limit with this many items, and has the longest cursor.
struct FullPages(usize);

impl FakeNode for FullPages {
    async fn call(&self, call: Call, _timeout: Duration) -> Result<Response, Failure> {
        let Call::SnapshotScan(read) = call else {
            panic!("{call:?} is not a scan");
        };
        let item_bytes = usize::try_from(read.bytes_max.unwrap()).unwrap() / self.0;
        let item = Item {
            key: vec![0; 128].into(),
            value: vec![0; item_bytes - 128].into(),
            version: norikv_types::Version {
                term: norikv_types::Term(u64::MAX),
                index: LogIndex(u64::MAX),
            },
            expires_at: Some(WallMs(u64::MAX)),
        };
        let cursor = (0..1_024).map(|group| (GroupId(group), LogIndex(u64::MAX)));
        let page = Page {
            items: vec![item; self.0],
            more: true,
            cursor: cursor.collect(),
        };
        let resume = Resume::FirstPage(FirstPage {
            after: Some(vec![0; 1_024].into()),
            item_count: u32::MAX,
            digest: u64::MAX,
        });
        Ok(Response::SnapshotPage(Box::new(SnapshotPage {
            page,
            resume: Some(resume),
            continuity: Continuity::New,
        })))
    }
}

#[tokio::test]
async fn a_page_fits_into_a_message_with_the_longest_cursor() {
    for count in [4, 5_000, 10_000] {
        let mut kv = KvClient::new(router(Arc::new(FullPages(count))));
        let page = kv.scan(ScanRequest::default()).await.unwrap().into_inner();
        assert!(page.items.len() == count && page.encoded_len() > 3 << 20);
        let streamed = on_a_stream(kv, ScanRequest::default()).await;
        assert!(streamed == outcome::Answer::Scan(page));
    }
}

#[tokio::test]
async fn an_error_that_quotes_the_request_keeps_its_start_and_end() {
    let mut kv = client(&recorder(written()));
    let scan = ScanRequest {
        consistency: "é".repeat((2 << 20) - 20),
        ..ScanRequest::default()
    };
    let status = kv.scan(scan.clone()).await.unwrap_err();
    let message = status.message();
    assert!(message.len() < 1_000);
    assert!(message.starts_with("consistency é") && message.ends_with("stale_ok"));
    let streamed = on_a_stream(kv, scan).await;
    assert!(matches!(streamed, outcome::Answer::Error(error) if error.message == message));
}

#[tokio::test]
async fn a_full_batch_of_long_errors_fits_into_a_message() {
    // This kind has the longest advice.
    let failure = Failure::rejected(ErrorKind::Unauthenticated, "k".repeat(3_000));
    let step = Some(step::Step::Delete(text("k")));
    let batch = BatchRequest {
        writes: vec![v1::Step { step }; 4_096],
        ..BatchRequest::default()
    };
    let response = client(&recorder(Err(failure))).batch(batch).await.unwrap();
    assert_eq!(response.get_ref().results.len(), 4_096);
}
