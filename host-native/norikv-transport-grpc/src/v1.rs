//! `norikv.v1`: the messages, server traits and clients that `build.rs` generates from `proto/`.
#![expect(
    missing_docs,
    unused_qualifications,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    clippy::missing_errors_doc,
    reason = "generated; documented in the files under `proto/`"
)]

tonic::include_proto!("norikv.v1");

/// The schema as a serialised `FileDescriptorSet`.
pub(crate) const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors"));
