//! A simulation run: its source, its end condition and its result.
//!
//! **Invariant: a finite run is checked once, at the same step as on every other host.** The number
//! of steps that the page takes at a time does not matter.

mod recorded;

use norikv_sim::{Scenario, SimConfig, Simulation};
use norikv_types::Mono;
use serde::Serialize;

use crate::broken::Broken;
use crate::file::File;
use crate::world::NODES_MAX;
use recorded::Recorded;

/// The configuration and state of the run that a [`World`](crate::World) executes.
#[derive(Debug)]
pub(crate) struct Run {
    pub(crate) config: SimConfig,
    kind: RunKind,
    note: String,
    goal: Goal,
    over: bool,
    broken: Option<Broken>,
    recorded: Option<Recorded>,
}

/// The source of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RunKind {
    /// A fault-free cluster into which the page's visitor injects faults.
    Cluster,
    /// The standard randomised configuration (the swarm) for a seed.
    Seed,
    /// A scenario file.
    Scenario,
    /// A trace file.
    Trace,
}

/// When a run ends.
#[derive(Debug, Clone, Copy)]
enum Goal {
    /// Never.
    None,
    /// After the plan, which ends at this time. The cluster is then allowed to settle, and the
    /// final checks run.
    Verdict(Mono),
    /// After this many steps.
    Steps(u64),
}

/// The state of a run that is sent to the page, in addition to the view of the simulation.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct RunView<'a> {
    kind: RunKind,
    /// A decimal string, because JavaScript numbers are exact only up to 2^53.
    seed: String,
    note: &'a str,
    /// How much of the run is done, in millionths; null if it has no end.
    done_ppm: Option<u32>,
    over: bool,
    broken: Option<&'a Broken>,
    recorded: Option<&'a Recorded>,
}

impl Run {
    /// Creates an endless run of a fault-free cluster.
    pub(crate) fn cluster(seed: u64, nodes: u32) -> Self {
        Self::new(SimConfig::demo(seed, nodes), RunKind::Cluster, Goal::None)
    }

    /// Creates the standard randomised run for `seed`, which ends with the final checks.
    pub(crate) fn seed(seed: u64) -> Self {
        Self::with_final_checks(SimConfig::standard(seed), RunKind::Seed)
    }

    /// Creates the run of a scenario or a trace.
    pub(crate) fn open(bytes: Vec<u8>) -> Result<Self, String> {
        let File {
            scenario,
            recording,
        } = File::parse(bytes)?;
        let scenario = Scenario::parse(&scenario).map_err(|error| error.to_string())?;
        let note = scenario.note.clone();
        let config = (scenario.into_cluster())
            .ok_or("it is not a cluster simulation; this view shows only clusters")?;
        let nodes = config.nodes;
        if !(1..=NODES_MAX).contains(&nodes) {
            return Err(format!(
                "the cluster has {nodes} nodes; the demo shows 1 to {NODES_MAX} nodes"
            ));
        }
        let mut run = Self::with_final_checks(config, RunKind::Scenario);
        run.note = note;
        if let Some(recording) = recording {
            if !recording.is_to_the_end() {
                run.goal = Goal::Steps(recording.steps());
            }
            (run.kind, run.recorded) = (RunKind::Trace, Some(Recorded::new(recording)));
        }
        Ok(run)
    }

    fn with_final_checks(mut config: SimConfig, kind: RunKind) -> Self {
        let end = Mono::ZERO + core::time::Duration::from_millis(config.plan_end_ms());
        config.watched = true;
        Self::new(config, kind, Goal::Verdict(end))
    }

    const fn new(config: SimConfig, kind: RunKind, goal: Goal) -> Self {
        Self {
            config,
            kind,
            note: String::new(),
            goal,
            over: false,
            broken: None,
            recorded: None,
        }
    }

    /// Whether the run has ended.
    pub(crate) const fn is_over(&self) -> bool {
        self.over
    }

    /// Whether the run must end before the next step, because it has reached its goal or violated
    /// an invariant.
    pub(crate) fn is_due(&self, world: &mut Simulation) -> bool {
        let violated = world.violation().is_some();
        match self.goal {
            Goal::None => violated,
            Goal::Verdict(end) => violated || world.next_at().is_none_or(|at| at > end),
            Goal::Steps(steps) => violated || world.steps() >= steps,
        }
    }

    /// Ends the run. If the goal is a verdict, lets the cluster settle and runs the final checks.
    ///
    /// After a violation, the simulation no longer changes, so the final checks affect only the
    /// trace hash.
    pub(crate) fn finish(&mut self, world: &mut Simulation) {
        if matches!(self.goal, Goal::Verdict(_)) {
            world.run_to_the_end();
        }
        self.broken = world
            .violation()
            .map(|violation| Broken::new(violation, world.now(), world.steps()));
        if let Some(recorded) = &mut self.recorded {
            recorded.compare(world.trace_hash());
        }
        self.over = true;
    }

    pub(crate) fn view(&self, world: &Simulation) -> RunView<'_> {
        RunView {
            kind: self.kind,
            seed: self.config.seed.to_string(),
            note: &self.note,
            done_ppm: self.done_ppm(world),
            over: self.over,
            broken: self.broken.as_ref(),
            recorded: self.recorded.as_ref(),
        }
    }

    /// How much of the run is done, in millionths; `None` if it has no end.
    pub(crate) fn done_ppm(&self, world: &Simulation) -> Option<u32> {
        let (done, all) = match self.goal {
            Goal::None => return None,
            Goal::Verdict(end) => (world.now().as_nanos(), end.as_nanos()),
            Goal::Steps(steps) => (world.steps(), steps),
        };
        let ppm = u128::from(done) * 1_000_000 / u128::from(all.max(1));
        u32::try_from(ppm.min(1_000_000)).ok()
    }
}
