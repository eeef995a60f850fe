//! Generates the messages and services of `proto/`, and the descriptors that reflection serves.

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

const FILES: [&str; 4] = [
    CLOSED[0],
    CLOSED[1],
    "norikv/v1/keys.proto",
    "norikv/v1/txn.proto",
];
/// The files whose messages were released as exhaustive structs. A new field there breaks every literal
/// that does not end in `..Default::default()`.
const CLOSED: [&str; 2] = ["norikv/v1/kv.proto", "norikv/v1/cluster.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut schema = protox::Compiler::new(["proto"])?;
    // With the comments, which `grpcurl describe` shows.
    schema.include_source_info(true).include_imports(true);
    schema.open_files(FILES)?;
    let out = env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?;
    let descriptors = PathBuf::from(out).join("descriptors");
    fs::write(descriptors, schema.encode_file_descriptor_set())?;
    let mut messages = prost_build::Config::new();
    messages.bytes(["."]);
    let files = schema.file_descriptor_set();
    for file in files
        .file
        .iter()
        .filter(|file| !CLOSED.contains(&file.name()))
    {
        for message in &file.message_type {
            let path = format!(".{}.{}", file.package(), message.name());
            messages.message_attribute(&path, "#[non_exhaustive]");
            messages.enum_attribute(&path, "#[non_exhaustive]");
        }
    }
    #[cfg(feature = "services")]
    messages.service_generator(
        tonic_prost_build::configure()
            .build_transport(false)
            .service_generator(),
    );
    messages.compile_fds(files)?;
    Ok(())
}
