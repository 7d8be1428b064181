//! Tests the division of partitions among fetchers.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

fn fetcher(leader: i32, index: usize) -> Option<FetcherId> {
    Some(FetcherId { leader: BrokerId(leader), index })
}

#[test]
fn every_third_partition_is_spread_over_three_fetchers() {
    let mut routes = Routes::new(3);
    for index in 0..9 {
        let added = routes.update(key(3 * index), Some(BrokerId(1)));
        assert_eq!(added, (None, fetcher(1, index as usize % 3)));
    }
}

#[test]
fn partition_keeps_its_fetcher_until_its_leader_changes() {
    let mut routes = Routes::new(2);
    (0..2).for_each(|index| _ = routes.update(key(index), Some(BrokerId(1))));
    assert_eq!(routes.update(key(1), Some(BrokerId(1))), (None, fetcher(1, 1)));
    assert_eq!(routes.update(key(1), Some(BrokerId(2))), (fetcher(1, 1), fetcher(2, 0)));
    assert_eq!(routes.update(key(2), Some(BrokerId(1))), (None, fetcher(1, 1)), "that fetcher has none");
    assert_eq!(routes.update(key(1), None), (fetcher(2, 0), None));
    assert_eq!(routes.update(key(1), None), (None, None));
}
