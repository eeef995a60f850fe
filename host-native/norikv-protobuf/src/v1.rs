//! `norikv.v1`: the code that `build.rs` generates from `proto/`.
#![expect(
    missing_docs,
    reason = "generated; documented in the files under `proto/`"
)]
#![cfg_attr(
    feature = "services",
    expect(
        unused_qualifications,
        clippy::allow_attributes,
        clippy::allow_attributes_without_reason,
        clippy::missing_errors_doc,
        reason = "generated"
    )
)]

include!(concat!(env!("OUT_DIR"), "/norikv.v1.rs"));
