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
fn summary(group: &OffsetFetchResponseGroup) -> Vec<(String, Uuid, i32, i64, i16)> {
    let topics = group.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |at| (topic, at)));
    topics
        .map(|(topic, at)| {
            (topic.name.clone(), topic.topic_id, at.partition_index, at.committed_offset, at.error_code)
        })
        .collect()
}

#[test]
fn duplicate_partitions_are_removed() {
    let mut topic_list =
        [named("a", Uuid::ZERO, &[1, 0, 1]), named("b", Uuid::ZERO, &[0]), named("a", Uuid::ZERO, &[0, 2])];
    deduplicate_partitions(&mut topic_list);
    assert_eq!(topic_list.map(|topic| topic.partition_indexes), [vec![1, 0], vec![0], vec![2]]);
}

#[test]
fn offsets_are_in_request_order_with_minus_one_if_absent() {
    let topic_list = vec![named("a", Uuid::ZERO, &[1, 0]), named("gone", Uuid::ZERO, &[5])];
    let requested = RequestedGroup::of(&image(), group(Some(topic_list)), 9);
    let queries: Vec<_> = requested.topics.iter().flatten().filter_map(QueriedTopic::to_query).collect();
    assert_eq!(queries.len(), 2, "offsets of a deleted topic are still returned");
    let offsets = vec![found("a", &[(1, Some(4)), (0, None)]), found("gone", &[(5, Some(6))])];
    let response = requested.into_response(&image(), Ok(offsets), &BTreeSet::new(), 9);
    let a = |partition, offset| ("a".to_owned(), Uuid([11; 16]), partition, offset, 0);
    assert_eq!(summary(&response), [a(1, 4), a(0, -1), ("gone".to_owned(), Uuid::ZERO, 5, 6, 0)]);
    let (with, without) = (&response.topics[0].partitions[0], &response.topics[0].partitions[1]);
    assert_eq!((with.committed_leader_epoch, with.metadata.as_deref()), (7, Some("here")));
    assert_eq!((without.committed_leader_epoch, without.metadata.as_deref()), (-1, Some("")));
}

#[test]
fn topics_are_named_by_id_from_version_10_on() {
    let (a, unknown) = (Uuid([11; 16]), Uuid([77; 16]));
    let topic_list = vec![named("", unknown, &[3]), named("", a, &[0])];
    let requested = RequestedGroup::of(&image(), group(Some(topic_list)), 10);
    let response =
        requested.into_response(&image(), Ok(vec![found("a", &[(0, Some(9))])]), &BTreeSet::new(), 10);
    let unknown_id = ErrorCode::UnknownTopicId as i16;
    let actual: Vec<_> =
        summary(&response).into_iter().map(|(_, id, at, offset, code)| (id, at, offset, code)).collect();
    assert_eq!(actual, [(a, 0, 9, 0), (unknown, 3, -1, unknown_id)], "an unknown ID comes last");

    let all = RequestedGroup::of(&image(), group(None), 10);
    let response = all.into_response(
        &image(),
        Ok(vec![found("a", &[(0, Some(9))]), found("gone", &[(0, Some(1))])]),
        &BTreeSet::new(),
        10,
    );
    assert_eq!(summary(&response).len(), 1, "a deleted topic has no ID");
    assert_eq!(response.topics[0].topic_id, a);
}

#[test]
fn offsets_of_earlier_topic_with_same_name_are_omitted() {
    let mut offsets = vec![found("a", &[(0, Some(9)), (1, Some(8))]), found("b", &[(0, Some(7))])];
    for ((_, offset), id) in offsets.iter_mut().flat_map(|(_, partitions)| partitions).zip([11, 77, 77]) {
        offset.as_mut().unwrap().topic_id = TopicId(Uuid([id; 16]));
    }
    for version in [8, 10] {
        let all = RequestedGroup::of(&image(), group(None), version);
        let response = all.into_response(&image(), Ok(offsets.clone()), &BTreeSet::new(), version);
        let summary: Vec<_> =
            summary(&response).into_iter().map(|(.., at, offset, _)| (at, offset)).collect();
        assert_eq!(summary, [(0, 9)], "version {version}");
    }
}

#[test]
fn error_is_per_group_and_in_version_1_also_per_partition() {
    let code = ErrorCode::NotCoordinator;
    for (version, partitions) in [(1, 2), (2, 0), (9, 0)] {
        let requested =
            RequestedGroup::of(&image(), group(Some(vec![named("a", Uuid::ZERO, &[0, 1])])), version);
        let response = requested.into_response(&image(), Err(code), &BTreeSet::new(), version);
        assert_eq!(response.error_code, code as i16);
        assert_eq!(summary(&response).len(), partitions, "version {version}");
        assert!(summary(&response).iter().all(|(.., error)| *error == code as i16));
    }
}

#[test]
fn unstable_partition_gets_an_error_instead_of_its_offset() {
    let unstable = [("a".to_owned(), PartitionIndex(1))].into();
    for topic_list in [None, Some(vec![named("a", Uuid::ZERO, &[0, 1])])] {
        let requested = RequestedGroup::of(&image(), group(topic_list), 9);
        let offsets = vec![found("a", &[(0, Some(4)), (1, Some(5))])];
        let response = requested.into_response(&image(), Ok(offsets), &unstable, 9);
        let results: Vec<_> =
            summary(&response).into_iter().map(|(.., offset, code)| (offset, code)).collect();
        assert_eq!(results, [(4, 0), (-1, ErrorCode::UnstableOffsetCommit as i16)]);
    }
}
