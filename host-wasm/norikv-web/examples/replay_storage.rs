//! Prints the hash of a moment of the storage view: `replay_storage SEED ACTS AT_MS`.

use std::error::Error;
use std::io::{Write, stdout};

use norikv_web::StorageWorld;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [seed, acts, at] = arguments.as_slice() else {
        return Err("usage: replay_storage SEED ACTS AT_MS".into());
    };
    let mut world = StorageWorld::new(seed, acts)?;
    world.advance(at.parse()?, "")?;
    Ok(writeln!(stdout(), "{}", world.hash())?)
}
