//! Fails in the way that the path of the request names.

use wasip2::clocks::monotonic_clock;
use wasip2::http::types::{IncomingRequest, ResponseOutparam};

use crate::http::answer;

mod bindings {
    wit_bindgen::generate!({ path: "wit/draft.wit", world: "imports" });
}

use bindings::wasi::keyvalue::{batch, store};

struct Faults;

wasip2::http::proxy::export!(Faults);

impl wasip2::exports::http::incoming_handler::Guest for Faults {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        match request.path_with_query().as_deref() {
            Some("/loop") => loop {
                std::hint::black_box(&request);
            },
            Some("/sleep") => monotonic_clock::subscribe_duration(3_600_000_000_000).block(),
            Some("/trap") => panic!("as it was told"),
            Some("/memory") => {
                let mut taken = Vec::new();
                loop {
                    taken.push(vec![1_u8; 1 << 20]);
                }
            }
            Some("/silent") => return,
            Some("/many") => return answer(out, read_too_much().map_err(|why| why.to_string())),
            _ => {}
        }
        answer(out, Ok("well\n".to_owned()));
    }
}

/// Asks for one value so often that the answer would have 200 MiB.
fn read_too_much() -> Result<String, store::Error> {
    let bucket = store::open("")?;
    bucket.set("large", &vec![7; 512 << 10])?;
    let values = batch::get_many(&bucket, &vec!["large".to_owned(); 400])?;
    Ok(format!("{} values\n", values.len()))
}
