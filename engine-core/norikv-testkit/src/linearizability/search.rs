//! Depth-first search for a valid order. A *configuration* is the set of operations done together
//! with the resulting state. No configuration is visited twice.
//!
//! **Invariant: `remaining` links exactly the operations whose bit in `done` is not set.** An
//! operation may come next if it was invoked before the first return among those that remain.
//!
//! Three rules keep the search short:
//!
//! 1. A read whose response matches the state is done immediately. No later position is tried for
//!    it, because that could not help any other operation. A write that happens to change nothing
//!    in this state does not count as a read, because it may be needed later.
//! 2. Optional operations, which need not take effect, are tried last, because leaving them out is
//!    always allowed.
//! 3. A configuration is skipped if it differs from a searched one only by having used more
//!    optional operations (see [`Seen`]).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::done::Done;
use super::remaining::Remaining;
use super::seen::{Seen, States};
use crate::history::OperationId;
use crate::model::Model;

/// One operation as the search sees it.
#[derive(Debug)]
pub(super) struct Call<'a, I, O> {
    pub(super) id: OperationId,
    pub(super) input: &'a I,
    /// `None` matches any output.
    pub(super) output: Option<&'a O>,
    pub(super) invoked: u64,
    /// `u64::MAX` if the operation need not take effect.
    pub(super) returned: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    Yes,
    /// No order explains the response of the call at this index.
    No {
        unexplained: usize,
    },
    Unknown,
}

/// Searches for a valid order of `calls` (sorted by invocation) in at most `steps_max` steps. Also
/// returns the number of steps taken.
pub(super) fn search<M: Model>(
    model: &M,
    calls: &[Call<'_, M::Input, M::Output>],
    steps_max: u64,
) -> (Answer, u64) {
    let mut search = Search::new(model, calls, steps_max, None);
    let answer = search.run(model.initial());
    (answer, steps_max - search.steps_left)
}

/// Like [`search`], and returns the valid order if there is one.
pub(super) fn order<M: Model>(
    model: &M,
    calls: &[Call<'_, M::Input, M::Output>],
    steps_max: u64,
) -> (Answer, Vec<OperationId>) {
    let mut search = Search::new(model, calls, steps_max, None);
    let answer = search.run(model.initial());
    let path = search.path.iter().filter(|_| answer == Answer::Yes);
    let order = path.filter_map(|frame| Some(calls[frame.by? as usize].id));
    (answer, order.collect())
}

/// Every state in which an order of `calls` can end; `None` if the search gave up.
pub(super) fn ends<M: Model>(
    model: &M,
    calls: &[Call<'_, M::Input, M::Output>],
    steps_max: u64,
) -> Option<Vec<M::State>> {
    let mut search = Search::new(model, calls, steps_max, Some(BTreeSet::new()));
    let answer = search.run(model.initial());
    let ends = search.ends.unwrap_or_default();
    let all = &search.states;
    (answer != Answer::Unknown).then(|| ends.iter().map(|&end| all.get(end).clone()).collect())
}

struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<'a, M::Input, M::Output>],
    remaining: Remaining,
    done: Done,
    /// Operations that must take effect and are not done.
    required_left: usize,
    states: States<M::State>,
    seen: Seen,
    path: Vec<Frame>,
    /// The choices of every frame, one after another.
    choices: Vec<u32>,
    /// Scratch space for collecting the optional operations among a frame's choices.
    optional: Vec<u32>,
    /// The progress of the longest order found: the first return event that it did not reach, and
    /// the index of that call.
    frontier: (u64, usize),
    /// The final states of all valid orders, if the caller asked for them.
    ends: Option<BTreeSet<u32>>,
    steps_left: u64,
}

/// A configuration on the search path, with its remaining choices and the data needed to backtrack.
struct Frame {
    state: u32,
    /// The index of the next choice in `choices`. The choices of the top frame extend to the end of
    /// that vector.
    next: usize,
    first: usize,
    /// The operation that led here.
    by: Option<u32>,
}

impl<'a, M: Model> Search<'a, M> {
    fn new(
        model: &'a M,
        calls: &'a [Call<'a, M::Input, M::Output>],
        steps_max: u64,
        ends: Option<BTreeSet<u32>>,
    ) -> Self {
        Self {
            model,
            calls,
            remaining: Remaining::new(calls.len()),
            done: Done::new(calls.iter().map(Call::is_required)),
            required_left: calls.iter().filter(|call| call.is_required()).count(),
            states: States::new(),
            seen: Seen::default(),
            path: Vec::new(),
            choices: Vec::new(),
            optional: Vec::new(),
            frontier: (0, 0),
            ends,
            steps_left: steps_max,
        }
    }

    fn run(&mut self, initial: M::State) -> Answer {
        let initial = self.states.intern(initial);
        self.enter(initial, None);
        while let Some(frame) = self.path.last_mut() {
            if self.required_left == 0 {
                match &mut self.ends {
                    Some(ends) => ends.insert(frame.state),
                    None => return Answer::Yes,
                };
            }
            let Some(&choice) = self.choices.get(frame.next) else {
                self.leave();
                continue;
            };
            frame.next += 1;
            if self.steps_left == 0 {
                return Answer::Unknown;
            }
            self.steps_left -= 1;
            let call = &self.calls[choice as usize];
            let before = frame.state;
            let step = self
                .model
                .step(self.states.get(before), call.input, call.output);
            let Some(state) = step.map(|state| self.states.intern(state)) else {
                continue;
            };
            if state == before {
                if !call.is_required() {
                    continue;
                }
                let is_read = |output| self.model.is_read(call.input, output);
                if call.output.is_some_and(is_read) {
                    // No other choice has to be tried here.
                    frame.next = self.choices.len();
                    self.mark(choice);
                    self.enter(state, Some(choice));
                    continue;
                }
            }
            self.mark(choice);
            if self.seen.insert(&self.done, state) {
                self.enter(state, Some(choice));
            } else {
                self.unmark(choice);
            }
        }
        Answer::No {
            unexplained: self.frontier.1,
        }
    }

    /// Pushes a frame for a configuration, and lists the operations that may come next.
    fn enter(&mut self, state: u32, by: Option<u32>) {
        let first = self.choices.len();
        let mut first_return = (u64::MAX, 0);
        for nth in self.remaining.iter() {
            let call = &self.calls[nth as usize];
            if call.invoked > first_return.0 {
                break;
            }
            if call.is_required() {
                first_return = first_return.min((call.returned, nth as usize));
                self.choices.push(nth);
            } else {
                self.optional.push(nth);
            }
        }
        self.frontier = self.frontier.max(first_return);
        self.choices[first..].sort_unstable_by_key(|&nth| self.calls[nth as usize].returned);
        self.choices.append(&mut self.optional);
        self.path.push(Frame {
            state,
            next: first,
            first,
            by,
        });
    }

    /// Backtracks by one frame.
    fn leave(&mut self) {
        let Some(frame) = self.path.pop() else {
            return;
        };
        self.choices.truncate(frame.first);
        if let Some(by) = frame.by {
            self.unmark(by);
        }
    }

    fn mark(&mut self, nth: u32) {
        self.remaining.take(nth);
        self.done.set(nth);
        self.required_left -= usize::from(self.calls[nth as usize].is_required());
    }

    fn unmark(&mut self, nth: u32) {
        self.remaining.put_back(nth);
        self.done.clear(nth);
        self.required_left += usize::from(self.calls[nth as usize].is_required());
    }
}

impl<I, O> Call<'_, I, O> {
    pub(super) const fn is_required(&self) -> bool {
        self.returned != u64::MAX
    }
}

impl<I, O> Clone for Call<'_, I, O> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<I, O> Copy for Call<'_, I, O> {}
