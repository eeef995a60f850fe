//! The engine of the gossip view: SWIM members that advance in ticks.
//!
//! **Invariant: a run is determined by its seed, its settings and its actions.** The page records
//! each tick, because this world is too large to copy for a rewind.

mod faults;
mod frame;
mod run;

use norikv_sim::gossip::{GossipSimulation, GossipViolation, Journal};
use norikv_types::Mono;
use serde::de::DeserializeOwned;
use wasm_bindgen::prelude::wasm_bindgen;

use self::faults::Faults;
use self::frame::{GossipSetup, GossipTick};
use self::run::{END_MS, GossipAct, GossipRun, TICK_MS};
use crate::json;

/// A cluster of SWIM members that all know each other at the start.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Gossip {
    run: GossipRun,
    simulation: GossipSimulation,
    faults: Faults,
    now_ms: u32,
    /// What happened in the last tick.
    journal: Journal,
}

#[wasm_bindgen]
impl Gossip {
    /// Starts a `GossipRun`, given as JSON.
    ///
    /// # Errors
    /// If a setting or an action is malformed or out of range.
    #[wasm_bindgen(constructor)]
    pub fn new(run: &str) -> Result<Self, String> {
        let run: GossipRun = parse(run)?;
        let config = run.config()?;
        Ok(Self {
            simulation: GossipSimulation::new(&config).map_err(|error| error.to_string())?,
            faults: Faults::new(&config),
            run,
            now_ms: 0,
            journal: Journal::default(),
        })
    }

    /// The `GossipSetup`, as JSON.
    #[must_use]
    pub fn setup(&self) -> String {
        json(&GossipSetup::new(&self.simulation, self.run.members))
    }

    /// Replaces the actions that are still to come by one `GossipAct`, given as JSON.
    ///
    /// # Errors
    /// If the action is malformed, out of range or in the past.
    pub fn act(&mut self, act: &str) -> Result<(), String> {
        let act: GossipAct = parse(act)?;
        act.check(self.run.members, self.now_ms)?;
        self.run.acts.retain(|earlier| earlier.at < self.now_ms);
        self.run.acts.push(act);
        Ok(())
    }

    /// Applies the actions that are due and runs one tick. Returns a `GossipTick` as JSON.
    pub fn tick(&mut self) -> String {
        let violation = self.advance().err();
        json(&GossipTick::new(
            &self.simulation,
            self.faults.take_news(),
            violation,
        ))
    }

    /// The changes of belief in the last tick. From the lowest bit up, each has the observer and
    /// the subject in 12 bits each, then the old and the new belief in 4 bits each.
    #[must_use]
    pub fn changes(&self) -> Vec<u32> {
        self.journal.changes.iter().map(frame::change).collect()
    }

    /// The packets of the last tick. From the lowest bit up, each has the sender and the recipient
    /// in 12 bits each, the kind in 4 bits, and a bit that is set if the packet was lost.
    #[must_use]
    pub fn packets(&self) -> Vec<u32> {
        self.journal.packets.iter().map(frame::packet).collect()
    }

    fn advance(&mut self) -> Result<(), GossipViolation> {
        self.journal = Journal::default();
        for act in self.run.acts.iter().filter(|act| act.at == self.now_ms) {
            self.faults.apply(*act, &mut self.simulation)?;
        }
        self.faults.cycle(self.now_ms, &mut self.simulation)?;
        self.now_ms = self.now_ms.saturating_add(TICK_MS);
        let until = Mono::from_nanos(u64::from(self.now_ms) * 1_000_000);
        self.journal = self.simulation.advance(until)?;
        Ok(())
    }
}

/// Replays a `GossipRun`, given as JSON. Returns the hash that the page shows at `at_ms`.
///
/// # Errors
/// If the run is malformed, or a member violates an invariant.
pub fn replay_gossip(run: &str, at_ms: u32) -> Result<String, String> {
    let mut gossip = Gossip::new(run)?;
    for _ in 0..at_ms.min(END_MS) / TICK_MS {
        gossip.advance().map_err(|error| error.to_string())?;
    }
    Ok(frame::hash(&gossip.simulation))
}

fn parse<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| format!("The run cannot be read: {error}."))
}

#[cfg(test)]
mod tests;
