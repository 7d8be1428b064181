//! Tests of the batching of recovery point reports.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

#[test]
fn fsyncs_within_the_interval_are_reported_together() {
    let begin = Instant(5_000_000_000);
    let mut pending = PendingRecoveryPoints::new(begin, u64::MAX);
    assert_eq!(pending.due(), None);
    pending.add(key(1), 100);
    assert_eq!(pending.take(begin), BTreeSet::from([key(1)]));
    assert_eq!(pending.due(), None);
    let soon = begin + REPORT_INTERVAL / 2;
    [key(1), key(2), key(1)].into_iter().for_each(|key| pending.add(key, 100));
    assert!(pending.take(soon).is_empty());
    let due = pending.due().unwrap();
    assert_eq!(due, begin + REPORT_INTERVAL);
    assert_eq!(pending.take(due), BTreeSet::from([key(1), key(2)]));
}

#[test]
fn byte_threshold_forces_an_immediate_report() {
    let begin = Instant(5_000_000_000);
    let mut pending = PendingRecoveryPoints::new(begin, 300);
    pending.add(key(1), 100);
    assert_eq!(pending.take(begin).len(), 1);
    let soon = begin + REPORT_INTERVAL / 2;
    pending.add(key(2), 199);
    assert!(!pending.is_urgent(soon) && pending.take(soon).is_empty());
    // Bytes that were reported on schedule are not checkpointed yet, so they count too.
    pending.add(key(2), 1);
    assert!(pending.is_urgent(soon));
    assert_eq!(pending.take(soon), BTreeSet::from([key(2)]));
    pending.add(key(2), 299);
    assert!(!pending.is_urgent(soon));
}
