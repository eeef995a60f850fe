//! Runs seeds of the standard swarm: `run 7`, or `run 1..200`. Exits with 1 when a promise is broken.
//!
//! With `--small-thresholds` after the seeds, each seed also shrinks thresholds of the engine.

#![expect(clippy::print_stdout, reason = "a program for a terminal")]
#![expect(
    clippy::disallowed_methods,
    reason = "measures the speed of the simulation from outside"
)]

use std::process::ExitCode;
use std::time::Instant;

use norikv_sim::{Mark, SimConfig, Simulation, Summary, Tally, Task, TransactionState};

fn main() -> ExitCode {
    let mut seeds = std::env::args()
        .nth(1)
        .and_then(|argument| parse(&argument))
        .unwrap_or(1..=20);
    let shrinks = std::env::args().any(|argument| argument == "--small-thresholds");
    let mut marks = Tally::default();
    let started = Instant::now();
    let mut summary = Summary::default();
    let (mut successes, mut states) = (Tally::default(), Tally::default());
    for seed in &mut seeds {
        let mut config = SimConfig::standard(seed);
        if shrinks {
            config = config.with_small_thresholds();
        }
        let mut world = Simulation::new(config);
        world.run_to_the_end();
        successes.add(world.task_successes());
        states.add(world.faults_in_transactions());
        marks.add(world.marks());
        let report = world.report();
        println!("{report}");
        summary.add(&report);
    }
    let seconds = started.elapsed().as_secs_f64();
    #[expect(clippy::cast_precision_loss, reason = "figures for people")]
    let (speed, rate) = (
        summary.virtual_ms as f64 / 1e3 / seconds,
        summary.steps as f64 / seconds,
    );
    println!("{summary}");
    println!("| task | successes |\n|---|--:|");
    for task in Task::ALL {
        println!("| {task:?} | {} |", successes.of(*task));
    }
    println!("\n| state of a transaction | faults |\n|---|--:|");
    for state in TransactionState::ALL {
        println!("| {state:?} | {} |", states.of(*state));
    }
    println!("\n| mark | count |\n|---|--:|");
    for mark in Mark::ALL {
        println!("| {mark:?} | {} |", marks.of(*mark));
    }
    println!("\n{seconds:.1} s: {speed:.0} times real time, {rate:.0} steps/s");
    if summary.broken == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

/// Parses `7` or `1..200`; both ends are included.
fn parse(argument: &str) -> Option<std::ops::RangeInclusive<u64>> {
    match argument.split_once("..") {
        Some((from, to)) => Some(from.parse().ok()?..=to.parse().ok()?),
        None => argument.parse().ok().map(|seed| seed..=seed),
    }
}
