//! Tests the pace and the order of snapshots.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

const MIB: u64 = 1 << 20;

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

fn at(ms: u64) -> Instant {
    Instant::default() + Duration::from_millis(ms)
}

#[test]
fn busy_shard_serves_large_logs_in_turn_and_small_ones_rarely() {
    let mut schedule = SnapshotSchedule::new(at(0), 64 * MIB);
    let mut counts = [0; 5];
    for now in (0..10_000).step_by(10).map(at) {
        for (index, bytes) in (0..).zip([8 * MIB, 900 * MIB, MIB, MIB, 1000]) {
            schedule.record(key(index), bytes, now);
        }
        schedule.take(now).into_iter().for_each(|key| counts[key.index.0 as usize] += 1);
    }
    assert_eq!(counts, [50, 50, 1, 1, 0]);
    assert!(!schedule.needs_checkpoint);
}

#[test]
fn idle_shard_stores_all_snapshots_and_then_needs_a_checkpoint() {
    let mut schedule = SnapshotSchedule::new(at(0), 64 * MIB);
    assert_eq!(schedule.due(), None);
    (0..8).for_each(|index| schedule.record(key(index), MIB, at(0)));
    assert_eq!(schedule.take(at(0)), [key(0)]);
    assert_eq!((schedule.take(at(499)).len(), schedule.due()), (0, Some(at(500))));
    assert_eq!([500, 501].map(|ms| schedule.take(at(ms)).len()), [5, 2]);
    assert_eq!((schedule.due(), schedule.needs_checkpoint), (None, true));
}

#[test]
fn removed_partitions_do_not_accumulate() {
    let mut schedule = SnapshotSchedule::new(at(0), 64 * MIB);
    (0..3).for_each(|index| schedule.record(key(index), MIB, at(0)));
    schedule.drop_removed(&BTreeMap::from([(key(1), ())]));
    assert_eq!(schedule.take(at(500)), [key(1)]);
}
