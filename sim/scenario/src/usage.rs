//! The resources that a scenario's budget limits.

use serde::{Deserialize, Serialize};

/// A broker's resource usage, or the limit on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Usage {
    /// Bytes allocated by the whole simulation: brokers, clients, disks and checkers together.
    pub memory_bytes: u64,
    /// Open files and connections of one broker.
    pub descriptors: u64,
    /// Live tasks of one broker, without two for each of its connections. `descriptors` limits those.
    pub tasks: u64,
    /// Bytes on one broker's disk.
    pub disk_bytes: u64,
}

impl Usage {
    /// The field-wise maximum.
    pub fn max(&self, other: &Usage) -> Usage {
        Usage {
            memory_bytes: self.memory_bytes.max(other.memory_bytes),
            descriptors: self.descriptors.max(other.descriptors),
            tasks: self.tasks.max(other.tasks),
            disk_bytes: self.disk_bytes.max(other.disk_bytes),
        }
    }
}
