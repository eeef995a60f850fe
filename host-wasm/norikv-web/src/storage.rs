//! The storage view: one store with its log on a simulated disk, under a steady load.
//!
//! **Invariant: a moment depends only on the seed, the actions and the time.** Time moves in whole
//! ticks, and looking changes nothing.

mod action;
mod event;
mod faults;
mod frame;
mod keys;
mod ledger;
mod log;
mod machine;
mod read;
mod recovery;

use wasm_bindgen::prelude::wasm_bindgen;

use self::action::{ACTS_MAX, Act};
use self::frame::StoreFrame;
use self::machine::{END_MS, Machine, TICK_MS};
use crate::json;

/// A run of the storage view. It only goes forwards; to go back, make a new one.
#[wasm_bindgen]
#[derive(Debug)]
pub struct StorageWorld {
    machine: Machine,
    acts: Vec<Act>,
    /// How many of `acts` lie in the past.
    done: usize,
    /// Why a planned action could not be done.
    skipped: Option<String>,
}

#[wasm_bindgen]
impl StorageWorld {
    /// A filled store at time 0. `acts` is a list such as `500.get.fig-03_1000.tear`.
    ///
    /// # Errors
    /// The seed or an action cannot be read.
    #[wasm_bindgen(constructor)]
    pub fn new(seed: &str, acts: &str) -> Result<Self, String> {
        let Ok(seed) = seed.parse() else {
            return Err(format!(
                "The seed must be a whole number below 2^64, not \"{seed}\"."
            ));
        };
        let mut world = Self {
            acts: Act::parse_list(acts)?,
            machine: Machine::new(seed).map_err(|error| error.to_string())?,
            done: 0,
            skipped: None,
        };
        world.do_planned();
        Ok(world)
    }

    /// Runs to `to_ms`, or to the next event of the kind `until` if that comes first; returns
    /// whether it did. `any` is every kind but `acknowledged`, and the empty name is none.
    ///
    /// # Errors
    /// There is no such kind.
    pub fn advance(&mut self, to_ms: u32, until: &str) -> Result<bool, String> {
        event::check_name(until)?;
        while self.machine.now + TICK_MS <= to_ms.min(END_MS) {
            let seen = self.machine.events.len();
            self.machine.tick();
            self.do_planned();
            if self.machine.events[seen..]
                .iter()
                .any(|event| event.is(until))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Does `action` now, and forgets the actions that were planned for later.
    ///
    /// # Errors
    /// The action cannot be read, or is not possible now. Nothing changed.
    pub fn act(&mut self, action: &str) -> Result<(), String> {
        if self.done >= ACTS_MAX {
            return Err(action::too_many());
        }
        let act = Act::parse(&format!("{}.{action}", self.machine.now))?;
        self.machine.apply(&act.action)?;
        self.acts.truncate(self.done);
        self.acts.push(act);
        self.done += 1;
        Ok(())
    }

    /// The past and the planned actions, as [`new`](Self::new) takes them.
    #[must_use]
    pub fn acts(&self) -> String {
        let texts: Vec<&str> = self.acts.iter().map(|act| act.text.as_str()).collect();
        texts.join("_")
    }

    /// The time in milliseconds.
    #[must_use]
    pub fn now(&self) -> u32 {
        self.machine.now
    }

    /// A hash of the time, the disk and the answers of the store.
    #[must_use]
    pub fn hash(&self) -> String {
        self.machine.hash()
    }

    /// This moment, as the JSON of a `StoreFrame`.
    #[must_use]
    pub fn frame(&self) -> String {
        json(&StoreFrame::of(&self.machine, self.skipped.clone()))
    }

    /// The events after the first `known`, as a JSON list of `StoreEvent`.
    #[must_use]
    pub fn events(&self, known: usize) -> String {
        json(&self.machine.events.get(known..).unwrap_or_default())
    }

    /// The keys that are written, by rank, as a JSON list.
    #[must_use]
    pub fn keys(&self) -> String {
        json(&self.machine.keys.0)
    }

    fn do_planned(&mut self) {
        let now = self.machine.now;
        while let Some(act) = self.acts.get(self.done).filter(|act| act.at <= now) {
            if let Err(reason) = self.machine.apply(&act.action) {
                self.skipped = Some(format!("The action \"{}\" was skipped. {reason}", act.text));
            }
            self.done += 1;
        }
    }
}

#[cfg(test)]
mod tests;
