//! Tests how compactions share the dedupe buffer.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

fn running(shares: &[u64]) -> BTreeMap<PartitionKey, u64> {
    let key = |index| PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) };
    (0..).map(key).zip(shares.iter().copied()).collect()
}

#[test]
fn compactions_exceed_neither_the_thread_count_nor_the_dedupe_buffer() {
    assert_eq!(memory_share(100, 0, &running(&[])), None);
    assert_eq!(memory_share(100, 1, &running(&[])), Some(100));
    assert_eq!(memory_share(100, 3, &running(&[33, 33])), Some(33));
    assert_eq!(memory_share(100, 2, &running(&[25, 25])), None, "the count was lowered");
    assert_eq!(memory_share(100, 2, &running(&[100])), None, "the count was raised");
}
