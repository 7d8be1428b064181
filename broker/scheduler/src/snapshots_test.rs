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

fn fixture() -> (Snapshots, LogTable) {
    let mut logs = LogTable::default();
    (0..8).for_each(|index| logs.insert(key(index)));
    (Snapshots::new(64 * MIB, at(0)), logs)
}

fn store(snapshots: &mut Snapshots, logs: &mut LogTable, now: Instant) -> Vec<PartitionKey> {
    let started = snapshots.start(logs, now);
    started.iter().for_each(|key| logs.update(*key, |state| state.snapshot = None));
    started
}

#[test]
fn busy_shard_serves_large_logs_in_turn_and_small_ones_rarely() {
    let ((mut snapshots, mut logs), mut counts) = (fixture(), [0; 5]);
    for now in (0..10_000).step_by(10).map(at) {
        for (index, bytes) in (0..).zip([8 * MIB, 900 * MIB, MIB, MIB, 1000]) {
            snapshots.record(&mut logs, key(index), bytes, now);
        }
        store(&mut snapshots, &mut logs, now).into_iter().for_each(|key| counts[key.index.0 as usize] += 1);
    }
    assert_eq!(counts, [50, 50, 1, 1, 0]);
    assert!(!snapshots.needs_checkpoint);
}

#[test]
fn idle_shard_stores_all_snapshots_and_then_needs_a_checkpoint() {
    let (mut snapshots, mut logs) = fixture();
    assert_eq!(snapshots.due(&logs), None);
    (0..8).for_each(|index| snapshots.record(&mut logs, key(index), MIB, at(0)));
    assert_eq!(store(&mut snapshots, &mut logs, at(0)), [key(0)]);
    assert_eq!((store(&mut snapshots, &mut logs, at(499)).len(), snapshots.due(&logs)), (0, Some(at(500))));
    assert_eq!([500, 501].map(|ms| store(&mut snapshots, &mut logs, at(ms)).len()), [5, 2]);
    assert_eq!((snapshots.due(&logs), snapshots.take_checkpoint(&logs)), (None, true));
}
