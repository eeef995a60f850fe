//! An application of Spin's last SDK for WASI 0.2. It has the routes of `sdk7`.

use anyhow::Result;
use spin_sdk::http::{Request, Response, send};
use spin_sdk::key_value::Store;
use spin_sdk::{http_component, variables};

#[http_component]
async fn handle(request: Request) -> Response {
    match answer(&request).await {
        Ok(text) => Response::new(200, text),
        Err(why) => Response::new(500, format!("{why:?}")),
    }
}

async fn answer(request: &Request) -> Result<String> {
    let (store, argument) = (Store::open_default()?, request.query());
    Ok(match request.path() {
        "/count" => {
            let before = store.get(argument)?.unwrap_or_else(|| b"0".into());
            let count = (str::from_utf8(&before)?.parse::<u64>()? + 1).to_string();
            store.set(argument, count.as_bytes())?;
            count
        }
        "/delete" => {
            let existed = store.exists(argument)?;
            store.delete(argument)?;
            existed.to_string()
        }
        "/keys" => Store::open(argument)?.get_keys()?.join(","),
        "/variable" => variables::get(argument)?,
        "/env" => std::env::var(argument)?,
        "/fetch" => {
            let response: Response = send(Request::get(argument)).await?;
            response.status().to_string()
        }
        _ => request.uri().to_owned(),
    })
}
