//! Prints the store in a directory as lines `key=value`, then `ready`. Then it stores such lines from
//! standard input, and keeps the store open until that ends. Any other line flushes.

use std::error::Error;
use std::io::{Write, stdin, stdout};

use nori_lsm::{Lsm, Options};

fn main() -> Result<(), Box<dyn Error>> {
    let path = std::env::args_os().nth(1).ok_or("usage: directory PATH")?;
    let store = Lsm::open(path, Options::default())?;
    let mut out = stdout().lock();
    for entry in store.range(..) {
        let (key, value) = entry?;
        out.write_all(&[&key[..], b"=", &value, b"\n"].concat())?;
    }
    writeln!(out, "ready")?;
    for line in stdin().lines() {
        match line?.split_once('=') {
            Some((key, value)) => drop(store.put(key.as_bytes(), value.as_bytes())?),
            None => store.flush()?,
        }
    }
    Ok(store.close()?)
}
