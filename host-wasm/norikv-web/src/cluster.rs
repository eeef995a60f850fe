//! The cluster that the page plays, rewinds and forks.
//!
//! **Invariant: all state lies in linear memory, and JavaScript holds no pointer into it.** So a
//! copy of the memory between two calls is a keyframe.

mod event;
#[cfg(not(slim))]
mod file;
mod frame;
mod history;
mod message;

use std::cell::RefCell;

use norikv_sim::playback::{Focus, Moment, Playback, Query};
use norikv_types::{Mono, NodeId};
use wasm_bindgen::prelude::wasm_bindgen;

use self::event::RunEvent;
#[cfg(not(slim))]
pub use self::file::cluster_read_file;
use self::frame::ClusterFrame;
use crate::json;

struct Session {
    playback: Playback,
    focus: Focus,
    events: Vec<RunEvent>,
}

thread_local! {
    static SESSION: RefCell<Option<Session>> = const { RefCell::new(None) };
}

/// Opens the run of a query, given as a JSON list of names and values.
///
/// # Errors
/// When a parameter is wrong.
#[wasm_bindgen]
pub fn cluster_open(query: &str) -> Result<(), String> {
    let pairs: Vec<(String, String)> =
        serde_json::from_str(query).map_err(|error| error.to_string())?;
    let query: Vec<_> = pairs
        .iter()
        .map(|(name, value)| (&**name, &**value))
        .collect();
    Moment::of(&query)?;
    switch_rule_off(&query)?;
    let open = if cfg!(slim) {
        Playback::open_calm
    } else {
        Playback::open
    };
    SESSION.set(Some(Session {
        playback: open(&query)?,
        focus: Focus::default(),
        events: Vec::new(),
    }));
    Ok(())
}

/// Runs with `acts` for one slice towards `at_ms` or `steps`. Returns whether it has arrived.
///
/// # Errors
/// When no run is open, or when `acts` is malformed or changes the past.
#[wasm_bindgen]
pub fn cluster_run(
    acts: &str,
    at_ms: u32,
    steps: u32,
    group: u32,
    key: Option<u32>,
) -> Result<bool, String> {
    SESSION.with_borrow_mut(|session| {
        let Session {
            playback,
            focus,
            events,
        } = session.as_mut().ok_or(NOT_OPEN)?;
        if !playback.set_acts(acts)? {
            return Err("the actions would change the past; rewind first".into());
        }
        let mut goal = Moment::at_ms(at_ms.into());
        goal.steps = steps.into();
        (focus.group, focus.key) = (group, key);
        let has_arrived = playback.run(goal, *focus, SLICE_STEPS);
        events.extend(playback.take_events().into_iter().filter_map(RunEvent::new));
        Ok(has_arrived)
    })
}

/// Returns a `ClusterFrame` as JSON, with the events after the first `known`.
///
/// # Errors
/// When no run is open.
#[wasm_bindgen]
pub fn cluster_frame(known: usize) -> Result<String, String> {
    SESSION.with_borrow(|session| {
        let session = session.as_ref().ok_or(NOT_OPEN)?;
        Ok(json(&ClusterFrame::new(session, known)))
    })
}

fn switch_rule_off(query: &Query<'_>) -> Result<(), String> {
    let Some((_, name)) = query.iter().find(|pair| pair.0 == "mutant") else {
        return Ok(());
    };
    #[cfg(feature = "mutants")]
    if let Some(mutant) = norikv_types::Mutant::ALL
        .iter()
        .find(|it| it.name() == *name)
    {
        // The rule stays off as long as this instance of the module lives.
        Box::leak(Box::new(mutant.plant()));
        return Ok(());
    }
    Err(format!("this build has no mutant `{name}`"))
}

/// The page counts in milliseconds.
fn ms(at: Mono) -> f64 {
    at.as_nanos() as f64 / 1e6
}

fn ids(nodes: &[NodeId]) -> Vec<u64> {
    nodes.iter().map(|node| node.0).collect()
}

const NOT_OPEN: &str = "no run is open";
/// Short enough that the page can change its goal while the engine catches up.
const SLICE_STEPS: u64 = 1_500;
