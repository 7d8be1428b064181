//! Tests which offsets OffsetFetch sees while newer offset records are above the high watermark of
//! `__consumer_offsets`. An inherited change is such a record that an earlier coordinator wrote.

use super::*;

/// Writes an offset, or its tombstone, for a partition of `t`.
fn change(
    uncommitted: &mut Uncommitted,
    persisted: &mut PersistedGroup,
    partition: i32,
    offset: Option<i64>,
) {
    let key = OffsetCommitKey { group: "g".into(), topic: "t".into(), partition };
    let value = offset.map(|offset| OffsetCommitValue { offset, ..Default::default() });
    let record = GroupRecord::Offset(key, value);
    uncommitted.track(&record, persisted);
    persisted.replay(&record);
}

/// The previous offsets by partition, or `None` if they are unknown.
fn before(uncommitted: &Uncommitted) -> Option<Vec<(i32, Option<i64>)>> {
    let before = uncommitted.before("g")?;
    let partitions = before.get("t").into_iter().flatten();
    Some(partitions.map(|(partition, value)| (*partition, value.map(|value| value.offset))).collect())
}

#[test]
fn value_before_the_oldest_uncommitted_change_is_reported() {
    let (mut uncommitted, mut persisted) = (Uncommitted::default(), PersistedGroup::default());
    for (partition, offset) in [(0, Some(5)), (1, Some(6)), (0, Some(7)), (0, None)] {
        change(&mut uncommitted, &mut persisted, partition, offset);
    }
    assert_eq!(before(&uncommitted), Some(vec![(0, None), (1, None)]));
    uncommitted.commit(2);
    assert_eq!(before(&uncommitted), Some(vec![(0, Some(5))]));
    uncommitted.commit(1);
    assert_eq!(before(&uncommitted), Some(vec![(0, Some(7))]));
    assert_eq!(uncommitted.before("h"), Some(PreviousOffsets::new()), "another group");
    uncommitted.commit(1);
    assert_eq!(before(&uncommitted), Some(vec![]));
}

#[test]
fn previous_value_is_unknown_while_an_inherited_change_is_uncommitted() {
    let (mut uncommitted, mut persisted) = (Uncommitted::default(), PersistedGroup::default());
    let key = |group: &str| OffsetCommitKey { group: group.into(), topic: "t".into(), partition: 0 };
    for group in ["g", "h"] {
        uncommitted.inherit(&GroupRecord::Offset(key(group), None), &persisted);
    }
    change(&mut uncommitted, &mut persisted, 0, Some(5));
    assert_eq!((before(&uncommitted), uncommitted.before("h")), (None, None));
    assert_eq!(uncommitted.before("i"), Some(PreviousOffsets::new()), "another group");
    uncommitted.commit(1);
    assert_eq!(before(&uncommitted), Some(vec![(0, None)]), "the remaining change is not inherited");
    assert_eq!(uncommitted.before("h"), None);
    uncommitted.commit(1);
    assert_eq!(uncommitted.before("h"), Some(PreviousOffsets::new()));
}

#[test]
fn tracked_changes_are_bounded() {
    let (mut uncommitted, mut persisted) = (Uncommitted::default(), PersistedGroup::default());
    for offset in 0..=CHANGES_MAX as i64 {
        change(&mut uncommitted, &mut persisted, 0, Some(offset));
    }
    assert_eq!((before(&uncommitted), uncommitted.changes.len()), (None, CHANGES_MAX));
    uncommitted.commit(CHANGES_MAX);
    change(&mut uncommitted, &mut persisted, 0, Some(-7));
    assert_eq!(before(&uncommitted), None, "the untracked change is still uncommitted");
    uncommitted.commit(1);
    assert_eq!(before(&uncommitted), Some(vec![(0, Some(CHANGES_MAX as i64))]));
}
