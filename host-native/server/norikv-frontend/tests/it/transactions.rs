//! The language of transactions, gets of many keys, and cuts.

use std::sync::Arc;

use axum::body::Body;
use axum::http::{Request, Response as HttpResponse, StatusCode};
use bytes::Bytes;
use http_body_util::BodyExt;
use norikv_api::cursor;
use norikv_protocol::{
    Action, Call, Consistency, Cut, EditStatus, Execute, Executed, Expiry, Get, GetGroup,
    GroupPosition, Item, Page, Relation, Response, StepResult, Test, Txn, TxnStep,
};
use norikv_transport_grpc::v1::keys_client::KeysClient;
use norikv_transport_grpc::v1::kv_client::KvClient;
use norikv_transport_grpc::v1::transactions_client::TransactionsClient;
use norikv_transport_grpc::v1::{self, comparison, txn_step};
use norikv_types::{GroupId, LogIndex, Version, WallMs};
use serde_json::{Value, json};

use crate::{Recorder, VERSION, ask, error_of, recorder, router, transacted};

async fn post(service: &Arc<Recorder>, uri: &str, body: Value) -> HttpResponse<Body> {
    let request = Request::post(uri).body(body.to_string().into());
    ask(service, request.unwrap()).await
}

async fn json_of(response: HttpResponse<Body>) -> Value {
    assert_eq!(response.status(), StatusCode::OK);
    serde_json::from_slice(&response.into_body().collect().await.unwrap().to_bytes()).unwrap()
}

/// A node that answers across groups, with one step that found `value`.
fn found(value: &'static str) -> Arc<Recorder> {
    let mut result = StepResult::new(EditStatus::Done);
    (result.existed, result.value, result.version) = (true, Some(value.into()), Some(VERSION));
    let executed = Executed::new(Version::default(), true, vec![result]);
    recorder(Ok(Response::Executed(executed)))
}

fn holding(value: Bytes) -> Arc<Recorder> {
    recorder(Ok(Response::Value {
        value,
        version: VERSION,
        expires_at: None,
    }))
}

fn debit() -> Txn {
    let test = Test::Number(Relation::GreaterOrEqual, 10);
    Txn::new(vec![TxnStep::increment("a", -10)]).when("a", test)
}

#[tokio::test]
async fn keys_may_span_groups_unless_the_request_forbids_it() {
    let new = json!({
        "compare": [{"key": "a", "relation": ">=", "number": 10}],
        "then": [{"op": "increment", "key": "a", "by": -10}],
    });
    for (uri, across_groups) in [
        ("/txn", true),
        ("/txn?across_groups=true", true),
        ("/txn?across_groups=false", false),
    ] {
        let service = found("90");
        let response = post(&service, uri, new.clone()).await;
        assert!(!response.headers().contains_key("etag"));
        let results = json!([{"exists": true, "value": "90"}]);
        assert_eq!(json_of(response).await["results"], results);
        let call = Call::Execute(Execute::new(debit()).with_across_groups(across_groups));
        assert_eq!(*service.asked.lock().unwrap(), [call]);

        let service = recorder(transacted());
        post(&service, uri, json!({"then": [{"op": "get", "key": "a"}]})).await;
        let asked = service.asked.lock().unwrap().pop();
        assert!(matches!(asked, Some(Call::Execute(call)) if call.across_groups == across_groups));
    }
}

#[tokio::test]
async fn grpc_spans_groups_unless_the_request_forbids_it() {
    let service = found("v");
    let mut request = v1::ExecuteRequest::default();
    request.across_groups = Some(false);
    let mut client = TransactionsClient::new(router(Arc::clone(&service)));
    client.execute(request).await.unwrap();
    let get = Some(v1::step::Step::Get("k".into()));
    let request = v1::TransactRequest {
        then: vec![v1::Step { step: get }],
        ..v1::TransactRequest::default()
    };
    let mut client = KvClient::new(router(Arc::clone(&service)));
    let response = client.transact(request).await.unwrap().into_inner();
    assert_eq!(response.version, Some(v1::Version::default()));
    assert_eq!(response.results[0].value, "v");
    assert_eq!(response.results[0].version, Some(VERSION.into()));
    let asked = service.asked.lock().unwrap();
    assert!(
        matches!(&asked[..], [Call::Execute(guarded), Call::Execute(older)] if !guarded.across_groups && older.across_groups)
    );
}

#[tokio::test]
async fn version_of_a_cross_group_transaction_is_rejected_as_a_condition() {
    let service = found("v");
    let compare = json!({"compare": [{"key": "k", "version": {"term": 0, "index": 0}}]});
    let mut messages = vec![
        error_of(post(&service, "/txn", compare).await)
            .await
            .message,
    ];

    let (routes, unset) = (router(Arc::clone(&service)), v1::Version::default());
    let put = v1::PutRequest {
        if_match: Some(unset),
        ..v1::PutRequest::default()
    };
    let delete = v1::DeleteRequest {
        if_match: Some(unset),
        ..v1::DeleteRequest::default()
    };
    let mut transact = v1::TransactRequest::default();
    transact.compare.push(v1::Compare {
        key: "k".into(),
        check: Some(v1::compare::Check::Version(unset)),
    });
    let (mut execute, mut comparison) = (v1::ExecuteRequest::default(), v1::Comparison::default());
    comparison.test = Some(comparison::Test::Version(unset));
    execute.compare.push(comparison);
    let mut persist = v1::SetExpiryRequest::default();
    (persist.persist, persist.if_match) = (true, Some(unset));
    let (mut kv, mut keys) = (
        KvClient::new(routes.clone()),
        KeysClient::new(routes.clone()),
    );
    let rejections = [
        kv.put(put).await.unwrap_err(),
        kv.delete(delete).await.unwrap_err(),
        kv.transact(transact).await.unwrap_err(),
        keys.set_expiry(persist).await.unwrap_err(),
        TransactionsClient::new(routes)
            .execute(execute)
            .await
            .unwrap_err(),
    ];
    messages.extend(rejections.map(|status| status.message().to_owned()));
    assert!(
        messages.iter().all(|text| text.contains("0-0")),
        "{messages:?}"
    );
    assert_eq!(*service.asked.lock().unwrap(), []);
}

#[tokio::test]
async fn transaction_with_new_steps_has_at_most_128_parts() {
    for (parts, status) in [(128, 200), (129, 413)] {
        let steps = vec![json!({"op": "increment", "key": "a"}); parts];
        let response = post(&found("1"), "/txn", json!({"then": steps})).await;
        assert_eq!(response.status(), status);
    }
}

#[tokio::test]
async fn grpc_has_every_step_and_no_version_across_groups() {
    let mut test = v1::NumberTest::default();
    (test.relation, test.number) = (">=".to_owned(), 10);
    let mut compare = v1::Comparison::default();
    (compare.key, compare.test) = ("a".into(), Some(comparison::Test::Number(test)));
    let mut increment = v1::StepIncrement::default();
    (increment.key, increment.by) = ("a".into(), Some(-10));
    let mut append = v1::StepAppend::default();
    (append.key, append.value) = ("b".into(), "x".into());
    let mut rename = v1::StepRename::default();
    (rename.key, rename.to) = ("b".into(), "c".into());
    let mut expire = v1::StepExpire::default();
    (expire.key, expire.ttl_ms) = ("c".into(), 5);
    let step = |given| {
        let mut step = v1::TxnStep::default();
        step.step = Some(given);
        step
    };
    let mut request = v1::ExecuteRequest::default();
    request.compare = vec![compare];
    request.then = vec![step(txn_step::Step::Increment(increment))];
    request.otherwise = vec![
        step(txn_step::Step::Append(append)),
        step(txn_step::Step::Rename(rename)),
        step(txn_step::Step::Expire(expire)),
        step(txn_step::Step::Persist("c".into())),
    ];

    let service = found("90");
    let mut client = TransactionsClient::new(router(Arc::clone(&service)));
    let response = client.execute(request.clone()).await.unwrap().into_inner();
    assert!(response.succeeded);
    assert_eq!(response.version, Some(v1::Version::default()));
    assert_eq!(response.results[0].value, "90");
    let txn = debit().or_else(vec![
        TxnStep::new("b", Action::Append("x".into())),
        TxnStep::new("b", Action::Rename("c".into())),
        TxnStep::new("c", Action::SetExpiry(Expiry::AfterMs(5))),
        TxnStep::new("c", Action::SetExpiry(Expiry::Never)),
    ]);
    assert_eq!(
        *service.asked.lock().unwrap(),
        [Call::Execute(Execute::new(txn))]
    );

    request.then = vec![step(txn_step::Step::Expire(v1::StepExpire::default()))];
    let rejected = client.execute(request).await.unwrap_err();
    assert!(
        rejected
            .message()
            .starts_with("then[0]: specify exactly one"),
        "{rejected}"
    );
}

#[tokio::test]
async fn linearizable_get_is_atomic_and_any_other_reads_key_by_key() {
    let result = json!({"exists": true, "value": "v", "version": {"term": 3, "index": 41}});
    let item = Item {
        key: vec![0xff].into(),
        value: "v".into(),
        version: VERSION,
        expires_at: None,
    };
    for uri in ["/get", "/get?atomic=true"] {
        let service = recorder(Ok(Response::Page(Page {
            items: vec![item.clone()],
            ..Page::default()
        })));
        let response = post(&service, uri, json!({"keys_b64": ["/w==", "YQ=="]})).await;
        assert_eq!(
            json_of(response).await,
            json!({"results": [result, {"exists": false}]})
        );
        let round = |keys_only| {
            Call::GetGroup(GetGroup::new(vec!["a".into(), item.key.clone()], keys_only))
        };
        assert_eq!(*service.asked.lock().unwrap(), [round(false), round(true)]);
    }

    let service = holding("v".into());
    let keys: Vec<_> = (0..1_024).map(|nth| nth.to_string()).collect();
    let response = post(&service, "/get?consistency=lease", json!({"keys": keys})).await;
    assert_eq!(
        json_of(response).await["results"],
        json!(vec![result; 1_024])
    );
    let asked = service.asked.lock().unwrap();
    let get = |key: String| Call::Get(Get::new(key.into(), Consistency::Lease));
    assert_eq!(asked.len(), keys.len());
    assert!(keys.into_iter().all(|key| asked.contains(&get(key))));
}

#[tokio::test]
async fn get_of_many_keys_is_rejected_beyond_its_limits() {
    for (uri, body, status) in [
        ("/get", json!({"keys": []}), 400),
        ("/get", json!({"keys": ["a"], "keys_b64": ["YQ=="]}), 400),
        ("/get", json!({"keys_b64": ["%"]}), 400),
        (
            "/get?atomic=true&consistency=stale_ok",
            json!({"keys": ["a"]}),
            400,
        ),
        ("/get", json!({"keys": vec!["a"; 1_025]}), 413),
    ] {
        let service = holding("v".into());
        assert_eq!(post(&service, uri, body).await.status(), status, "{uri}");
        assert!(service.asked.lock().unwrap().is_empty());
    }
    let service = holding(vec![b'v'; 512 << 10].into());
    for (keys, status) in [(2, 200), (3, 413)] {
        let response = post(&service, "/get", json!({"keys": vec!["a"; keys]})).await;
        assert_eq!(response.status(), status);
    }
}

#[tokio::test]
async fn cut_answers_a_watch_cursor_and_the_time_of_each_group() {
    let position = GroupPosition::new(GroupId(0), LogIndex(5), WallMs(7));
    let service = recorder(Ok(Response::Cut(vec![position])));
    let get = |query| {
        Request::get(format!("/cut?{query}"))
            .body(Body::empty())
            .unwrap()
    };
    let cursor = cursor::format(&[(position.group, position.index)]);
    for (query, cut) in [
        ("kind=moment", Cut::Moment),
        ("kind=whole_transactions", Cut::WholeTransactions),
        ("kind=probe&prefix=a%2F", Cut::Probe("a/".into())),
    ] {
        let body = json_of(ask(&service, get(query)).await).await;
        assert_eq!(body, json!({"cursor": cursor, "times_ms": [7]}));
        assert_eq!(service.asked.lock().unwrap().pop(), Some(Call::Cut(cut)));
    }
    for query in ["", "kind=soon", "kind=moment&prefix=a"] {
        let error = error_of(ask(&service, get(query)).await).await;
        assert!(error.message.contains("kind=moment"), "{error}");
    }
    assert!(service.asked.lock().unwrap().is_empty());
}
