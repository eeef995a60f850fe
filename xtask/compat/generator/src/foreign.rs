//! Public paths of items from the standard library and from third-party crates.
//!
//! Rustdoc gives only the path of the definition, such as `bytes::bytes::Bytes`. Most crates
//! re-export an item at their root, and the standard library does so one module down. [`MODULES`]
//! has the exceptions. A wrong path does not compile, so the generation reports it.

/// A path that a user can write for the item defined at `definition`.
pub(crate) fn public_path(definition: &[String]) -> String {
    let mut segments: Vec<&str> = definition.iter().map(String::as_str).collect();
    if ["core", "alloc"].contains(&segments[0]) {
        segments[0] = "std";
    }
    let (name, whole) = (segments[segments.len() - 1], segments.join("::"));
    let is_inside = |module: &str| format!("{whole}::").starts_with(&format!("{module}::"));
    let path = match MODULES.iter().find(|(defined, _)| is_inside(defined)) {
        Some((_, public)) => format!("{public}::{name}"),
        None if segments[0] == "std" => format!("std::{}::{name}", segments[1]),
        None => format!("{}::{name}", segments[0]),
    };
    if PRELUDE.contains(&&*path) {
        return name.to_owned();
    }
    path
}

/// Whether the item's crate says that it may change in any release.
pub(crate) fn is_internal(definition: &[String]) -> bool {
    let path = definition.join("::");
    INTERNAL.iter().any(|module| path.starts_with(module))
}

/// What `#[wasm_bindgen]` implements for its own use.
const INTERNAL: [&str; 3] = [
    "wasm_bindgen::__rt::",
    "wasm_bindgen::convert::",
    "wasm_bindgen::describe::",
];

/// The start of a definition's path, and the public module that has the item. The first match counts.
const MODULES: &[(&str, &str)] = &[
    ("std::sync::atomic", "std::sync::atomic"),
    ("std::sync::mpsc", "std::sync::mpsc"),
    ("axum_core::body", "axum::body"),
    ("axum_core::extract", "axum::extract"),
    ("clap_builder", "clap"),
    ("futures_core", "futures"),
    ("http_body", "tonic::codegen"),
    (
        "opentelemetry_proto::proto::tonic::trace::v1",
        "opentelemetry_proto::tonic::trace::v1",
    ),
    ("prost::encoding", "prost::encoding"),
    ("serde_core::de::DeserializeOwned", "serde::de"),
    ("serde_core", "serde"),
    ("tokio::io", "tokio::io"),
    ("tokio::net", "tokio::net"),
    ("tokio::runtime", "tokio::runtime"),
    ("tokio::sync::broadcast", "tokio::sync::broadcast"),
    ("tokio::sync::mpsc", "tokio::sync::mpsc"),
    ("tokio::sync::oneshot", "tokio::sync::oneshot"),
    ("tokio::sync::watch", "tokio::sync::watch"),
    ("tonic::body", "tonic::body"),
    ("tonic::client", "tonic::client"),
    ("tonic::codec", "tonic::codec"),
    ("tonic::codegen", "tonic::codegen"),
    ("tonic::server", "tonic::server"),
    ("tonic::service::interceptor", "tonic::service::interceptor"),
    ("tower_service", "tonic::codegen"),
    ("wasmtime::runtime::component", "wasmtime::component"),
    ("wasmtime_internal_core", "wasmtime"),
];

/// Items that the program names without a path, to stay short.
const PRELUDE: &[&str] = &[
    "std::boxed::Box",
    "std::clone::Clone",
    "std::cmp::Eq",
    "std::cmp::Ord",
    "std::cmp::PartialEq",
    "std::cmp::PartialOrd",
    "std::convert::AsRef",
    "std::convert::From",
    "std::convert::Into",
    "std::default::Default",
    "std::fmt::Debug",
    "std::marker::Copy",
    "std::marker::Send",
    "std::marker::Sized",
    "std::marker::Sync",
    "std::marker::Unpin",
    "std::option::Option",
    "std::panic::RefUnwindSafe",
    "std::panic::UnwindSafe",
    "std::result::Result",
    "std::string::String",
    "std::vec::Vec",
];

/// Imports the items of [`PRELUDE`] that Rust's own prelude lacks.
pub(crate) const IMPORTS: &str = "use std::{fmt::Debug, panic::{RefUnwindSafe, UnwindSafe}};";
