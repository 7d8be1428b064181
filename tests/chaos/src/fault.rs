//! Describes the faults that can be injected into the cluster.

use crate::fabric::HostId;
use std::fmt;
use std::num::NonZeroU32;
use std::time::Duration;

/// The target of a fault, which is resolved to a node at injection time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The current leader of a partition.
    Leader {
        /// The topic's index.
        topic: u32,
        /// The partition's index.
        partition: u32,
    },
    /// The active controller.
    Controller,
    /// A specific node.
    Node(HostId),
}

/// The hosts from which a node is isolated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// The other nodes only. Clients can still reach it.
    Nodes,
    /// The other nodes and the clients.
    All,
}

/// A fault, which is injected and later healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// `kill -9`, then a restart.
    Kill(Target),
    /// SIGSTOP, then SIGCONT.
    Pause(Target),
    /// All links of a node are cut in both directions.
    Isolate(Target, Isolation),
    /// The link from one node to another is cut in one direction.
    OneWay(HostId, HostId),
    /// All links of a node have added latency, and optionally a bandwidth limit.
    Slow {
        /// The target node.
        target: Target,
        /// The added latency.
        delay: Duration,
        /// The maximum additional random latency.
        jitter: Duration,
        /// The bandwidth of each link, in bytes per second.
        rate: Option<NonZeroU32>,
    },
    /// All links of a node lose packets.
    Lossy {
        /// The target node.
        target: Target,
        /// The packet loss, in parts per million.
        loss_ppm: u32,
    },
    /// A node's disk has no space left.
    DiskFull(Target),
    /// A rolling restart, with a clean shutdown of each node.
    Rolling,
}

impl Fault {
    /// The target, if the fault affects one node.
    pub fn target(&self) -> Option<Target> {
        match self {
            Fault::Kill(target)
            | Fault::Pause(target)
            | Fault::Isolate(target, _)
            | Fault::DiskFull(target) => Some(*target),
            Fault::Slow { target, .. } | Fault::Lossy { target, .. } => Some(*target),
            Fault::OneWay(from, _) => Some(Target::Node(*from)),
            Fault::Rolling => None,
        }
    }

    /// The report row for this fault when it hits `target`.
    pub fn kind(&self, target: Target) -> String {
        match self {
            Fault::Kill(_) => format!("kill -9 of {target}"),
            Fault::Pause(_) => format!("SIGSTOP of {target}"),
            Fault::Isolate(_, Isolation::Nodes) => format!("{target} isolated from other nodes"),
            Fault::Isolate(_, Isolation::All) => format!("{target} fully isolated"),
            Fault::OneWay(..) => "one-way partition".to_string(),
            Fault::Slow { .. } => "slow links of a node".to_string(),
            Fault::Lossy { .. } => "lossy links of a node".to_string(),
            Fault::DiskFull(_) => format!("full disk of {target}"),
            Fault::Rolling => "rolling restart".to_string(),
        }
    }
}

impl fmt::Display for Fault {
    /// Formats the details that [`Fault::kind`] omits.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::OneWay(from, to) => write!(f, " ({from} to {to})"),
            Fault::Slow { delay, jitter, rate, .. } => {
                write!(f, " ({} ms plus up to {} ms jitter", delay.as_millis(), jitter.as_millis())?;
                match rate {
                    Some(rate) => write!(f, ", {rate} bytes/s)"),
                    None => f.write_str(")"),
                }
            }
            Fault::Lossy { loss_ppm, .. } => write!(f, " ({:.1} %)", f64::from(*loss_ppm) / 10_000.0),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Target::Leader { .. } => "a leader",
            Target::Controller => "the active controller",
            Target::Node(_) => "a node",
        })
    }
}
