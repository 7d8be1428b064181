//! Tests of the in-memory checkpoint table.

use super::*;
use model::PartitionIndex;

#[test]
fn unopened_logs_keep_their_checkpoints() {
    let name = |topic: &str| PartitionName::new(topic, PartitionIndex(0));
    let mut table = CheckpointTable::default();
    for topic in ["opened", "unopened"] {
        table.recovery_points.insert(name(topic), Offset(7));
        table.log_starts.insert(name(topic), Offset(2));
    }
    // A truncation may lower the recovery point, so the latest update wins.
    table.record(LogOffsets { name: name("opened"), recovery_point: Offset(5), log_start: Offset(3) });
    let offsets = |map: &OffsetCheckpoint| map.values().map(|offset| offset.0).collect::<Vec<_>>();
    assert_eq!(offsets(&table.recovery_points), [5, 7]);
    assert_eq!(offsets(&table.log_starts), [3, 2]);
    table.remove(&name("unopened"));
    assert_eq!((offsets(&table.recovery_points), offsets(&table.log_starts)), (vec![5], vec![3]));
}

#[test]
fn removing_a_log_removes_its_high_watermark() {
    let name = PartitionName::new("t", PartitionIndex(0));
    let mut table = CheckpointTable::default();
    table.high_watermarks.insert(name.clone(), Offset(7));
    table.remove(&name);
    assert!(table.high_watermarks.is_empty());
}

#[test]
fn truncation_lowers_checkpointed_high_watermark() {
    let name = PartitionName::new("t", PartitionIndex(0));
    let mut table = CheckpointTable::default();
    table.truncate(&name, Offset(5));
    assert_eq!(table, CheckpointTable::default(), "the log has no entry");
    table.high_watermarks.insert(name.clone(), Offset(7));
    table.truncate(&name, Offset(7));
    assert!(!table.high_watermark_lowered, "the file is still correct");
    table.truncate(&name, Offset(5));
    assert_eq!((table.high_watermarks[&name], table.high_watermark_lowered), (Offset(5), true));
}

#[test]
fn only_changes_that_a_truncation_relies_on_need_a_write() {
    let [name, other] = ["t", "other"].map(|topic| PartitionName::new(topic, PartitionIndex(0)));
    let offsets = |point, start| LogOffsets {
        name: name.clone(),
        recovery_point: Offset(point),
        log_start: Offset(start),
    };
    let needs_write = |change: &dyn Fn(&mut CheckpointTable)| {
        let mut table = CheckpointTable::default();
        table.record(offsets(7, 0));
        table.high_watermarks.insert(name.clone(), Offset(7));
        table.cleaned.insert(name.clone(), Offset(3));
        change(&mut table);
        assert!(!table.needs_write(&other), "another log has changed");
        table.needs_write(&name)
    };
    assert!(!needs_write(&|table| table.record(offsets(9, 0))));
    assert!(!needs_write(&|table| table.truncate(&name, Offset(7))));
    assert!(needs_write(&|table| table.record(offsets(6, 0))));
    assert!(needs_write(&|table| [6, 9].into_iter().for_each(|point| table.record(offsets(point, 0)))));
    assert!(needs_write(&|table| table.record(offsets(7, 1))));
    assert!(needs_write(&|table| table.truncate(&name, Offset(6))));
    assert!(needs_write(&|table| table.remove_cleaned(&name)));
    assert!(needs_write(&|table| table.remove(&name)));
}
