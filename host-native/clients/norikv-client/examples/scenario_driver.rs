//! Lets the scenarios in `host-native/clients/scenarios` drive this client. Their README has the calls.
#![expect(clippy::print_stdout, reason = "the runner reads the answers there")]

use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;
use std::{env, fs, io};

use bytes::Bytes;
use norikv_client::{
    BearerToken, Change, Client, Config, Consistency, DeleteOptions, DeleteRangeOptions, Error,
    Expect, Expiry, KeyRange, Listing, Lock, PutOptions, Security, StepExpiry, Test, Txn, TxnStep,
    Watch, WatchEvent, Write,
};
use norikv_types::{LogIndex, Term, Version};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::{JoinSet, LocalSet};

const FRESH: Consistency = Consistency::Linearizable;

struct Driver {
    client: Client,
    watch: Option<Watch>,
    events: VecDeque<WatchEvent>,
    lock: Option<Lock>,
    signal_handlers: JoinSet<()>,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut driver = None;
    // This blocks no worker. Tokio's `stdin` would start threads, which the runner counts as leaks.
    for line in io::stdin().lines() {
        let call: Value = serde_json::from_str(&line?)?;
        let response = match (call["op"].as_str().unwrap_or_default(), &mut driver) {
            ("connect", slot) => {
                *slot = Some(Driver::new(connect(&call)?));
                json!({ "ok": null })
            }
            ("close", slot) => {
                *slot = None;
                json!({ "ok": null })
            }
            ("tasks", _) => json!({ "ok": Handle::current().metrics().num_alive_tasks() }),
            ("parallel", Some(driver)) => json!({ "ok": parallel(&driver.client, &call).await }),
            ("cancel", Some(driver)) => response(cancel(&driver.client, &call).await),
            (_, Some(driver)) => response(driver.answer(&call).await),
            (op, None) => panic!("{op:?} was called before `connect`"),
        };
        println!("{response}");
    }
    Ok(())
}

impl Driver {
    fn new(client: Client) -> Self {
        Self {
            client,
            watch: None,
            events: VecDeque::new(),
            lock: None,
            signal_handlers: JoinSet::new(),
        }
    }

    async fn answer(&mut self, call: &Value) -> Result<Value, Error> {
        let (client, key) = (&self.client, &bytes(&call["key"]));
        Ok(match call["op"].as_str().unwrap_or_default() {
            "get" => json!(client.read(key, FRESH).await?.map(|found| json!({
                "value": text(&found.value),
                "version": found.version.to_string(),
                "expires": found.ttl.is_some(),
            }))),
            "get_many" => get_many(client, call).await?,
            "put" => {
                let options = PutOptions::from(expect(call)).with_expiry(expiry(call));
                let version = client.put_with(key, bytes(&call["value"]), options).await?;
                json!(version.to_string())
            }
            "delete" => {
                let options = DeleteOptions::default().with_expect(expect(call));
                json!(client.remove(key, options).await?.existed)
            }
            "incr" => {
                let (sum, _) = client.increment(key, number(&call["by"])).await?;
                json!(sum.to_string())
            }
            "expire" | "persist" => json!(client.set_expiry(key, expiry(call)).await?.is_some()),
            "batch" => batch(client, call).await?,
            "scan" => scan(client, call).await?,
            "count" => json!(client.count(&range(call), FRESH).await?),
            "delete_range" => {
                let options = DeleteRangeOptions::default().with_all(call["confirm"] == true);
                json!(client.delete_range(&range(call), options).await?.keys)
            }
            "txn" => transaction(client, call).await?,
            "transfer" => json!(transfer(client, call).await?),
            "watch" => {
                let watch = self.watch.insert(client.watch(&bytes(&call["prefix"]), ""));
                self.events = watch.next().await?.events.into();
                Value::Null
            }
            "events" => self.events(count(&call["count"])).await?,
            "lock" => {
                let [ttl, wait] = ["ttl_ms", "wait_ms"].map(|name| millis(&call[name]));
                let lock = client.lock_within(key, "driver", ttl, wait).await?;
                json!(lock.map(|lock| self.lock.insert(lock).version().to_string()))
            }
            "unlock" => json!(self.lock.take().expect("a lock is held").release().await?),
            "on_signal" => {
                let (client, key) = (client.clone(), key.clone());
                let mut signals = signal(SignalKind::user_defined2()).expect("SIGUSR2 is allowed");
                self.signal_handlers.spawn(async move {
                    while signals.recv().await.is_some() {
                        client.increment(&key, 1).await.expect("the cluster is up");
                    }
                });
                Value::Null
            }
            other => panic!("no call is named {other:?}"),
        })
    }

    async fn events(&mut self, count: usize) -> Result<Value, Error> {
        let watch = self.watch.as_mut().expect("a watch has begun");
        while self.events.len() < count {
            self.events.extend(watch.next().await?.events);
        }
        let events = self.events.drain(..count).map(|event| match event.change {
            Change::Put { value, .. } => json!([text(&event.key), text(&value)]),
            Change::Delete => json!([text(&event.key), null]),
        });
        Ok(events.collect())
    }
}

fn connect(call: &Value) -> Result<Client, Box<dyn std::error::Error>> {
    let setting = |name: &str, variable: &str| match call[name].as_str() {
        Some(value) => Ok(value.to_owned()),
        None => env::var(variable),
    };
    let ca = fs::read_to_string(setting("ca", "NORIKV_CA")?)?;
    let token = BearerToken::parse(&setting("token", "NORIKV_TOKEN")?)?;
    let mut config = Config::new(setting("endpoints", "NORIKV_ENDPOINTS")?.split(','));
    if let Some(ms) = call.get("timeout_ms") {
        config.timeout = millis(ms);
    }
    if let Some(ms) = call.get("attempt_timeout_ms") {
        config.attempt_timeout = millis(ms);
    }
    let client = Client::secured(config, Security::trusting(&ca)?.with_token(token));
    Ok(if call["routing"] == false {
        client.without_routing()
    } else {
        client
    })
}

/// Runs all `calls` concurrently, and returns their responses in order.
async fn parallel(client: &Client, call: &Value) -> Vec<Value> {
    let tasks = LocalSet::new();
    let mut handles = Vec::new();
    for call in items(&call["calls"]) {
        let (mut driver, call) = (Driver::new(client.clone()), call.clone());
        handles.push(tasks.spawn_local(async move { response(driver.answer(&call).await) }));
    }
    tasks.await;
    let mut responses = Vec::new();
    for handle in handles {
        responses.push(handle.await.expect("a call does not panic"));
    }
    responses
}

/// Runs `calls` in order, and drops the future when it suspends for the `at`-th time. Returns
/// whether that happened before the calls finished.
async fn cancel(client: &Client, call: &Value) -> Result<Value, Error> {
    let mut work = Box::pin(async {
        let mut driver = Driver::new(client.clone());
        for call in items(&call["calls"]) {
            driver.answer(call).await?;
        }
        Ok::<_, Error>(json!(false))
    });
    let mut polls_left = count(&call["at"]);
    poll_fn(|context| {
        polls_left -= 1;
        match work.as_mut().poll(context) {
            Poll::Pending if polls_left == 0 => Poll::Ready(Ok(json!(true))),
            poll => poll,
        }
    })
    .await
}

async fn get_many(client: &Client, call: &Value) -> Result<Value, Error> {
    let keys = Vec::from_iter(items(&call["keys"]).map(bytes));
    let found = if call["atomic"] == true {
        client.get_atomic(&keys).await?
    } else {
        client.get_many(&keys, FRESH).await?
    };
    let values = found.iter().map(|item| Some(text(&item.as_ref()?.value)));
    Ok(values.collect())
}

async fn batch(client: &Client, call: &Value) -> Result<Value, Error> {
    let writes = items(&call["writes"]).map(|write| match &write[1] {
        Value::Null => Write::delete(bytes(&write[0])),
        value => Write::put(bytes(&write[0]), bytes(value)),
    });
    let answers = match client.batch(writes.collect()).await {
        Err(Error::Batch { results }) => results,
        answers => answers?,
    };
    let outcome = |answer: &Result<_, _>| answer.as_ref().map_or_else(code, |_| "ok".into());
    Ok(answers.iter().map(outcome).collect())
}

async fn scan(client: &Client, call: &Value) -> Result<Value, Error> {
    let (range, mut listing) = (range(call), Listing::default());
    (listing.bounds, listing.reverse) = (range.bounds, call["reverse"] == true);
    let mut scan = client.scan_all(&range.prefix, FRESH).with_listing(listing);
    let page = call["page"].as_u64().and_then(|page| page.try_into().ok());
    let mut entries = Vec::new();
    while let Some(items) = scan.next(page.unwrap_or(1_000)).await? {
        if entries.is_empty() && !call["writes"].is_null() {
            batch(client, call).await?;
        }
        entries.extend(items.iter().map(|it| [text(&it.key), text(&it.value)]));
    }
    Ok(json!(entries))
}

async fn transaction(client: &Client, call: &Value) -> Result<Value, Error> {
    let step = |step: &Value| match (step[0].as_str(), bytes(&step[1])) {
        (Some("get"), key) => TxnStep::get(key),
        (Some("put"), key) => TxnStep::put(key, bytes(&step[2]), StepExpiry::Never),
        (Some("delete"), key) => TxnStep::delete(key),
        (Some("incr"), key) => TxnStep::increment(key, number(&step[2])),
        (other, _) => panic!("no step is named {other:?}"),
    };
    let [then, otherwise] = ["then", "else"].map(|name| items(&call[name]).map(step).collect());
    let txn = items(&call["compare"]).fold(Txn::new(then).or_else(otherwise), |txn, compare| {
        let test = match &compare[1] {
            Value::Null => Test::Absent,
            value => Test::Value(bytes(value)),
        };
        txn.when(bytes(&compare[0]), test)
    });
    let done = client.execute(&txn).await?;
    let values = Vec::from_iter(done.results.iter().map(|it| it.value.as_deref().map(text)));
    Ok(json!({ "succeeded": done.succeeded, "values": values }))
}

async fn transfer(client: &Client, call: &Value) -> Result<bool, Error> {
    let (source, target) = (bytes(&call["source"]), bytes(&call["target"]));
    let amount = number(&call["amount"]);
    let balance = |value: Option<Bytes>| value.map_or(0, |it| number(&text(&it).into()));
    let moved = client.run(async |tx| {
        let left = balance(tx.get(&source).await?) - amount;
        let sum = balance(tx.get(&target).await?) + amount;
        if left >= 0 {
            tx.put(&source, left.to_string());
            tx.put(&target, sum.to_string());
        }
        Ok(left >= 0)
    });
    moved.await
}

fn response(result: Result<Value, Error>) -> Value {
    match result {
        Ok(value) => json!({ "ok": value }),
        Err(error) => {
            json!({ "error": { "code": code(&error), "applied": error.applied().as_str() } })
        }
    }
}

fn code(error: &Error) -> String {
    match error {
        Error::Refused(body) => body.code.code().to_owned(),
        Error::Unreachable { .. } | Error::Unanswered { .. } => "unreachable".to_owned(),
        other => other.to_string(),
    }
}

fn range(call: &Value) -> KeyRange {
    let mut range = KeyRange::prefix(bytes(&call["prefix"]));
    range.bounds.from = call.get("start").map(bytes);
    range.bounds.to = call.get("end").map(bytes);
    range
}

fn expect(call: &Value) -> Expect {
    match call["if_version"]
        .as_str()
        .and_then(|it| it.split_once('-'))
    {
        Some((term, index)) => Expect::Version(Version {
            term: Term(term.parse().expect("a term is a number")),
            index: LogIndex(index.parse().expect("an index is a number")),
        }),
        None if call["if_absent"] == true => Expect::Absent,
        None => Expect::Any,
    }
}

fn expiry(call: &Value) -> Expiry {
    (call.get("ttl_ms")).map_or(Expiry::Never, |ms| Expiry::After(millis(ms)))
}

fn millis(ms: &Value) -> Duration {
    Duration::from_millis(ms.as_u64().expect("a time is a number"))
}

fn count(count: &Value) -> usize {
    serde_json::from_value(count.clone()).expect("a count is a number")
}

fn number(decimal: &Value) -> i64 {
    let parsed = decimal.as_str().and_then(|it| it.parse().ok());
    parsed.expect("a number is a decimal string")
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn bytes(latin1: &Value) -> Bytes {
    let characters = latin1.as_str().unwrap_or_default().chars();
    (characters.map(|it| u8::try_from(it).expect("a character is one byte"))).collect()
}

fn text(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}
