//! Shows what its host gives it, with the imports of wasmCloud.

use wasip2::http::outgoing_handler;
use wasip2::http::types::{
    ErrorCode, Fields, IncomingRequest, OutgoingRequest, ResponseOutparam, Scheme,
};

use crate::http::answer;

mod bindings {
    wit_bindgen::generate!({
        inline: "
            package norikv:settings;
            world imports {
                import wasi:config/store@0.2.0-draft;
                import wasi:logging/logging@0.1.0-draft;
            }
            package wasi:config@0.2.0-draft {
                interface store {
                    variant error { upstream(string), io(string) }
                    get: func(key: string) -> result<option<string>, error>;
                    get-all: func() -> result<list<tuple<string, string>>, error>;
                }
            }
            package wasi:logging@0.1.0-draft {
                interface logging {
                    enum level { trace, debug, info, warn, error, critical }
                    log: func(level: level, context: string, message: string);
                }
            }",
        path: [],
        generate_all,
    });
}

use bindings::wasi::config::store;
use bindings::wasi::logging::logging::{Level, log};

struct Settings;

wasip2::http::proxy::export!(Settings);

impl wasip2::exports::http::incoming_handler::Guest for Settings {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let path = request.path_with_query().unwrap_or_default();
        if path == "/host" {
            let hosts = request.headers().get("host").join(&b',');
            return answer(out, String::from_utf8(hosts).map_err(|why| why.to_string()));
        }
        if let Some(authority) = path.strip_prefix("/forward?") {
            let text = forward(&request, authority);
            return answer(out, text.map_err(|why| format!("{why:?}")));
        }
        log(Level::Debug, "settings", "hidden");
        log(Level::Info, "settings", "two\nlines");
        let text = store::get_all().and_then(|all| Ok(format!("{all:?} {:?}", store::get("a")?)));
        answer(out, text.map_err(|why| format!("{why:?}")));
    }
}

/// Asks `authority` for `/host` with all headers of `request`, as a proxy would.
fn forward(request: &IncomingRequest, authority: &str) -> Result<String, ErrorCode> {
    let headers = Fields::from_list(&request.headers().entries());
    let outgoing = OutgoingRequest::new(headers.expect("the host gave these headers"));
    (outgoing.set_scheme(Some(&Scheme::Http)))
        .and_then(|()| outgoing.set_authority(Some(authority)))
        .and_then(|()| outgoing.set_path_with_query(Some("/host")))
        .or(Err(ErrorCode::HttpRequestUriInvalid))?;
    let pending = outgoing_handler::handle(outgoing, None)?;
    pending.subscribe().block();
    let response = pending
        .get()
        .expect("it is ready")
        .expect("the first call")?;
    let body = response.consume().expect("the first call");
    let stream = body.stream().expect("the first call");
    let mut text = Vec::new();
    while let Ok(part) = stream.blocking_read(4_096) {
        text.extend(part);
    }
    Ok(String::from_utf8_lossy(&text).into_owned())
}
