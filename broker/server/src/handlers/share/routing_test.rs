//! Work that fails at only some of the share coordinators.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

#[test]
fn first_initialization_of_a_topic_is_repeated_as_a_whole() {
    let key = |topic, index| PartitionKey { topic: TopicId(Uuid([topic; 16])), index: PartitionIndex(index) };
    let partitions = [key(1, 0), key(1, 1), key(2, 0)];
    let errors = BTreeMap::from([(key(1, 1), ErrorCode::CoordinatorNotAvailable)]);
    assert_eq!(partitions_to_repeat(&partitions, &BTreeMap::new(), &errors), [key(1, 0), key(1, 1)].into());
    let reset = partitions.map(|key| (key, 7)).into();
    assert_eq!(partitions_to_repeat(&partitions, &reset, &errors), [key(1, 1)].into());
}
