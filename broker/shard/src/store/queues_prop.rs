//! Each partition's operations finish in order, and wait for no other partition.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};
use proptest::prelude::*;
use std::collections::BTreeSet;

proptest! {
    #[test]
    fn only_its_own_partition_delays_an_operation(steps in prop::collection::vec((0..4i32, 0..4u8, 0..3u8), 1..200)) {
        let mut queues = OperationQueues::new();
        let mut expected: BTreeMap<PartitionKey, VecDeque<usize>> = BTreeMap::new();
        let (mut running, mut blocked) = (BTreeSet::new(), VecDeque::new());
        for (number, (index, step, outcome)) in steps.into_iter().enumerate() {
            let key = PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) };
            match step {
                0 if running.remove(&key) => queues.resume(key, Progress::Done),
                1 => {
                    prop_assert_eq!(queues.blocked(Resource::ActiveFile, 0), blocked.pop_front());
                    queues.unblock(Resource::ActiveFile, 0);
                }
                _ => {
                    queues.push(key, number);
                    expected.entry(key).or_default().push_back(number);
                }
            }
            while let Some((key, operation)) = queues.begin() {
                prop_assert!(!running.contains(&key) && !blocked.contains(&key));
                let waiting = expected.get_mut(&key).unwrap();
                prop_assert_eq!(waiting.pop_front(), Some(operation));
                queues.resume(key, match outcome {
                    0 => Progress::Done,
                    1 => {
                        running.insert(key);
                        Progress::Running
                    }
                    _ => {
                        waiting.push_front(operation);
                        blocked.push_back(key);
                        Progress::Blocked(Resource::ActiveFile, operation)
                    }
                });
            }
            for (key, waiting) in &expected {
                prop_assert!(waiting.is_empty() || running.contains(key) || blocked.contains(key));
            }
            prop_assert_eq!(queues.len(), expected.values().map(VecDeque::len).sum::<usize>());
            prop_assert_eq!(queues.is_empty(), running.is_empty() && blocked.is_empty());
        }
    }
}
