//! Recognises the dumps of Consul and etcd.

use std::io::Cursor;

use crate::import::frame::{Frames, Framing, Json, Position};
use crate::records::Dump;

/// The store that seems to have written `text`.
pub(super) fn guess(text: &[u8]) -> Option<Dump> {
    if has_envelope(text) {
        return Some(Dump::Etcd);
    }
    let framing = Framing::Json(Json::default());
    let first = Frames::new(Cursor::new(text), framing, b'\n', Position::START).next();
    Dump::of_record(&first.ok()??.bytes?)
}

/// Whether `text` begins like an answer of etcd. `jq --sort-keys` puts `count` first.
pub(super) fn has_envelope(text: &[u8]) -> bool {
    let squeezed = text.iter().filter(|byte| !byte.is_ascii_whitespace());
    let start: Vec<u8> = squeezed.take(64).copied().collect();
    let has = |part: &[u8]| start.windows(part.len()).any(|window| window == part);
    start.starts_with(br#"{"kvs":["#)
        || start.starts_with(br#"{"header":{"cluster_id""#)
        || start.starts_with(br#"{"header":{"revision""#)
        || start.starts_with(br#"{"header":{}"#)
        || start.starts_with(br#"{"count":"#) && has(br#","header":{"#)
}

/// The advice for a dump that is imported in another format.
pub(super) fn advice(dump: Dump) -> String {
    let store = match dump {
        Dump::Consul => "Consul",
        Dump::Etcd => "etcd",
    };
    let format = dump.format();
    format!("this looks like a dump of {store} with values in base64, which is --format {format}")
}
