//! Property test of the flush schedule: each log is due once, at its earliest deadline.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};
use proptest::prelude::*;

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

proptest! {
    #[test]
    fn logs_are_due_at_their_earliest_deadline(steps in prop::collection::vec((0..5i32, 0..50u64, 0..20u64), 1..100)) {
        let (mut flushes, mut model) = (FlushSchedule::default(), BTreeMap::new());
        let mut now = Instant(0);
        for (index, within, passes) in steps {
            let at = Instant(now.0 + within);
            flushes.schedule(key(index), at);
            model.entry(key(index)).and_modify(|due: &mut Instant| *due = at.min(*due)).or_insert(at);
            now = Instant(now.0 + passes);
            let due: Vec<_> = model.extract_if(.., |_, at: &mut Instant| *at <= now).map(|(key, _)| key).collect();
            prop_assert_eq!(flushes.take(now), due);
            prop_assert_eq!(flushes.due(), model.values().min().copied());
        }
    }
}
