//! Tests for OffsetFetch responses in each version.

use super::*;
use crate::support::test_image::image;
use model::{LeaderEpoch, Offset};

fn found(
    name: &str,
    partitions: &[(i32, Option<i64>)],
) -> (String, Vec<(PartitionIndex, Option<CommittedOffset>)>) {
    let offset = |offset| CommittedOffset {
        topic_id: TopicId(Uuid::ZERO),
        offset: Offset(offset),
        epoch: LeaderEpoch(7),
        metadata: "here".to_owned(),
    };
    let partitions = partitions.iter().map(|(index, at)| (PartitionIndex(*index), at.map(offset)));
    (name.to_owned(), partitions.collect())
}

fn group(topics: Option<Vec<OffsetFetchRequestTopics>>) -> OffsetFetchRequestGroup {
    OffsetFetchRequestGroup { group_id: "g".to_owned(), topics, ..OffsetFetchRequestGroup::default() }
}

fn named(name: &str, id: Uuid, partition_indexes: &[i32]) -> OffsetFetchRequestTopics {
    OffsetFetchRequestTopics {
        name: name.to_owned(),
        topic_id: id,
        partition_indexes: partition_indexes.to_vec(),
    }
}

/// Topic, partition, offset and error.
fn told(group: &OffsetFetchResponseGroup) -> Vec<(String, Uuid, i32, i64, i16)> {
    let topics = group.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |at| (topic, at)));
    topics
        .map(|(topic, at)| {
            (topic.name.clone(), topic.topic_id, at.partition_index, at.committed_offset, at.error_code)
        })
        .collect()
}

#[test]
fn each_partition_is_answered_for_once() {
    let mut asked =
        [named("a", Uuid::ZERO, &[1, 0, 1]), named("b", Uuid::ZERO, &[0]), named("a", Uuid::ZERO, &[0, 2])];
    once(&mut asked);
    assert_eq!(asked.map(|topic| topic.partition_indexes), [vec![1, 0], vec![0], vec![2]]);
}

#[test]
fn offsets_are_told_in_the_order_asked_for_and_minus_one_where_there_is_none() {
    let asked = vec![named("a", Uuid::ZERO, &[1, 0]), named("gone", Uuid::ZERO, &[5])];
    let wanted = Wanted::of(&image(), group(Some(asked)), 9);
    let questions: Vec<_> = wanted.topics.iter().flatten().filter_map(Topic::question).collect();
    assert_eq!(questions.len(), 2, "offsets of a topic that is gone are still told");
    let offsets = vec![found("a", &[(1, Some(4)), (0, None)]), found("gone", &[(5, Some(6))])];
    let answer = wanted.answer(&image(), Ok(offsets), 9);
    let a = |partition, offset| ("a".to_owned(), Uuid([11; 16]), partition, offset, 0);
    assert_eq!(told(&answer), [a(1, 4), a(0, -1), ("gone".to_owned(), Uuid::ZERO, 5, 6, 0)]);
    let (with, without) = (&answer.topics[0].partitions[0], &answer.topics[0].partitions[1]);
    assert_eq!((with.committed_leader_epoch, with.metadata.as_deref()), (7, Some("here")));
    assert_eq!((without.committed_leader_epoch, without.metadata.as_deref()), (-1, Some("")));
}

#[test]
fn topics_are_named_by_id_from_version_10_on() {
    let (a, unknown) = (Uuid([11; 16]), Uuid([77; 16]));
    let asked = vec![named("", unknown, &[3]), named("", a, &[0])];
    let wanted = Wanted::of(&image(), group(Some(asked)), 10);
    let answer = wanted.answer(&image(), Ok(vec![found("a", &[(0, Some(9))])]), 10);
    let unknown_id = ErrorCode::UnknownTopicId as i16;
    let answered: Vec<_> =
        told(&answer).into_iter().map(|(_, id, at, offset, code)| (id, at, offset, code)).collect();
    assert_eq!(answered, [(unknown, 3, -1, unknown_id), (a, 0, 9, 0)]);

    let all = Wanted::of(&image(), group(None), 10);
    let answer =
        all.answer(&image(), Ok(vec![found("a", &[(0, Some(9))]), found("gone", &[(0, Some(1))])]), 10);
    assert_eq!(told(&answer).len(), 1, "a topic that is gone has no id");
    assert_eq!(answer.topics[0].topic_id, a);
}

#[test]
fn nothing_is_told_of_an_earlier_topic_of_the_same_name() {
    let mut offsets = vec![found("a", &[(0, Some(9)), (1, Some(8))]), found("b", &[(0, Some(7))])];
    for ((_, offset), id) in offsets.iter_mut().flat_map(|(_, partitions)| partitions).zip([11, 77, 77]) {
        offset.as_mut().unwrap().topic_id = TopicId(Uuid([id; 16]));
    }
    for version in [8, 10] {
        let all = Wanted::of(&image(), group(None), version);
        let answer = all.answer(&image(), Ok(offsets.clone()), version);
        let told: Vec<_> = told(&answer).into_iter().map(|(.., at, offset, _)| (at, offset)).collect();
        assert_eq!(told, [(0, 9)], "version {version}");
    }
}

#[test]
fn an_error_is_the_groups_and_in_version_1_each_partitions() {
    let code = ErrorCode::NotCoordinator;
    for (version, partitions) in [(1, 2), (2, 0), (9, 0)] {
        let wanted = Wanted::of(&image(), group(Some(vec![named("a", Uuid::ZERO, &[0, 1])])), version);
        let answer = wanted.answer(&image(), Err(code), version);
        assert_eq!(answer.error_code, code as i16);
        assert_eq!(told(&answer).len(), partitions, "version {version}");
        assert!(told(&answer).iter().all(|(.., error)| *error == code as i16));
    }
}
