//! Models one direction between two hosts, as a pure function of time and random samples.
//!
//! ```text
//! offer ─▶ cut? lost? full? ─▶ dropped
//!            └─▶ sent at the link's rate ─▶ in flight: delay + jitter, in order ─▶ due
//! ```
//!
//! Cutting a link drops the packets in flight. Other changes also apply to packets in flight: when a link is
//! healed, they are delivered without further delay, in order.

use crate::random::MILLION;
use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::time::Duration;

/// The maximum bytes in flight on one link. Further packets are dropped, as in a switch.
pub const QUEUE_BYTES_MAX: usize = 1024 * 1024;

/// The faults that a link applies to packets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// Whether all packets are dropped.
    pub cut: bool,
    /// The minimum latency of a packet.
    pub delay: Duration,
    /// The maximum additional random latency.
    pub jitter: Duration,
    /// The bandwidth limit in bytes per second.
    pub rate: Option<NonZeroU32>,
    /// The packet loss in parts per million.
    pub loss_ppm: u32,
}

impl Condition {
    /// A link that drops all packets.
    pub const CUT: Condition =
        Condition { cut: true, delay: Duration::ZERO, jitter: Duration::ZERO, rate: None, loss_ppm: 0 };

    /// Combines two conditions, taking the worse value of each field.
    pub fn and(&self, other: &Condition) -> Condition {
        Condition {
            cut: self.cut || other.cut,
            delay: self.delay.max(other.delay),
            jitter: self.jitter.max(other.jitter),
            rate: self.rate.into_iter().chain(other.rate).min(),
            loss_ppm: self.loss_ppm.max(other.loss_ppm),
        }
    }
}

/// The result of offering a packet to a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfferResult {
    /// The packet is in flight.
    Accepted,
    /// The link is cut.
    Cut,
    /// The packet was dropped by random loss.
    Lost,
    /// The link's queue is full.
    Full,
}

/// The random values that decide a packet's loss and jitter. Each is below [`MILLION`].
#[derive(Clone, Copy, Debug)]
pub struct PacketSample {
    /// The packet is lost if this is below the link's `loss_ppm`.
    pub loss: u32,
    /// The packet's share of the link's jitter, in parts per million.
    pub jitter: u32,
}

/// A packet in flight.
#[derive(Debug)]
struct InFlight {
    due: Duration,
    packet: Box<[u8]>,
}

/// One direction between two hosts. Times are relative to an origin that all links share.
#[derive(Debug, Default)]
pub struct Link {
    condition: Condition,
    /// The packets in arrival order. Their due times never decrease.
    queue: VecDeque<InFlight>,
    /// The bytes in the queue, at most [`QUEUE_BYTES_MAX`].
    bytes: usize,
    /// The time at which the link finishes transmitting the queued packets.
    busy_until: Duration,
}

impl Link {
    /// Changes the link's condition.
    pub fn set(&mut self, now: Duration, condition: Condition) {
        self.condition = condition;
        if condition.cut {
            self.queue.clear();
            self.bytes = 0;
        }
        let latest = now + condition.delay + condition.jitter;
        for waiting in &mut self.queue {
            waiting.due = waiting.due.min(latest);
        }
        self.busy_until = self.busy_until.min(now);
        self.assert_invariants();
    }

    /// Offers a packet to the link.
    pub fn offer(&mut self, now: Duration, packet: &[u8], sample: PacketSample) -> OfferResult {
        assert!(sample.loss < MILLION && sample.jitter < MILLION, "samples must be parts per million");
        if self.condition.cut {
            return OfferResult::Cut;
        }
        if sample.loss < self.condition.loss_ppm {
            return OfferResult::Lost;
        }
        if self.bytes + packet.len() > QUEUE_BYTES_MAX {
            return OfferResult::Full;
        }
        self.busy_until = self.busy_until.max(now) + self.transmission_time(packet.len());
        let jitter = self.condition.jitter * sample.jitter / MILLION;
        let due = self.busy_until + self.condition.delay + jitter;
        let ahead = self.queue.back().map_or(Duration::ZERO, |last| last.due);
        self.queue.push_back(InFlight { due: due.max(ahead), packet: packet.into() });
        self.bytes += packet.len();
        self.assert_invariants();
        OfferResult::Accepted
    }

    /// The delivery time of the next packet.
    pub fn next_due(&self) -> Option<Duration> {
        self.queue.front().map(|next| next.due)
    }

    /// Removes and returns the next packet if it is due.
    pub fn due(&mut self, now: Duration) -> Option<Box<[u8]>> {
        if self.next_due()? > now {
            return None;
        }
        let out = self.queue.pop_front()?;
        self.bytes -= out.packet.len();
        self.assert_invariants();
        Some(out.packet)
    }

    /// The transmission time for this many bytes.
    fn transmission_time(&self, bytes: usize) -> Duration {
        match self.condition.rate {
            Some(rate) => Duration::from_nanos(bytes as u64 * 1_000_000_000 / u64::from(rate.get())),
            None => Duration::ZERO,
        }
    }

    fn assert_invariants(&self) {
        assert!(self.bytes <= QUEUE_BYTES_MAX, "{} bytes are in flight", self.bytes);
        assert!(self.bytes > 0 || self.queue.iter().all(|waiting| waiting.packet.is_empty()));
        assert!(!self.condition.cut || self.queue.is_empty(), "a cut link holds packets");
    }
}

#[cfg(test)]
#[path = "link_test.rs"]
mod tests;

#[cfg(test)]
#[path = "link_prop.rs"]
mod properties;
