//! Tests of the batching of recovery point reports.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

#[test]
fn syncs_that_follow_closely_are_told_of_together() {
    let begin = Instant(5_000_000_000);
    let mut untold = Untold::new(begin, u64::MAX);
    assert_eq!(untold.due(), None);
    untold.add(key(1), 100);
    assert_eq!(untold.take(begin), BTreeSet::from([key(1)]));
    assert_eq!(untold.due(), None);
    let soon = begin + EVERY / 2;
    [key(1), key(2), key(1)].into_iter().for_each(|key| untold.add(key, 100));
    assert!(untold.take(soon).is_empty());
    let due = untold.due().unwrap();
    assert_eq!(due, begin + EVERY);
    assert_eq!(untold.take(due), BTreeSet::from([key(1), key(2)]));
}

#[test]
fn many_bytes_do_not_wait_for_their_turn() {
    let begin = Instant(5_000_000_000);
    let mut untold = Untold::new(begin, 300);
    untold.add(key(1), 100);
    assert_eq!(untold.take(begin).len(), 1);
    let soon = begin + EVERY / 2;
    untold.add(key(2), 199);
    assert!(!untold.is_urgent(soon) && untold.take(soon).is_empty());
    // Bytes that were reported on schedule are not checkpointed yet, so they count too.
    untold.add(key(2), 1);
    assert!(untold.is_urgent(soon));
    assert_eq!(untold.take(soon), BTreeSet::from([key(2)]));
    untold.add(key(2), 299);
    assert!(!untold.is_urgent(soon));
}
