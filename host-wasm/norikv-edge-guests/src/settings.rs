//! Logs its configuration, with the imports of wasmCloud.

use wasip2::http::types::{IncomingRequest, ResponseOutparam};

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
    fn handle(_request: IncomingRequest, out: ResponseOutparam) {
        log(Level::Debug, "settings", "hidden");
        log(Level::Info, "settings", "two\nlines");
        let text = store::get_all().and_then(|all| Ok(format!("{all:?} {:?}", store::get("a")?)));
        answer(out, text.map_err(|why| format!("{why:?}")));
    }
}
