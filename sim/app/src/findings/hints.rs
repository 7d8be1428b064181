//! What happened to records after a fault. It is normal in Kafka, so it explains a failure but causes none.

use super::account::Read;
use super::finding::offset_range;
use super::partition::Partition;
use super::{Analysis, Finding};
use std::collections::BTreeMap;

const IF_REPEATED: &str = "If their effects are repeated, make the processing idempotent, or store the offset \
                           in one transaction with the effect. Discard a partition's state when it is revoked.";
const IF_MISSING: &str = "If their effects are missing, the commit came before the processing. Commit only \
                          after the effect is stored and the producer is flushed, and do not let \
                          enable.auto.commit cover records that wait in a queue.";

/// The hints of each kind for a run.
const HINTS_MAX: usize = 3;

impl Analysis {
    /// `faults` has the time and the name of each fault, in order.
    pub fn hints(&self, faults: &[(u64, String)]) -> Vec<Finding> {
        let (mut repeated, mut committed) = (Vec::new(), Vec::new());
        for (partition, state) in &self.partitions {
            let mut latest: BTreeMap<&str, &Read> = BTreeMap::new();
            for read in state.history.account.reads.iter().filter(|read| !read.offsets.is_empty()) {
                repeated
                    .extend(latest.insert(&read.group, read).and_then(|it| redelivery(partition, it, read)));
                committed.extend(commit_before_exit(partition, read));
            }
        }
        let first = |mut hints: Vec<Finding>| {
            hints.sort_by_key(|hint| hint.at);
            let after_fault = hints.into_iter().filter_map(|hint| {
                let (_, fault) = faults.iter().rfind(|(at, _)| *at <= hint.at)?;
                Some(Finding { what: format!("After {fault}, {}", hint.what), ..hint })
            });
            after_fault.take(HINTS_MAX)
        };
        first(committed).chain(first(repeated)).collect()
    }
}

fn redelivery(partition: &Partition, first: &Read, second: &Read) -> Option<Finding> {
    let both = first.offsets.start.max(second.offsets.start)..first.offsets.end.min(second.offsets.end);
    let what = format!(
        "{} got {} of {partition}, which {} had got for group {:?} before.",
        second.origin.lane,
        offset_range(&both),
        first.origin.lane,
        first.group
    );
    (!both.is_empty())
        .then(|| Finding { what, ..second.origin.finding("redelivered_records", "", IF_REPEATED) })
}

fn commit_before_exit(partition: &Partition, read: &Read) -> Option<Finding> {
    let (at, offsets) = (read.ended_at?, offset_range(read.last_commit.as_ref()?));
    let what = format!(
        "{} ended. Its last commit for group {:?} covered {offsets} of {partition}.",
        read.origin.lane, read.group
    );
    Some(Finding { what, at, ..read.origin.finding("committed_before_exit", "", IF_MISSING) })
}
