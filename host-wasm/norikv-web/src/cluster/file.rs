//! Turns a scenario or a trace into the query of an address.

use norikv_sim::playback::Playback;
use norikv_sim::{Recording, SimConfig};
use serde::Serialize;
use tsify::Tsify;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::file::File;

#[derive(Serialize, Tsify)]
struct OpenedFile {
    query: Vec<(&'static str, String)>,
    /// For a trace: whether this build repeats it.
    comparison: Option<String>,
}

/// Returns an `OpenedFile` as JSON.
///
/// # Errors
/// When `bytes` is neither a trace nor a scenario that the page can show.
#[wasm_bindgen]
pub fn cluster_read_file(bytes: Vec<u8>) -> Result<String, String> {
    let (mut query, mut comparison) = (Vec::new(), None);
    let File {
        scenario,
        recording,
    } = File::parse(bytes)?;
    if let Some(recording) = recording {
        if recording.is_to_the_end() {
            query.push(("at", "end".into()));
        } else {
            query.push(("checks", "off".into()));
            query.push(("step", recording.steps().to_string()));
        }
        comparison = Some(compare(&recording));
        // The plan of such a run fills hundreds of kilobytes, and its seed says the same.
        let seed = recording.config().seed;
        if *recording.config() == SimConfig::standard(seed) {
            query.extend([("run", "swarm".into()), ("seed", seed.to_string())]);
            return Ok(crate::json(&OpenedFile { query, comparison }));
        }
    }
    Playback::open(&[("toml", &scenario)])?;
    query.push(("toml", scenario));
    Ok(crate::json(&OpenedFile { query, comparison }))
}

fn compare(recording: &Recording) -> String {
    let (recorded, here) = (recording.hash(), recording.run_again().trace_hash());
    if recorded == here {
        return "The replay matches the trace.".into();
    }
    let records = recording.record_count();
    let first = recording.first_difference().unwrap_or(records);
    format!(
        "The replay does not match: the trace ends with hash {recorded:016x}, but this build \
         produces {here:016x}. They diverge at record {first} of {records}."
    )
}
