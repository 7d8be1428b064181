//! `dropped_records`: a producer gave up after a timeout or a retriable error, and
//! the topic lacks the records.
//!
//! Only errors of a leader change or a small ISR count. An application may expect others, such as
//! `MessageTooLarge`.

use super::Finding;
use super::finding::record_count;
use super::log::LogIndex;
use super::partition::{Partition, PartitionState};
use super::retries::Failed;
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

const REMEDY: &str = "Set enable.idempotence=true, keep retries and delivery.timeout.ms high enough for a \
                      leader election, flush the producer before exit, and check the result of every send.";

const TEMPORARY_ERRORS: &[ErrorCode] = &[
    ErrorCode::LeaderNotAvailable,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::NotEnoughReplicas,
    ErrorCode::NotEnoughReplicasAfterAppend,
    ErrorCode::RequestTimedOut,
];

fn rejected(state: &PartitionState) -> impl Iterator<Item = &Failed> {
    let failed = state.history.retries.not_resent();
    failed.filter(|failed| failed.error.is_none_or(|error| TEMPORARY_ERRORS.contains(&error)))
}

/// The topics with rejected records. The application may have sent those again to any partition.
pub(super) fn needed_topics(partitions: &BTreeMap<Partition, PartitionState>) -> BTreeSet<&str> {
    let affected = partitions.iter().filter(|(_, state)| rejected(state).next().is_some());
    affected.map(|(partition, _)| partition.topic.as_str()).collect()
}

pub(super) fn findings(
    partitions: &BTreeMap<Partition, PartitionState>,
    logs: &BTreeMap<Partition, LogIndex>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for topic in needed_topics(partitions) {
        let states = || partitions.range(Partition::all_of(topic));
        let complete: Option<Vec<&LogIndex>> =
            states().map(|(partition, _)| logs.get(partition).filter(|log| log.is_complete())).collect();
        let Some(complete) = complete else { continue };
        let batches = states().flat_map(|(_, state)| rejected(state));
        let mut missing: BTreeSet<u64> =
            batches.flat_map(|failed| failed.not_resent.keys().copied()).collect();
        for (_, digest) in complete.into_iter().flat_map(LogIndex::non_transactional_records) {
            missing.remove(&digest.content);
        }
        findings.extend(states().filter_map(|(partition, state)| finding(partition, state, &missing)));
    }
    findings
}

fn finding(partition: &Partition, state: &PartitionState, missing: &BTreeSet<u64>) -> Option<Finding> {
    let dropped = |failed: &Failed| -> usize {
        failed
            .not_resent
            .iter()
            .filter(|(content, _)| missing.contains(content))
            .map(|(_, count)| count)
            .sum()
    };
    let first = rejected(state).find(|failed| dropped(failed) > 0)?;
    let what = format!(
        "got {} for a Produce to {partition} and did not send the records again. The topic lacks {}.",
        first.cause(),
        record_count(rejected(state).map(dropped).sum())
    );
    Some(first.origin.finding("dropped_records", &what, REMEDY).about(&partition.topic))
}

#[cfg(test)]
#[path = "dropped_records_test.rs"]
mod tests;
