//! Checks the limit on open segment files against a model of the logs.

use super::*;
use model::{PartitionIndex, TopicId};
use proptest::prelude::*;

#[derive(Default)]
struct Model {
    open: BTreeSet<PartitionKey>,
    unsynced: BTreeSet<PartitionKey>,
    syncing: BTreeSet<PartitionKey>,
}

impl LogFiles for Model {
    fn try_close(&mut self, key: PartitionKey) -> bool {
        assert!(self.open.contains(&key));
        if self.unsynced.contains(&key) {
            self.syncing.insert(key);
            return false;
        }
        self.open.remove(&key)
    }

    fn is_busy(&self, key: PartitionKey) -> bool {
        self.syncing.contains(&key)
    }

    fn lacks_space(&self) -> bool {
        false
    }
}

impl Model {
    fn finish_fsync(&mut self, key: PartitionKey, files: &mut OpenFiles) {
        self.unsynced.remove(&key);
        self.syncing.remove(&key);
        files.continue_closing(key, self);
    }
}

proptest! {
    #[test]
    fn files_stay_within_the_limit_and_a_write_waits_only_for_requested_fsyncs(
        limit in 1..12usize,
        steps in prop::collection::vec((0..6, 0..16), 1..200),
    ) {
        let (mut files, mut logs) = (OpenFiles::new(limit), Model::default());
        for (step, index) in steps {
            let key = PartitionKey { topic: TopicId::default(), index: PartitionIndex(index) };
            match step {
                0 => logs.finish_fsync(key, &mut files),
                1 => {
                    files.remove(key);
                    logs.open.remove(&key);
                    logs.finish_fsync(key, &mut files);
                }
                _ => {
                    while !files.reserve(key, &mut logs) {
                        let awaited = *logs.syncing.first().expect("the write waits for ever");
                        logs.finish_fsync(awaited, &mut files);
                    }
                    logs.open.insert(key);
                    logs.unsynced.insert(key);
                }
            }
            prop_assert!(logs.open.len() <= files.limit);
            prop_assert_eq!(logs.open.len(), files.by_age.len() + files.closing.len());
        }
    }
}
