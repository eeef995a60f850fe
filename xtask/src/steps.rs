//! A list of named steps, run in order to the end, with one line each in the summary.
//!
//! **Invariant: only a step that ran wholly is reported as passed.** A step that lacks a tool or
//! its data is reported as skipped, with the reason.
//!
//! Tests of real processes mostly wait, and compilers never do. So the steps that only compile run
//! on a second thread at the lowest priority, and use the CPU time that the others leave.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt;
use std::process::ExitCode;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use xshell::Shell;

use crate::setup::{Missing, Tool};
use crate::tools;

/// One step of a proof.
pub(crate) struct Step<'a> {
    name: String,
    /// The step is skipped if one of these tools is missing.
    needs: Vec<Tool>,
    /// The step runs without these tools, but omits the checks that use them.
    uses: Vec<Tool>,
    /// The step runs only before a release, or if it is asked for by name.
    is_for_releases: bool,
    work: Work<'a>,
}

enum Work<'a> {
    Foreground(Box<dyn Fn() -> Result<()> + 'a>),
    /// Starts when all earlier steps have finished. Later foreground steps do not wait for it.
    Background(fn(&Shell) -> Result<()>),
}

/// A step that has run.
struct Finished {
    name: String,
    outcome: Result<()>,
    elapsed: Duration,
}

/// Steps in the order in which they run.
#[derive(Default)]
pub(crate) struct Steps<'a>(Vec<Step<'a>>);

/// The error of a step that found no fault, but could not run wholly. It holds the reason.
#[derive(Debug)]
pub(crate) struct Skipped(pub(crate) String);

/// How many steps passed, failed and were skipped.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) passed: usize,
    pub(crate) failed: usize,
    pub(crate) skipped: usize,
}

impl<'a> Steps<'a> {
    /// Appends a step.
    pub(crate) fn add(
        &mut self,
        name: impl Into<String>,
        run: impl Fn() -> Result<()> + 'a,
    ) -> &mut Step<'a> {
        self.push(name.into(), Work::Foreground(Box::new(run)))
    }

    /// Appends a step that runs at the lowest priority, concurrently with later steps.
    pub(crate) fn add_background(
        &mut self,
        name: &str,
        run: fn(&Shell) -> Result<()>,
    ) -> &mut Step<'a> {
        self.push(name.into(), Work::Background(run))
    }

    fn push(&mut self, name: String, work: Work<'a>) -> &mut Step<'a> {
        self.0.push_mut(Step {
            name,
            needs: Vec::new(),
            uses: Vec::new(),
            is_for_releases: false,
            work,
        })
    }

    /// Keeps the steps whose name contains `part`.
    pub(crate) fn keep(&mut self, part: &str) {
        self.0.retain(|step| step.name.contains(part));
    }

    /// Leaves out the steps that run only before a release.
    pub(crate) fn keep_everyday(&mut self) {
        self.0.retain(|step| !step.is_for_releases);
    }

    /// Whether the name of a step contains `part`.
    pub(crate) fn have(&self, part: &str) -> bool {
        self.0.iter().any(|step| step.name.contains(part))
    }

    /// The tools of all steps.
    pub(crate) fn tools(&self) -> BTreeSet<Tool> {
        let steps = self.0.iter();
        let tools = steps.flat_map(|step| step.needs.iter().chain(&step.uses));
        tools.copied().collect()
    }

    /// Prints the steps.
    pub(crate) fn list(&self) {
        for step in &self.0 {
            println!("{}", step.name);
        }
    }

    /// Runs every step that has its tools, then prints each step's outcome and time.
    ///
    /// # Errors
    /// When there is no step.
    pub(crate) fn run(self, missing: &Missing) -> Result<Tally> {
        ensure!(!self.0.is_empty(), "no step has that name");
        let (mut lines, mut tally) = (Vec::new(), Tally::default());
        let began = Instant::now();
        for Finished {
            name,
            outcome,
            elapsed,
        } in self.run_all(missing)
        {
            let (count, word) = match &outcome {
                Ok(()) => (&mut tally.passed, "ok  "),
                Err(error) if error.is::<Skipped>() => (&mut tally.skipped, "SKIP"),
                Err(_) => (&mut tally.failed, "FAIL"),
            };
            *count += 1;
            let seconds = elapsed.as_secs_f64();
            lines.push(format!("{word} {name:<44} {seconds:>7.1} s"));
            if let Err(error) = outcome {
                let reason = error.downcast_ref::<Skipped>().map(|it| it.0.lines());
                lines.extend(reason.into_iter().flatten().map(|it| format!("     {it}")));
            }
        }
        let minutes = began.elapsed().as_secs_f64() / 60.0;
        println!("\n=== summary, {minutes:.1} min\n{}", lines.join("\n"));
        Ok(tally)
    }

    fn run_all(self, missing: &Missing) -> Vec<Finished> {
        let (queue, queued) = mpsc::channel::<(String, fn(&Shell) -> Result<()>)>();
        let background = thread::spawn(move || {
            // On Linux the priority belongs to the thread, and its child processes inherit it.
            let _best_effort = rustix::process::nice(19);
            let finished = queued.into_iter().map(|(name, run)| {
                run_timed(format!("{name} (background)"), || run(&tools::at_root()?))
            });
            Vec::from_iter(finished)
        });
        let mut finished = Vec::new();
        for step in self.0 {
            let reasons = step
                .needs
                .iter()
                .filter_map(|tool| missing.reason(tool.name));
            match (Skipped::if_any(reasons), step.work) {
                (Err(skipped), _) => finished.push(run_timed(step.name, || Err(skipped))),
                (Ok(()), Work::Foreground(run)) => finished.push(run_timed(step.name, run)),
                (Ok(()), Work::Background(run)) => {
                    queue.send((step.name, run)).expect("no step panics");
                }
            }
        }
        drop(queue);
        finished.extend(background.join().expect("no step panics"));
        finished
    }
}

fn run_timed(name: String, run: impl FnOnce() -> Result<()>) -> Finished {
    println!("\n=== {name}");
    let start = Instant::now();
    let outcome = run();
    if let Err(error) = &outcome {
        println!("{name}: {error:#}");
    }
    Finished {
        name,
        outcome,
        elapsed: start.elapsed(),
    }
}

impl Step<'_> {
    pub(crate) const fn for_releases(&mut self) -> &mut Self {
        self.is_for_releases = true;
        self
    }

    pub(crate) fn needs(&mut self, tools: &[Tool]) -> &mut Self {
        self.needs.extend(tools);
        self
    }

    pub(crate) fn uses(&mut self, tools: &[Tool]) -> &mut Self {
        self.uses.extend(tools);
        self
    }
}

impl Skipped {
    /// Fails with the distinct `reasons`, one a line, if there are any.
    pub(crate) fn if_any(reasons: impl IntoIterator<Item = String>) -> Result<()> {
        let reasons = Vec::from_iter(BTreeSet::from_iter(reasons));
        ensure!(reasons.is_empty(), Self(reasons.join("\n")));
        Ok(())
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "skipped: {}", self.0)
    }
}

impl std::error::Error for Skipped {}

impl Tally {
    /// Prints the last line of a run, and returns its exit code.
    pub(crate) fn finish(&self, deny_skips: bool) -> ExitCode {
        let has_denied_skips = deny_skips && self.skipped > 0;
        if has_denied_skips {
            println!("A skipped step fails this run.");
        }
        let Self {
            passed,
            failed,
            skipped,
        } = self;
        println!("{passed} passed, {failed} failed, {skipped} skipped");
        ExitCode::from(u8::from(*failed > 0 || has_denied_skips))
    }
}

/// The work of a later step, which may begin early on a thread of its own.
pub(crate) struct Background {
    work: fn() -> Result<()>,
    started: Cell<Option<JoinHandle<Result<()>>>>,
    has_succeeded: Cell<bool>,
}

impl Background {
    pub(crate) fn new(work: fn() -> Result<()>) -> Self {
        Self {
            work,
            started: Cell::new(None),
            has_succeeded: Cell::new(false),
        }
    }

    pub(crate) fn start(&self) {
        self.started.set(Some(thread::spawn(self.work)));
    }

    /// Waits for the work if it was started, and ignores its result.
    pub(crate) fn wait(&self) {
        drop(self.started.take().map(JoinHandle::join));
    }

    /// Waits for the work, or does it now unless it has succeeded before.
    pub(crate) fn finish(&self) -> Result<()> {
        match self.started.take().map(JoinHandle::join) {
            Some(Ok(result)) => result?,
            Some(Err(_panic)) => bail!("the work panicked"),
            None if self.has_succeeded.get() => {}
            None => (self.work)()?,
        }
        self.has_succeeded.set(true);
        Ok(())
    }
}

#[test]
fn a_skipped_step_is_not_passed_and_fails_where_skips_are_denied() {
    let mut steps = Steps::default();
    steps.add("runs", || Ok(()));
    steps.add("lacks data", || Skipped::if_any(["no data".to_owned()]));
    let tally = steps.run(&Missing::default()).expect("there are steps");
    assert_eq!((tally.passed, tally.failed, tally.skipped), (1, 0, 1));
    assert_eq!(tally.finish(false), ExitCode::SUCCESS);
    assert_eq!(tally.finish(true), ExitCode::FAILURE);
}

#[test]
fn background_steps_are_awaited_and_counted() {
    let mut steps = Steps::default();
    steps.add_background("fails", |_| bail!("broken"));
    steps.add_background("passes", |_| Ok(()));
    steps.add("runs meanwhile", || Ok(()));
    let tally = steps.run(&Missing::default()).expect("there are steps");
    assert_eq!((tally.passed, tally.failed, tally.skipped), (2, 1, 0));
}

#[test]
fn a_failure_in_the_background_is_reported_whether_or_not_it_started_early() {
    let background = Background::new(|| bail!("broken"));
    assert!(background.finish().is_err());
    background.start();
    assert!(background.finish().is_err());
}
