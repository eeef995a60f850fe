//! An application of Spin's SDK for WASI 0.3. The query is the argument of each route.

use anyhow::Result;
use spin_sdk::http::body::stream;
use spin_sdk::http::{IntoResponse, Request, Response, StatusCode, box_body, get};
use spin_sdk::key_value::Store;
use spin_sdk::wasip3::clocks::monotonic_clock::wait_for;
use spin_sdk::{http_service, variables};

#[http_service]
async fn handle(request: Request) -> impl IntoResponse {
    let (status, text) = match answer(&request).await {
        Ok(text) => (StatusCode::OK, text),
        Err(why) => (StatusCode::INTERNAL_SERVER_ERROR, format!("{why:?}")),
    };
    let (mut sender, body) = stream::<String>();
    sender.try_send(text).expect("the channel is empty");
    if request.uri().path() == "/trap-in-body" {
        spin_sdk::wasip3::spawn(async move {
            let _unfinished = sender;
            wait_for(100_000_000).await;
            std::process::abort();
        });
    }
    let mut response = Response::new(box_body(body));
    *response.status_mut() = status;
    response
}

async fn answer(request: &Request) -> Result<String> {
    let store = Store::open_default().await?;
    let argument = request.uri().query().unwrap_or_default();
    Ok(match request.uri().path() {
        "/count" => {
            let before = store.get(argument).await?.unwrap_or_else(|| b"0".into());
            let count = (str::from_utf8(&before)?.parse::<u64>()? + 1).to_string();
            store.set(argument, &count).await?;
            count
        }
        "/delete" => {
            let existed = store.exists(argument).await?;
            store.delete(argument).await?;
            existed.to_string()
        }
        "/keys" => {
            let keys = Store::open(argument).await?.get_keys().await;
            keys.collect().await?.join(",")
        }
        "/write-later" => {
            spin_sdk::wasip3::spawn(async move {
                wait_for(500_000_000).await;
                store.set("later", "").await.expect("the store has room");
            });
            String::new()
        }
        "/variable" => variables::get(argument).await?,
        "/env" => std::env::var(argument)?,
        "/fetch" => get(argument).await?.status().as_u16().to_string(),
        _ => request.uri().to_string(),
    })
}
