//! Limits the calls of a connection that never end by themselves, such as watches, by their memory.
//!
//! **Invariant: they never take all streams of an HTTP/2 connection, and watches never take the slots of lease
//! renewals.** A client that has no stream left queues its next call without an error.

use std::sync::atomic::Ordering::SeqCst;

use norikv_protocol::Failure;
use norikv_types::ErrorKind;

use super::{Budget, Charge};

/// Counts one endless call against its connection, until this is dropped.
#[derive(Debug)]
pub struct StreamSlot {
    budget: Budget,
    _memory: Charge,
}

impl Budget {
    /// Takes a slot for a call that never ends by itself.
    ///
    /// # Errors
    /// `overloaded` if the connection has none left.
    pub fn open_stream(&self) -> Result<StreamSlot, Failure> {
        self.take_slot(streams_max(self.connection_bytes()) - RENEWAL_SLOTS)
    }

    /// Takes a slot for a stream of renewals.
    ///
    /// # Errors
    /// `overloaded` if the connection has none left, even of those that other streams cannot take.
    pub fn open_renewals(&self) -> Result<StreamSlot, Failure> {
        self.take_slot(streams_max(self.connection_bytes()))
    }

    pub(crate) fn has_open_streams(&self) -> bool {
        self.0.streams.load(SeqCst) > 0
    }

    /// Stays true after the last stream, whose messages may still be unsent.
    pub(crate) fn has_streamed(&self) -> bool {
        self.0.has_streamed.load(SeqCst)
    }

    fn take_slot(&self, limit: u32) -> Result<StreamSlot, Failure> {
        self.0.has_streamed.store(true, SeqCst);
        let before = self.0.streams.fetch_add(1, SeqCst);
        let slot = StreamSlot {
            budget: self.clone(),
            _memory: self.charge_request(STREAM_BYTES),
        };
        if before < limit {
            return Ok(slot);
        }
        let reason = format!(
            "this connection has {limit} watches and streams open, as many as its memory on the node allows; \
             watch a common prefix, or open another connection"
        );
        Err(Failure::rejected(ErrorKind::Overloaded, reason))
    }
}

impl Drop for StreamSlot {
    fn drop(&mut self) {
        self.budget.0.streams.fetch_sub(1, SeqCst);
    }
}

/// The number of slots of a connection that has a budget of `connection_bytes`.
pub(crate) fn streams_max(connection_bytes: usize) -> u32 {
    u32::from(u16::try_from(connection_bytes / STREAM_BYTES).unwrap_or(u16::MAX)) + RENEWAL_SLOTS
}

/// An estimate of the memory of a stream's task, and of its state in HTTP/2.
const STREAM_BYTES: usize = 12 << 10;
const RENEWAL_SLOTS: u32 = 256;
