//! Parses the output of `tidemark topics describe`: each partition's leader, replicas and ISR.

use crate::fabric::HostId;

/// The description of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Its topic.
    pub topic: String,
    /// The partition index.
    pub index: u32,
    /// The leader, if any.
    pub leader: Option<HostId>,
    /// The replicas.
    pub replicas: Vec<HostId>,
    /// The ISR.
    pub in_sync: Vec<HostId>,
}

impl Partition {
    /// Whether the partition has a leader and a full ISR.
    pub fn is_healthy(&self) -> bool {
        self.leader.is_some() && self.in_sync.len() == self.replicas.len()
    }
}

/// Counts the partitions that are not healthy, and describes the first ten.
pub fn summary(partitions: &[Partition]) -> String {
    let unhealthy: Vec<&Partition> = partitions.iter().filter(|partition| !partition.is_healthy()).collect();
    let first = &unhealthy[..unhealthy.len().min(10)];
    format!("{} of {} partitions lack a leader or a full ISR: {first:?}", unhealthy.len(), partitions.len())
}

/// Parses the output of `tidemark topics describe`.
pub fn parse(output: &str) -> Result<Vec<Partition>, String> {
    let lines = output.lines().filter(|line| line.starts_with('\t'));
    lines.map(|line| partition(line).ok_or_else(|| format!("invalid partition line: {line}"))).collect()
}

fn partition(line: &str) -> Option<Partition> {
    let field = |name: &str| line.split('\t').find_map(|field| field.strip_prefix(name)?.strip_prefix(": "));
    let brokers = |name: &str| -> Option<Vec<HostId>> {
        field(name)?.split(',').filter(|id| !id.is_empty()).map(|id| id.parse().ok()).collect()
    };
    let leader = match field("Leader")? {
        "none" => None,
        id => Some(id.parse().ok()?),
    };
    Some(Partition {
        topic: field("Topic")?.to_string(),
        index: field("Partition")?.parse().ok()?,
        leader,
        replicas: brokers("Replicas")?,
        in_sync: brokers("Isr")?,
    })
}

#[cfg(test)]
#[path = "topics_test.rs"]
mod tests;
