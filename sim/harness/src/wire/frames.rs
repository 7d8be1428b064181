//! Reassembles Kafka frames from the bytes on each connection, and pairs responses with their requests.

use bytes::{Buf, Bytes, BytesMut};
use std::collections::{BTreeMap, VecDeque};

/// Requests of one connection that wait for a response. Beyond this the oldest is forgotten, because a
/// Produce request with acks=0 never gets one.
const PENDING_MAX: usize = 256;
/// A longer length prefix is not Kafka's protocol, and the rest of that direction is ignored.
const FRAME_BYTES_MAX: usize = 128 << 20;
/// A request starts with its API key, version and correlation ID.
const REQUEST_START_BYTES: usize = 8;

/// The connections that a process still holds.
#[derive(Default)]
pub(crate) struct Frames {
    connections: BTreeMap<u64, Connection>,
    /// See [`Frames::of_responses`].
    only_responses: bool,
}

#[derive(Default)]
struct Connection {
    /// Indexed by the writing side.
    directions: [Direction; 2],
    pending: VecDeque<SentRequest>,
    dropped_halves: u8,
}

#[derive(Default)]
struct Direction {
    /// The start of an incomplete frame.
    partial: BytesMut,
    /// The bytes still to come of a frame whose start was enough.
    to_skip: usize,
    invalid: bool,
    /// Bytes of complete frames so far.
    framed: u64,
    read: u64,
    /// For each frame that is not yet read: its end in the stream, and its event number.
    unread: VecDeque<(u64, u64)>,
}

/// What it takes to decode the response to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SentRequest {
    pub(crate) number: u64,
    pub(crate) api: i16,
    pub(crate) version: i16,
    correlation_id: i32,
}

/// A complete frame, without its length prefix.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    Request(Bytes),
    /// A response, and its request if that is known.
    Response(Bytes, Option<SentRequest>),
}

impl Frames {
    /// Frames that return only responses and do not follow reads. They buffer no request body, which would
    /// count as the brokers' memory.
    pub(crate) fn of_responses() -> Frames {
        Frames { only_responses: true, ..Frames::default() }
    }

    /// Returns the frames that `data` completes. Their events must be numbered consecutively from `number`.
    pub(crate) fn written(&mut self, id: u64, side: usize, data: &[u8], number: u64) -> Vec<Frame> {
        let Connection { directions, pending, .. } = self.connections.entry(id).or_default();
        let direction = &mut directions[side];
        if !direction.invalid {
            let skipped = direction.to_skip.min(data.len());
            direction.to_skip -= skipped;
            direction.partial.extend_from_slice(&data[skipped..]);
        }
        let needed = if self.only_responses && side == 0 { REQUEST_START_BYTES } else { FRAME_BYTES_MAX };
        let mut frames = Vec::new();
        while let Some(frame) = direction.next_frame(needed) {
            let number = number + frames.len() as u64;
            if !self.only_responses {
                direction.unread.push_back((direction.framed, number));
            }
            let mut header = &frame[..];
            if side == 1 {
                let id = header.try_get_i32().ok();
                let at = pending.iter().position(|request| Some(request.correlation_id) == id);
                frames.push(Frame::Response(frame, at.and_then(|at| pending.remove(at))));
                continue;
            }
            if header.len() >= REQUEST_START_BYTES {
                let (api, version, correlation_id) = (header.get_i16(), header.get_i16(), header.get_i32());
                if pending.len() == PENDING_MAX {
                    pending.pop_front();
                }
                pending.push_back(SentRequest { number, api, version, correlation_id });
            }
            if !self.only_responses {
                frames.push(Frame::Request(frame));
            }
        }
        frames
    }

    /// Returns the event numbers of the frames that `side` has now read completely.
    pub(crate) fn read(&mut self, id: u64, side: usize, bytes: usize) -> Vec<u64> {
        let Some(connection) = self.connections.get_mut(&id) else { return Vec::new() };
        let direction = &mut connection.directions[side ^ 1];
        direction.read += bytes as u64;
        let complete = direction.unread.partition_point(|(end, _)| *end <= direction.read);
        direction.unread.drain(..complete).map(|(_, number)| number).collect()
    }

    /// Forgets a connection once both ends have dropped both halves.
    pub(crate) fn dropped(&mut self, id: u64) {
        let connection = self.connections.entry(id).or_default();
        connection.dropped_halves += 1;
        if connection.dropped_halves == 4 {
            self.connections.remove(&id);
        }
    }
}

impl Direction {
    /// The next frame, once it is complete or has `needed` bytes.
    fn next_frame(&mut self, needed: usize) -> Option<Bytes> {
        let length = u32::from_be_bytes(*self.partial.first_chunk()?) as usize;
        if length > FRAME_BYTES_MAX {
            (self.invalid, self.partial) = (true, BytesMut::new());
        }
        if self.invalid || self.partial.len() < 4 + length.min(needed) {
            return None;
        }
        self.framed += 4 + length as u64;
        self.to_skip = (4 + length).saturating_sub(self.partial.len());
        let frame = self.partial.split_to(4 + length - self.to_skip).freeze().slice(4..);
        if self.partial.is_empty() {
            // Free the buffer, which would otherwise count as the brokers' memory.
            self.partial = BytesMut::new();
        }
        Some(frame)
    }
}

#[cfg(test)]
#[path = "frames_test.rs"]
mod tests;
