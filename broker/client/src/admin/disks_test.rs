//! Tests of the search for replicas without an open log.

use super::*;
use crate::admin::{AdminError, PartitionDescription, ReplicaLog};

#[test]
fn only_a_broker_that_has_responded_can_lack_a_log() {
    let (replicas, in_sync) = (vec![1, 2, 3, 4], vec![1, 2, 3, 4]);
    let partitions =
        vec![PartitionDescription { index: 0, leader: Some(1), leader_epoch: 0, replicas, in_sync }];
    let topic =
        TopicDescription { name: "t".to_owned(), id: Default::default(), internal: false, partitions };
    let with_log_of = |topic| {
        let log = ReplicaLog { partition: TopicPartition::new(topic, 0), bytes: 0, offset_lag: 0 };
        Ok(vec![LogDirDescription { replicas: vec![log], ..Default::default() }])
    };
    let silent = Err(AdminError::Unreachable(String::new()));
    let directories =
        LogDirDescriptions::from([(1, with_log_of("t")), (2, with_log_of("other")), (3, silent)]);
    assert_eq!(
        replicas_without_log(&[topic], &directories),
        BTreeSet::from([(TopicPartition::new("t", 0), 2)])
    );
}
