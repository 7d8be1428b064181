//! Transmission of segments: latency, loss, retransmission and delivery.
//!
//! Packet loss and partitions are both modelled as a transmission that does not arrive. That segment and all
//! later ones wait for the retransmission timer, which doubles each time. After `retransmissions` consecutive
//! losses, the sender's kernel aborts the connection. Resets are not retransmitted, as in real TCP. Data that
//! a dead process had only queued is never sent.

use super::connection::{Segment, Side, SocketState};
use super::fabric::NetDue;
use crate::runtime::{NodeId, State};
use crate::trace::{RecordKind, SegmentStatus, Wire};
use std::io::ErrorKind;

impl State {
    /// Transmits a segment from this end, or queues it if an earlier one is waiting for retransmission.
    pub(super) fn send(&mut self, id: u64, side: Side, segment: Segment) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let pipe = &mut connection.pipes[side];
        if pipe.unsent.is_empty() {
            self.transmit(id, side, segment);
        } else {
            pipe.unsent.push_back(segment);
        }
    }

    /// The sender and the receiver of what this end sends, and the port of the connection's listener.
    fn route(&self, id: u64, side: Side) -> (NodeId, NodeId, u16) {
        let ends = &self.net.connections[id].ends;
        (ends[side].node, ends[side ^ 1].node, ends[1].addr.port())
    }

    /// The transit time of one packet from this end, in nanoseconds; `None` if it is lost.
    fn transit_time(&mut self, id: u64, side: Side, bytes: usize) -> Option<u64> {
        let (from, to, port) = self.route(id, side);
        let params = self.link_params(from, to);
        let now = self.queue.now();
        let responds_to = self.net.connections[id].last_request.api_key.filter(|_| side == 1);
        let link = self.link(from, to);
        if link.drops(port, side) {
            return None;
        }
        if link.wire.chance(params.loss_ppm) {
            self.net.last_loss = Some(now);
            return None;
        }
        let mut wait = params.latency.sample(&mut link.wire);
        let delays = link.delayed_responses.iter().filter(|(api_key, _)| Some(*api_key) == responds_to);
        wait += delays.map(|(_, ms)| ms * 1_000_000).max().unwrap_or(0);
        if params.bandwidth > 0 {
            let start = link.busy_until.max(now);
            let takes = u128::from(bytes as u64) * 1_000_000_000 / u128::from(params.bandwidth);
            link.busy_until = start.saturating_add(takes as u64);
            wait += link.busy_until - now;
        }
        Some(wait)
    }

    /// Whether the network drops what this end sends.
    pub(super) fn is_blocked(&mut self, id: u64, side: Side) -> bool {
        let (from, to, port) = self.route(id, side);
        self.link(from, to).drops(port, side)
    }

    /// Sends a packet without retransmission: a SYN or its response (the client's SYN timer covers those), or
    /// a reset.
    pub(super) fn send_once(&mut self, id: u64, side: Side, due: NetDue) {
        if let Some(wait) = self.transit_time(id, side, 0) {
            self.net_after(wait, due);
        }
    }

    fn transmit(&mut self, id: u64, side: Side, segment: Segment) {
        let forgotten = self.net.connections[id].forgotten;
        let trip = if forgotten { None } else { self.transit_time(id, side, segment.bytes()) };
        let status = match (&segment, trip) {
            (_, None) => SegmentStatus::Lost,
            (Segment::Reset, _) => SegmentStatus::Reset,
            _ => SegmentStatus::Sent,
        };
        self.trace_segment(id, side, segment.bytes(), status);
        let now = self.queue.now();
        let pipe =
            &mut self.net.connections.get_mut(id).expect("the connection was looked up above").pipes[side];
        match trip {
            Some(wait) => {
                let arrival = (now + wait).max(pipe.last_arrival);
                pipe.last_arrival = arrival;
                pipe.in_flight.push_back(segment);
                let generation = pipe.generation;
                self.net_after(arrival - now, NetDue::Arrival { connection: id, side, generation });
            }
            None if segment == Segment::Reset => {}
            None => {
                pipe.unsent.push_back(segment);
                self.lost(id, side);
            }
        }
    }

    /// Handles a lost transmission: starts the retransmission timer, or aborts after too many tries.
    fn lost(&mut self, id: u64, side: Side) {
        let params = self.net.params;
        let connection = self.net.connections.get_mut(id).expect("a connection that lost a segment exists");
        let (from, to) = (connection.ends[side].node, connection.ends[side ^ 1].node);
        let pipe = &mut connection.pipes[side];
        if pipe.timer {
            return;
        }
        pipe.tries += 1;
        if pipe.tries > params.retransmissions {
            self.fail_end(id, side, ErrorKind::TimedOut);
            return;
        }
        pipe.timer = true;
        let doubled = params.rto_min_us.saturating_mul(1 << (pipe.tries - 1).min(40));
        let mut wait = doubled.min(params.rto_max_us) * 1000;
        if pipe.tries == 1 {
            // Duplicate acknowledgements often reveal a loss before the timer fires (fast retransmit).
            wait = self.link(from, to).wire.between(wait / 10, wait);
        }
        self.net_after(wait, NetDue::Retransmit { connection: id, side });
    }

    pub(super) fn retransmit(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let pipe = &mut connection.pipes[side];
        pipe.timer = false;
        let mut waiting = std::mem::take(&mut pipe.unsent);
        while let Some(segment) = waiting.pop_front() {
            // If a segment is lost again, `send` requeues the ones after it.
            self.send(id, side, segment);
        }
    }

    pub(super) fn segment_arrives(&mut self, id: u64, side: Side, generation: u32) {
        let Some(connection) = self.net.connections.get(id) else { return };
        if connection.pipes[side].generation != generation {
            return;
        }
        let forgotten = connection.forgotten;
        let (from, to) = (connection.ends[side].node, connection.ends[side ^ 1].node);
        let blocked = forgotten || self.is_blocked(id, side) || !self.machine(to).powered;
        let connection = self.net.connections.get_mut(id).expect("the connection was looked up above");
        if blocked {
            let dead = connection.ends[side].kernel == SocketState::Absent;
            let pipe = &mut connection.pipes[side];
            pipe.requeue_in_flight();
            pipe.unsent.retain(|segment| !dead && *segment != Segment::Reset);
            let waits = !pipe.unsent.is_empty();
            self.trace_segment(id, side, 0, SegmentStatus::Lost);
            if waits {
                self.lost(id, side);
            }
            return self.close_if_drained(id, side);
        }
        if self.link_params(from, to).breaks
            && matches!(self.net.connections[id].pipes[side].in_flight.front(), Some(Segment::Data(_)))
        {
            self.trace_segment(id, side, 0, SegmentStatus::Reset);
            return self.reset_both_ends(id);
        }
        let connection = self.net.connections.get_mut(id).expect("the connection was looked up above");
        let pipe = &mut connection.pipes[side];
        pipe.tries = 0;
        let segment = pipe.in_flight.pop_front().expect("an arrival has a segment");
        self.trace_segment(id, side, segment.bytes(), SegmentStatus::Delivered);
        self.deliver(id, side, segment);
        self.close_if_drained(id, side);
    }

    /// A segment that `side` sent reaches the other end's kernel.
    fn deliver(&mut self, id: u64, side: Side, segment: Segment) {
        let other = side ^ 1;
        let connection =
            self.net.connections.get_mut(id).expect("a connection with a segment in flight exists");
        let kernel = connection.ends[other].kernel;
        match (segment, kernel) {
            (Segment::Open, _) => self.open_arrives(id),
            (Segment::Data(data), SocketState::Open) => {
                connection.pipes[side].received.push_back(data);
                self.wakes.extend(connection.ends[other].reader.take());
            }
            (Segment::Data(_), SocketState::Closing | SocketState::Closed) => {
                connection.ends[other].kernel = SocketState::Absent;
                connection.pipes[other].unsent.clear();
                self.reply_reset(id, side);
            }
            (Segment::Fin, SocketState::Open) => {
                connection.pipes[side].fin_received = true;
                self.wakes.extend(connection.ends[other].reader.take());
            }
            (Segment::Fin, SocketState::Closing | SocketState::Closed) => {}
            (Segment::Data(_) | Segment::Fin, SocketState::Absent) => self.reply_reset(id, side),
            (Segment::Reset, SocketState::Absent) => {}
            (Segment::Reset, _) => self.fail_end(id, other, ErrorKind::ConnectionReset),
        }
    }

    /// Sends a reset to `side` from the other kernel, which does not know the connection.
    pub(super) fn reply_reset(&mut self, id: u64, side: Side) {
        self.trace_segment(id, side ^ 1, 0, SegmentStatus::Reset);
        self.send_once(id, side ^ 1, NetDue::Reset { connection: id, side });
    }

    pub(super) fn reset_arrives(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get(id) else { return };
        let to = connection.ends[side].node;
        if connection.ends[side].kernel != SocketState::Absent
            && !self.is_blocked(id, side ^ 1)
            && self.machine(to).powered
        {
            self.fail_end(id, side, ErrorKind::ConnectionReset);
        }
    }

    /// Opens the window after the peer's process has read `bytes` sent by `side`. This is immediate if the
    /// window is at least half open, since the sender cannot observe the difference. Otherwise it waits for
    /// the acknowledgement.
    pub(super) fn consumed(&mut self, id: u64, side: Side, bytes: usize) {
        let window = self.net.params.window_bytes;
        let connection = self.net.connections.get_mut(id).expect("a connection that was just read exists");
        let (from, to) = (connection.ends[side ^ 1].node, connection.ends[side].node);
        let pipe = &mut connection.pipes[side];
        if pipe.returning == 0 && pipe.outstanding <= window / 2 {
            pipe.outstanding -= bytes;
            return;
        }
        pipe.returning += bytes;
        if pipe.returning == bytes {
            let params = self.link_params(from, to);
            let wait = params.latency.sample(&mut self.link(from, to).wire);
            self.net_after(wait, NetDue::Window { connection: id, side });
        }
    }

    pub(super) fn window_opens(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get(id) else { return };
        if connection.forgotten || self.is_blocked(id, side ^ 1) {
            // The sender probes a closed window about this often.
            let again = self.net.params.rto_min_us * 1000;
            return self.net_after(again, NetDue::Window { connection: id, side });
        }
        let connection = self.net.connections.get_mut(id).expect("the connection was looked up above");
        let pipe = &mut connection.pipes[side];
        pipe.outstanding -= std::mem::take(&mut pipe.returning);
        self.wakes.extend(connection.ends[side].writer.take());
    }

    /// Adds a segment's status to the hash, and records it if `watch_wire` is set.
    pub(super) fn trace_segment(&mut self, id: u64, side: Side, bytes: usize, status: SegmentStatus) {
        let now = self.queue.now();
        self.hasher.mix(now);
        self.hasher.mix(id << 24 ^ (bytes as u64) << 3 ^ (status as u64) << 1 ^ side as u64);
        if self.watch_wire {
            let ends = &self.net.connections[id].ends;
            let (from, to) = (ends[side].node, ends[side ^ 1].node);
            let wire = Wire { from, to, connection: id, bytes: bytes as u32, fate: status };
            self.record(from, RecordKind::Wire(wire));
        }
    }
}
