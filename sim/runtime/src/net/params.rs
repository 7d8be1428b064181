//! Network parameters: latency, loss and bandwidth, as plain numbers that a scenario can serialize.

use crate::random::Stream;
use serde::{Deserialize, Serialize};

/// A distribution of durations: uniform between two bounds, with a rare long tail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latency {
    /// The minimum, in microseconds.
    pub min_us: u64,
    /// The maximum outside the tail, in microseconds.
    pub max_us: u64,
    /// The maximum of the tail, in microseconds. At least `max_us`.
    pub tail_us: u64,
    /// Probability of the tail, in parts per million.
    pub tail_ppm: u32,
}

impl Latency {
    /// A constant latency.
    pub const fn fixed(us: u64) -> Latency {
        Latency { min_us: us, max_us: us, tail_us: us, tail_ppm: 0 }
    }

    /// Uniform, without a tail.
    pub const fn uniform(min_us: u64, max_us: u64) -> Latency {
        Latency { min_us, max_us, tail_us: max_us, tail_ppm: 0 }
    }

    /// Samples a duration, in nanoseconds.
    pub fn sample(&self, stream: &mut Stream) -> u64 {
        let (min, max, tail) = (self.min_us * 1000, self.max_us * 1000, self.tail_us * 1000);
        if self.tail_ppm > 0 && stream.chance(self.tail_ppm) {
            stream.between(max, tail.max(max))
        } else {
            stream.between(min, max.max(min))
        }
    }
}

/// The parameters of one direction of a link between two machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkParams {
    /// One-way latency.
    pub latency: Latency,
    /// Chance that a transmission is lost, in parts per million. TCP retransmits, so loss causes delay but
    /// never a gap.
    pub loss_ppm: u32,
    /// Bytes per second; 0 means unlimited.
    pub bandwidth: u64,
    /// If set, connections can be established but are reset by their first data segment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub breaks: bool,
}

/// The parameters of a world's network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NetParams {
    /// The default parameters of links between different machines.
    pub link: LinkParams,
    /// Maximum bytes that are sent but not yet read by the peer's process.
    pub window_bytes: usize,
    /// Chance that a read or a write is partial, in parts per million.
    pub short_ppm: u32,
    /// Chance that `accept` fails for lack of file descriptors, in parts per million.
    pub accept_error_ppm: u32,
    /// Connections that a listener holds before it drops SYNs.
    pub backlog: usize,
    /// First retransmission timeout, in microseconds; it doubles with every try.
    pub rto_min_us: u64,
    /// Largest retransmission timeout, in microseconds.
    pub rto_max_us: u64,
    /// Retransmissions before the connection fails with `TimedOut`.
    pub retransmissions: u32,
}

impl Default for NetParams {
    /// A data center network with Linux's default TCP settings.
    fn default() -> NetParams {
        NetParams {
            link: LinkParams {
                latency: Latency { min_us: 100, max_us: 500, tail_us: 10_000, tail_ppm: 2_000 },
                loss_ppm: 0,
                bandwidth: 0,
                breaks: false,
            },
            window_bytes: 256 * 1024,
            short_ppm: 100_000,
            accept_error_ppm: 0,
            backlog: 1024,
            rto_min_us: 200_000,
            rto_max_us: 120_000_000,
            retransmissions: 15,
        }
    }
}

/// The parameters of the loopback link.
pub(super) const LOOPBACK: LinkParams =
    LinkParams { latency: Latency::uniform(5, 30), loss_ppm: 0, bandwidth: 0, breaks: false };
