//! Prints the hash that the page's gossip view must show for a run at a time.
//!
//! `replay_gossip '{"seed":"1","members":50,"lifeguard":true,"acts":[]}' 5000`

use std::error::Error;
use std::io::{Write, stdout};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [run, at_ms] = arguments.as_slice() else {
        return Err("usage: replay_gossip RUN_AS_JSON MILLISECONDS".into());
    };
    let hash = norikv_web::replay_gossip(run, at_ms.parse()?)?;
    Ok(writeln!(stdout(), "{hash}")?)
}
