//! Tests that a reassignment's throttle fits into its configs, and that its removal keeps other entries.

use super::*;
use crate::admin::{PartitionDescription, TopicPartition};
use proptest::prelude::*;

const BROKERS: [i32; 5] = [1, 2, 3, 4, 5];

fn topic(partitions: i32) -> TopicDescription {
    let partition = |index| PartitionDescription {
        index,
        leader: Some(1),
        leader_epoch: 0,
        replicas: vec![1, 2, 4],
        in_sync: vec![1, 2, 4],
    };
    let partitions = (0..partitions).map(partition).collect();
    TopicDescription { name: "t".to_owned(), id: Default::default(), internal: false, partitions }
}

/// A reassignment from 1, 2, 3 to 1, 2, 4.
fn moving(index: i32) -> Reassignment {
    let partition = TopicPartition::new("t", index);
    Reassignment { partition, replicas: vec![1, 2, 4, 3], adding: vec![4], removing: vec![3] }
}

fn lists(texts: [&str; 2]) -> ThrottleLists {
    ThrottleLists(texts.map(List::parse))
}

fn texts(lists: &ThrottleLists) -> [String; 2] {
    lists.0.each_ref().map(List::text)
}

/// The lists as the cluster stores them after a throttle for the first `count` partitions.
fn throttled(mut before: ThrottleLists, count: i32) -> ThrottleLists {
    (0..count).for_each(|index| before.add(index, &[1, 2, 3], &[4]));
    before.widen();
    lists(texts(&before).each_ref().map(String::as_str))
}

#[test]
fn lists_of_a_wide_topic_fit_and_are_removed_with_its_last_move() {
    for (count, wildcards) in [(1_000, [false, false]), (1_800, [true, false]), (10_000, [true, true])] {
        let (topic, mut after) = (topic(count), throttled(ThrottleLists::default(), count));
        assert_eq!(texts(&after).map(|text| text == "*"), wildcards);
        assert!(texts(&after).iter().all(|text| text.len() <= VALUE_BYTES_MAX));
        assert!((0..count).all(|index| after.throttles(index, 2, 4) == [true, true]));
        after.remove_ended(&topic, &[&moving(1)], &[&moving(0)], &BROKERS);
        assert_eq!(after.throttles(1, 2, 4), [true, true]);
        let freed = after.remove_ended(&topic, &[], &[&moving(1)], &BROKERS);
        assert_eq!(texts(&after), ["", ""]);
        assert!(freed.is_superset(&BTreeSet::from([1, 2, 3, 4])));
    }
}

#[test]
fn topic_that_has_not_moved_keeps_its_lists() {
    for before in [["", "*"], ["*", "*"], ["0:1,0:2", "0:4"], ["10:1", ""]] {
        for count in [1, 10_000] {
            let mut after = lists(before);
            assert!(after.remove_ended(&topic(count), &[], &[], &BROKERS).is_empty());
            assert_eq!(after.changes_from(&lists(before)), []);
        }
    }
}

#[test]
fn entries_of_another_tool_are_removed_if_they_name_the_new_replica() {
    let mut after = lists(["0:1,0:2,0:3,1:1", "0:4,1:2"]);
    let freed = after.remove_ended(&topic(2), &[], &[&moving(0), &moving(1)], &BROKERS);
    assert_eq!((texts(&after), freed), (["1:1", "1:2"].map(String::from), BTreeSet::from([1, 2, 3, 4])));
}

fn operators_list() -> impl Strategy<Value = String> {
    let entries = prop::collection::btree_set((0..12, 1..4), 0..6)
        .prop_map(|others| List { others, ..List::default() }.text());
    prop_oneof![Just("*".to_owned()), entries]
}

proptest! {
    #[test]
    fn removal_restores_the_lists_of_the_operator(
        leaders in operators_list(),
        followers in operators_list(),
        count in 1..12,
        was_seen: bool,
    ) {
        let before = lists([&leaders, &followers]);
        let mut after = throttled(before.clone(), count);
        prop_assert!((0..count).all(|index| after.throttles(index, 1, 4) == [true, true]));
        let ended: Vec<Reassignment> = (0..count).filter(|_| was_seen).map(moving).collect();
        after.remove_ended(&topic(12), &[], &Vec::from_iter(&ended), &BROKERS);
        prop_assert_eq!(after, before);
    }
}
