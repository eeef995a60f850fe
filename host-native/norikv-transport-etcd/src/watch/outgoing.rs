//! The encoded responses of a watch stream that its connection has not taken yet.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use prost::Message;

use crate::feeds::EncodedEvent;
use crate::proto::WatchResponse;
use crate::wire::{Format, responses};

#[derive(Debug)]
pub(super) struct Outgoing {
    format: Format,
    /// For gRPC, pieces of messages, whose events are shared with other streams. For JSON, whole lines.
    pieces: VecDeque<Bytes>,
}

impl Outgoing {
    pub(super) const fn new(format: Format) -> Self {
        let pieces = VecDeque::new();
        Self { format, pieces }
    }

    pub(super) fn push(&mut self, response: WatchResponse) {
        self.push_with_events(response, &[]);
    }

    pub(super) fn push_with_events(
        &mut self,
        mut response: WatchResponse,
        events: &[EncodedEvent],
    ) {
        let fields = events.iter().map(|event| event.field.clone());
        match self.format {
            Format::Grpc => {
                let event_bytes = events.iter().map(|event| event.field.len() as u64).sum();
                (self.pieces).push_back(responses::start_of_message(&response, event_bytes));
                self.pieces.extend(fields);
            }
            Format::Json => {
                for field in fields {
                    response.merge(field).expect("the feed has encoded it");
                }
                (self.pieces).push_back(responses::stream_item(Format::Json, &response));
            }
        }
    }

    pub(super) fn pop_frame(&mut self) -> Option<Bytes> {
        if self.format == Format::Json {
            // Some clients take each chunk of the body for one document.
            return self.pieces.pop_front();
        }
        // A connection counts the frames that it holds, so a large event is given to it bit by bit.
        let first = self.pieces.front_mut()?;
        if first.len() > FRAME_BYTES {
            return Some(first.split_to(FRAME_BYTES));
        }
        let (mut count, mut bytes) = (0, 0);
        while let Some(piece) = self
            .pieces
            .get(count)
            .filter(|piece| bytes + piece.len() <= FRAME_BYTES)
        {
            (count, bytes) = (count + 1, bytes + piece.len());
        }
        let mut frame = BytesMut::with_capacity(bytes);
        frame.extend(self.pieces.drain(..count));
        Some(frame.freeze())
    }
}

pub(super) const FRAME_BYTES: usize = 64 << 10;
