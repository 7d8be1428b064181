//! Tests for listing reassignments.

use super::*;
use crate::support::test_image::image;

fn list(requested: Option<&[(&str, &[i32])]>) -> Vec<(String, Vec<i32>)> {
    let topics = requested.map(|topics| {
        let topic = |(name, indexes): &(&str, &[i32])| ListPartitionReassignmentsTopics {
            name: name.to_string(),
            partition_indexes: indexes.to_vec(),
        };
        topics.iter().map(topic).collect::<Vec<_>>()
    });
    let response = respond(&image(), topics.as_deref());
    assert_eq!((response.error_code, response.error_message), (0, None));
    let indexes = |topic: &OngoingTopicReassignment| {
        topic.partitions.iter().map(|partition| partition.partition_index).collect()
    };
    response.topics.iter().map(|topic| (topic.name.clone(), indexes(topic))).collect()
}

#[test]
fn only_requested_ongoing_reassignments_are_listed() {
    let moving = [("b".to_owned(), vec![1])];
    assert_eq!(list(None), moving);
    assert_eq!(list(Some(&[("a", &[0, 1]), ("b", &[0, 1, 2])])), moving);
    assert_eq!(list(Some(&[("b", &[0, 2, -1, 9]), ("none", &[0])])), []);
    assert_eq!(list(Some(&[])), []);
    let reported = respond(&image(), None).topics.remove(0).partitions.remove(0);
    assert_eq!(
        (reported.replicas, reported.adding_replicas, reported.removing_replicas),
        (vec![3, 2], vec![2], vec![])
    );
}
