//! One simulated cluster, under a page's control.

use core::time::Duration;

use norikv_sim::{Simulation, View};
use norikv_types::NodeId;
use serde::Serialize;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::json;
use crate::run::{Run, RunView};

/// A cluster that a page displays and injects faults into. Its behaviour depends only on the run,
/// the page's calls, and the step at which each call is made.
#[wasm_bindgen]
#[derive(Debug)]
pub struct World {
    simulation: Simulation,
    run: Run,
    /// The view of the cluster at the step that violated an invariant.
    broken: Option<View>,
}

/// The data of one frame of the page: the view of the cluster and the state of the run.
#[derive(Debug, Serialize)]
struct Frame<'a> {
    #[serde(flatten)]
    view: &'a View,
    run: RunView<'a>,
}

#[wasm_bindgen]
impl World {
    /// Creates a fault-free cluster of `nodes` nodes that have just started. See
    /// [`SimConfig::demo`].
    ///
    /// # Panics
    /// When `nodes` is 0 or above 9.
    ///
    /// [`SimConfig::demo`]: norikv_sim::SimConfig::demo
    #[wasm_bindgen(constructor)]
    #[must_use]
    pub fn new(seed: u64, nodes: u32) -> Self {
        assert!(
            (1..=NODES_MAX).contains(&nodes),
            "a page shows 1 to 9 nodes"
        );
        Self::with(Run::cluster(seed, nodes))
    }

    /// Starts the standard randomised run for `seed`. It is the same run as in
    /// [`run_seed`](crate::run_seed), but can be executed step by step.
    #[must_use]
    pub fn of_seed(seed: u64) -> Self {
        Self::with(Run::seed(seed))
    }

    /// Starts the run that a file describes. The file is a scenario (TOML) or a recorded trace.
    ///
    /// # Errors
    /// When `bytes` is neither a scenario nor a trace, or when the page cannot show the run.
    pub fn open(bytes: Vec<u8>) -> Result<Self, String> {
        Run::open(bytes).map(Self::with)
    }

    fn with(run: Run) -> Self {
        Self {
            simulation: Simulation::new(run.config.clone()),
            run,
            broken: None,
        }
    }

    /// Takes up to `count` steps and returns how many were taken. If fewer were taken, the run has
    /// ended and has been checked.
    pub fn step(&mut self, count: u32) -> u32 {
        (0..count)
            .take_while(|_| self.step_once())
            .fold(0, |taken, _| taken + 1)
    }

    /// Advances virtual time by `micros` microseconds, or by less if that would take more than
    /// `steps_max` steps.
    pub fn advance(&mut self, micros: u32, steps_max: u32) {
        let until = self.simulation.now() + Duration::from_micros(micros.into());
        for _ in 0..steps_max {
            if !self.run.is_due(&mut self.simulation)
                && self.simulation.next_at().is_some_and(|at| at > until)
            {
                self.simulation.run_until(until);
                return;
            }
            if !self.step_once() {
                return;
            }
        }
    }

    /// Whether the run has ended, or has stopped at an invariant violation.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.run.is_over()
    }

    /// The progress of the run, from 0 to 1. Always 0 for an endless run.
    #[must_use]
    pub fn done(&self) -> f64 {
        f64::from(self.run.done_ppm(&self.simulation).unwrap_or(0)) / 1e6
    }

    fn step_once(&mut self) -> bool {
        if self.run.is_over() {
            return false;
        }
        let stepped = !self.run.is_due(&mut self.simulation) && self.simulation.step().is_some();
        let broken = self.simulation.violation().is_some();
        if broken {
            self.broken = Some(self.simulation.view());
        }
        if broken || !stepped {
            self.run.finish(&mut self.simulation);
        }
        stepped
    }

    /// Kills a node's process. Its disks keep their contents.
    pub fn kill(&mut self, node: u32) {
        self.simulation.kill(id(node));
    }

    /// Cuts a node's power. Unsynced writes are lost or torn.
    pub fn cut_power(&mut self, node: u32) {
        self.simulation.cut_power(id(node));
    }

    /// Starts a node's process again.
    pub fn restart(&mut self, node: u32) {
        self.simulation.restart(id(node));
    }

    /// Cuts every link between the listed nodes and the others.
    pub fn partition(&mut self, side: &[u32]) {
        let all = 1..=self.run.config.nodes;
        let (here, there): (Vec<u32>, Vec<u32>) = all.partition(|node| side.contains(node));
        let here: Vec<NodeId> = here.into_iter().map(id).collect();
        let there: Vec<NodeId> = there.into_iter().map(id).collect();
        self.simulation.partition(&[&here, &there]);
    }

    /// Restores every link.
    pub fn heal(&mut self) {
        self.simulation.heal();
    }

    /// Writes a key on behalf of the page's visitor. The result appears in the events of a later
    /// frame.
    pub fn put(&mut self, key: &str, value: &str) {
        self.simulation.put(key.as_bytes(), value.as_bytes());
    }

    /// Returns the state of the cluster and the events since the last frame, as a
    /// [`View`](norikv_sim::View) in UTF-8 JSON. The additional field `run` describes the run, its
    /// progress and its result. After an invariant violation, every frame shows the state at the
    /// step of the violation.
    #[must_use]
    pub fn frame(&mut self) -> Vec<u8> {
        let run = self.run.view(&self.simulation);
        let bytes = |view: &View| json(&Frame { view, run }).into_bytes();
        let Some(broken) = &mut self.broken else {
            return bytes(&self.simulation.view());
        };
        let frame = bytes(broken);
        broken.events.clear();
        broken.events_dropped = 0;
        frame
    }

    /// The number of steps taken so far.
    #[must_use]
    pub fn steps(&self) -> u64 {
        self.simulation.steps()
    }

    /// The trace hash so far: sixteen hexadecimal digits.
    #[must_use]
    pub fn trace_hash(&self) -> String {
        format!("{:016x}", self.simulation.trace_hash())
    }
}

fn id(node: u32) -> NodeId {
    NodeId(node.into())
}

/// Maximum number of nodes that a page can show.
pub(crate) const NODES_MAX: u32 = 9;

#[cfg(test)]
mod tests;
