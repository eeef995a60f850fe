//! The queue of outputs that wait for the host.

use alloc::collections::VecDeque;

use norikv_types::{NodeId, Term};

use super::event::Event;
use super::io::Output;
use super::message::{Body, Message};

/// Outputs in the order in which the host must execute them.
#[derive(Debug, Default)]
pub(crate) struct Outbox(VecDeque<Output>);

impl Outbox {
    #[inline]
    pub(crate) fn push(&mut self, output: Output) {
        self.0.push_back(output);
    }

    #[inline]
    pub(crate) fn event(&mut self, event: Event) {
        self.push(Output::Event(event));
    }

    /// Sends a message at once. Only a leader may do this: its term and vote are durable.
    #[inline]
    pub(crate) fn send(&mut self, to: NodeId, term: Term, body: Body) {
        let message = Message { term, body };
        self.push(Output::Send { to, message });
    }

    #[inline]
    pub(crate) fn pop(&mut self) -> Option<Output> {
        self.0.pop_front()
    }

    /// Frees spare capacity.
    pub(crate) fn trim(&mut self) {
        self.0.shrink_to_fit();
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
