//! The fault schedule: an endless sequence that depends only on the seed and the node count.
//!
//! If two nodes may have faults at once, two such sequences run in parallel. Each is called a *lane*.

use crate::fabric::HostId;
use crate::fault::{Fault, Isolation, Target};
use crate::random::Stream;
use std::num::NonZeroU32;
use std::time::Duration;

/// The number of topics. Each has at least one partition per node.
pub const TOPICS: u32 = 2;

/// The maximum pause between two faults.
const PAUSE_MS_MAX: u32 = 8_000;

/// One fault and the pause before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The pause before the fault.
    pub pause: Duration,
    /// The fault.
    pub fault: Fault,
    /// The fault's duration.
    pub duration: Duration,
}

/// A lane's faults.
pub struct Plan {
    random: Stream,
    nodes: u8,
}

/// The number of nodes that may have a fault at once: the largest minority.
pub fn lanes(nodes: u8) -> u8 {
    nodes.saturating_sub(1) / 2
}

impl Plan {
    /// The faults of one lane.
    pub fn new(seed: u64, nodes: u8, lane: u8) -> Plan {
        assert!(nodes >= 3 && lane < lanes(nodes), "faults may affect only a minority of the nodes");
        Plan { random: Stream::new(seed, &format!("plan {lane}")), nodes }
    }

    fn node(&mut self) -> HostId {
        1 + self.random.below(u32::from(self.nodes)) as HostId
    }

    fn target(&mut self) -> Target {
        match self.random.below(4) {
            0 => Target::Controller,
            1 => Target::Node(self.node()),
            _ => self.leader(),
        }
    }

    fn leader(&mut self) -> Target {
        Target::Leader {
            topic: self.random.below(TOPICS),
            partition: self.random.below(u32::from(self.nodes)),
        }
    }

    /// A random duration between `min` and `max` milliseconds.
    fn ms(&mut self, min: u32, max: u32) -> Duration {
        Duration::from_millis(self.random.between(min, max).into())
    }

    fn slow(&mut self) -> Fault {
        let (target, delay) = (self.target(), self.ms(10, 200));
        let jitter = delay * self.random.below(100) / 100;
        // The rates range from about what a busy producer needs to effectively unlimited.
        let rate = match self.random.chance(500_000) {
            true => NonZeroU32::new(1 << self.random.between(18, 23)),
            false => None,
        };
        Fault::Slow { target, delay, jitter, rate }
    }

    /// A random fault and its duration.
    fn fault(&mut self) -> (Fault, Duration) {
        match self.random.below(100) {
            0..20 => (Fault::Kill(self.leader()), self.ms(0, 10_000)),
            20..28 => (Fault::Kill(Target::Controller), self.ms(0, 10_000)),
            28..34 => (Fault::Kill(Target::Node(self.node())), self.ms(0, 10_000)),
            34..49 => (Fault::Pause(self.target()), self.ms(1_000, 15_000)),
            49..56 => (Fault::Isolate(self.target(), Isolation::All), self.ms(1_000, 15_000)),
            56..61 => (Fault::Isolate(self.target(), Isolation::Nodes), self.ms(1_000, 15_000)),
            61..71 => {
                let (from, next) = (self.node(), 1 + self.random.below(u32::from(self.nodes) - 1) as u8);
                let to = 1 + (from - 1 + next) % self.nodes;
                (Fault::OneWay(from, to), self.ms(1_000, 15_000))
            }
            71..80 => (self.slow(), self.ms(3_000, 20_000)),
            80..88 => {
                let (target, loss_ppm) = (self.target(), self.random.between(10_000, 50_000));
                (Fault::Lossy { target, loss_ppm }, self.ms(3_000, 20_000))
            }
            88..96 => (Fault::DiskFull(self.target()), self.ms(2_000, 10_000)),
            _ => (Fault::Rolling, Duration::ZERO),
        }
    }
}

impl Iterator for Plan {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        let pause = self.ms(0, PAUSE_MS_MAX);
        let (fault, duration) = self.fault();
        Some(Step { pause, fault, duration })
    }
}

#[cfg(test)]
#[path = "plan_test.rs"]
mod tests;
