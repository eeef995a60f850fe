//! Writes a program that uses the whole public API of a release. `cargo xtask compat --generate`
//! runs it.
//!
//! **Invariant: no public item is dropped silently.** It is in the program, or `coverage.txt` lists
//! it with the reason.
//!
//! The arguments are the folder of rustdoc's JSON, the folder to write, and the crates. The output
//! is the third-party crates that the program names, one on each line.
#![forbid(unsafe_code)]

mod api;
mod data;
mod foreign;
mod functions;
mod impls;
mod items;
mod params;
mod program;
mod syntax;
mod traits;

use std::path::Path;
use std::{env, fs};

use anyhow::{Result, bail};

use crate::api::Api;
use crate::program::{Coverage, Program};
use crate::syntax::Syntax;

fn main() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [json, folder, crates @ ..] = &*arguments else {
        bail!("usage: compat-generator JSON_FOLDER PROGRAM_FOLDER CRATE...");
    };
    let folder = Path::new(folder);
    let api = Api::read(Path::new(json), crates)?;
    let mut coverage = Coverage::default();
    for library in &api.libraries {
        let mut program = Program::new(&mut coverage);
        items::write(&mut program, &api, library);
        impls::write(&mut program, &Syntax::new(&api, library));
        fs::write(folder.join(format!("{}.rs", library.package)), program.text)?;
    }
    fs::write(folder.join("coverage.txt"), coverage.to_string())?;
    for name in api.third_parties.take() {
        println!("{name}");
    }
    Ok(())
}
