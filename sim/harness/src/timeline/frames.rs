//! Reassembles Kafka frames from the bytes on each connection, and pairs responses with their requests.

use bytes::{Buf, Bytes, BytesMut};
use std::collections::{BTreeMap, VecDeque};

/// Requests of one connection that wait for a response. Beyond this the oldest is forgotten, because a
/// Produce request with acks=0 never gets one.
const PENDING_MAX: usize = 256;
/// A longer length prefix is not Kafka's protocol, and the rest of that direction is ignored.
const FRAME_BYTES_MAX: usize = 128 << 20;

/// The connections that a process still holds.
#[derive(Default)]
pub(super) struct Frames {
    connections: BTreeMap<u64, Connection>,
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
    invalid: bool,
    /// Bytes of complete frames so far.
    framed: u64,
    read: u64,
    /// For each frame that is not yet read: its end in the stream, and its event number.
    unread: VecDeque<(u64, u64)>,
}

/// What it takes to decode the response to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SentRequest {
    pub(super) number: u64,
    pub(super) api: i16,
    pub(super) version: i16,
    correlation_id: i32,
}

/// A complete frame, without its length prefix.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Frame {
    Request(Bytes),
    /// A response, and its request if that is known.
    Response(Bytes, Option<SentRequest>),
}

impl Frames {
    /// Returns the frames that `data` completes. Their events must be numbered consecutively from `number`.
    pub(super) fn written(&mut self, id: u64, side: usize, data: &[u8], number: u64) -> Vec<Frame> {
        let Connection { directions, pending, .. } = self.connections.entry(id).or_default();
        let direction = &mut directions[side];
        if !direction.invalid {
            direction.partial.extend_from_slice(data);
        }
        let mut frames = Vec::new();
        while let Some(frame) = direction.next_frame() {
            let number = number + frames.len() as u64;
            direction.unread.push_back((direction.framed, number));
            let mut header = &frame[..];
            if side == 1 {
                let id = header.try_get_i32().ok();
                let at = pending.iter().position(|request| Some(request.correlation_id) == id);
                frames.push(Frame::Response(frame, at.and_then(|at| pending.remove(at))));
                continue;
            }
            if header.len() >= 8 {
                let (api, version, correlation_id) = (header.get_i16(), header.get_i16(), header.get_i32());
                if pending.len() == PENDING_MAX {
                    pending.pop_front();
                }
                pending.push_back(SentRequest { number, api, version, correlation_id });
            }
            frames.push(Frame::Request(frame));
        }
        frames
    }

    /// Returns the event numbers of the frames that `side` has now read completely.
    pub(super) fn read(&mut self, id: u64, side: usize, bytes: usize) -> Vec<u64> {
        let Some(connection) = self.connections.get_mut(&id) else { return Vec::new() };
        let direction = &mut connection.directions[side ^ 1];
        direction.read += bytes as u64;
        let complete = direction.unread.partition_point(|(end, _)| *end <= direction.read);
        direction.unread.drain(..complete).map(|(_, number)| number).collect()
    }

    /// Forgets a connection once both ends have dropped both halves.
    pub(super) fn dropped(&mut self, id: u64) {
        let connection = self.connections.entry(id).or_default();
        connection.dropped_halves += 1;
        if connection.dropped_halves == 4 {
            self.connections.remove(&id);
        }
    }
}

impl Direction {
    fn next_frame(&mut self) -> Option<Bytes> {
        let length = u32::from_be_bytes(*self.partial.first_chunk()?) as usize;
        if length > FRAME_BYTES_MAX {
            (self.invalid, self.partial) = (true, BytesMut::new());
        }
        if self.invalid || self.partial.len() < 4 + length {
            return None;
        }
        self.framed += 4 + length as u64;
        let frame = self.partial.split_to(4 + length).freeze().slice(4..);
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
