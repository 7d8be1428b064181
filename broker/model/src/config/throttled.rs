//! A topic's list of throttled replicas (KIP-73): `*`, or comma-separated `partition:broker` pairs.

use super::entry::Entry;
use super::value::{ConfigError, trim};
use crate::{BrokerId, PartitionIndex};
use std::collections::BTreeSet;

/// The partitions that the list throttles on one broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// All partitions.
    All,
    /// Only the listed partitions.
    These(BTreeSet<PartitionIndex>),
}

impl ThrottledReplicas {
    /// Parses the partitions that `text` lists for `broker`. Malformed members are ignored.
    pub fn of(text: &str, broker: BrokerId) -> ThrottledReplicas {
        if trim(text) == "*" {
            return ThrottledReplicas::All;
        }
        let replica = |member: &str| {
            let (partition, on) = trim(member).split_once(':')?;
            let partition = partition.parse().ok().map(PartitionIndex)?;
            (on.parse() == Ok(broker.0)).then_some(partition)
        };
        ThrottledReplicas::These(text.split(',').filter_map(replica).collect())
    }

    /// Whether `partition` is throttled.
    pub fn contains(&self, partition: PartitionIndex) -> bool {
        match self {
            ThrottledReplicas::All => true,
            ThrottledReplicas::These(partitions) => partitions.contains(&partition),
        }
    }
}

/// Rejects a malformed list, as Kafka does.
pub(super) fn check(entry: &Entry, members: &[String]) -> Result<(), ConfigError> {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    let replica = |text: &String| text.split_once(':').is_some_and(|(p, b)| digits(p) && digits(b));
    if members.concat() == "*" || members.iter().all(|member| member.is_empty() || replica(member)) {
        return Ok(());
    }
    let reason = format!(
        "{} must be the literal '*' or a list of replicas in the following format: \
         [partitionId]:[brokerId],[partitionId]:[brokerId],...",
        entry.name
    );
    Err(ConfigError::invalid(entry.name, format!("[{}]", members.join(", ")), reason))
}

#[cfg(test)]
#[path = "throttled_test.rs"]
mod tests;
