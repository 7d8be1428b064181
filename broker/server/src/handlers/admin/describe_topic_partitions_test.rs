//! Tests for pagination in DescribeTopicPartitions.

use super::*;
use crate::support::test_image::{image, with_topic};
use protocol::messages::describe_topic_partitions::TopicRequest;

fn request_page(topics: &[&str], limit: i32, cursor: Option<(&str, i32)>) -> DescribeTopicPartitionsResponse {
    let topics = topics.iter().map(|name| TopicRequest { name: name.to_string() }).collect();
    let cursor = cursor
        .map(|(topic, partition_index)| RequestedCursor { topic_name: topic.to_owned(), partition_index });
    let request = DescribeTopicPartitionsRequest { topics, response_partition_limit: limit, cursor };
    respond(&image(), "PLAINTEXT", &Access::UNRESTRICTED, request)
}

/// Topics with their errors and partitions, and where the next page begins.
type PageSummary = (Vec<(String, i16, Vec<i32>)>, Option<(String, i32)>);

fn summary(response: DescribeTopicPartitionsResponse) -> PageSummary {
    let indexes = |topic: &DescribeTopicPartitionsResponseTopic| {
        topic.partitions.iter().map(|partition| partition.partition_index).collect()
    };
    let topics = response.topics.iter();
    let topics = topics.map(|topic| (topic.name.clone().unwrap(), topic.error_code, indexes(topic)));
    let next = response.next_cursor.map(|cursor| (cursor.topic_name, cursor.partition_index));
    (topics.collect(), next)
}

fn topic(name: &str, partitions: &[i32]) -> (String, i16, Vec<i32>) {
    (name.to_owned(), 0, partitions.to_vec())
}

#[test]
fn partition_includes_eligible_leader_replicas() {
    let response = request_page(&["b"], 2000, None);
    let b = &response.topics[0];
    assert_eq!(
        (b.topic_id.0[0], b.is_internal, b.topic_authorized_operations),
        (10, false, TOPIC_OPERATIONS)
    );
    let (led, leaderless) = (&b.partitions[0], &b.partitions[1]);
    assert_eq!((led.error_code, led.leader_id, led.leader_epoch), (0, 1, 7));
    assert_eq!(
        (&*led.replica_nodes, &*led.isr_nodes, &*led.offline_replicas),
        (&[1, 3][..], &[1][..], &[3][..])
    );
    assert_eq!((leaderless.error_code, leaderless.leader_id), (0, -1));
    assert_eq!(leaderless.eligible_leader_replicas.as_deref(), Some(&[3][..]));
    assert_eq!(leaderless.last_known_elr.as_deref(), Some(&[][..]));
}

#[test]
fn topics_are_sorted_and_deduplicated() {
    let all = vec![topic("a", &[0, 1]), topic("b", &[0, 1, 2]), topic("c", &[0])];
    assert_eq!(summary(request_page(&[], 2000, None)), (all.clone(), None));
    assert_eq!(summary(request_page(&["c", "b", "a", "b"], 2000, None)), (all, None));
}

#[test]
fn next_page_continues_where_full_page_ends() {
    for names in [&[][..], &["a", "b", "c"][..]] {
        let first = summary(request_page(names, 3, None));
        assert_eq!(first, (vec![topic("a", &[0, 1]), topic("b", &[0])], Some(("b".into(), 1))));
        let second = summary(request_page(names, 2, Some(("b", 1))));
        assert_eq!(second, (vec![topic("b", &[1, 2])], Some(("c".into(), 0))));
        assert_eq!(summary(request_page(names, 2, Some(("c", 0)))), (vec![topic("c", &[0])], None));
    }
    for limit in [0, -5, i32::MIN] {
        assert_eq!(summary(request_page(&[], limit, None)), (vec![topic("a", &[0])], Some(("a".into(), 1))));
    }
}

#[test]
fn page_size_is_capped_at_broker_limit() {
    let image = with_topic(image(), "large", 2003);
    let request = DescribeTopicPartitionsRequest {
        topics: vec![TopicRequest { name: "large".into() }],
        response_partition_limit: i32::MAX,
        cursor: None,
    };
    let response = respond(&image, "PLAINTEXT", &Access::UNRESTRICTED, request);
    let next = response.next_cursor.expect("there is more");
    assert_eq!((response.topics[0].partitions.len(), next.partition_index), (2000, 2000));
}

/// For any page size, each partition is on exactly one page.
#[test]
fn pages_contain_every_partition_exactly_once() {
    for limit in 1..8 {
        let (mut partitions, mut cursor) = (Vec::new(), None);
        for page in 0.. {
            assert!(page < 8, "pagination with limit {limit} does not end");
            let at = cursor.as_ref().map(|(name, index): &(String, i32)| (name.as_str(), *index));
            let (topics, next) = summary(request_page(&[], limit, at));
            for (name, _, indexes) in topics {
                partitions.extend(indexes.into_iter().map(|index| (name.clone(), index)));
            }
            cursor = next;
            if cursor.is_none() {
                break;
            }
        }
        let all = [("a", 0), ("a", 1), ("b", 0), ("b", 1), ("b", 2), ("c", 0)];
        assert_eq!(partitions, all.map(|(name, index)| (name.to_owned(), index)), "pages of {limit}");
    }
}

#[test]
fn cursor_must_point_to_a_requested_topic() {
    for cursor in [("a", -1), ("b", 0), ("", 0)] {
        let (topics, next) = summary(request_page(&["c", "a"], 2000, Some(cursor)));
        assert_eq!((topics[0].1, topics[1].1, topics.len(), next), (42, 42, 2, None), "{cursor:?}");
    }
    // When all topics are requested, the cursor's topic need not exist: it may have been deleted between two
    // pages.
    assert_eq!(
        summary(request_page(&[], 2000, Some(("aa", 4)))).0,
        [topic("b", &[0, 1, 2]), topic("c", &[0])]
    );
    assert_eq!(
        summary(request_page(&["b", "c"], 2000, Some(("b", i32::MAX)))).0,
        [topic("b", &[]), topic("c", &[0])]
    );
}

#[test]
fn unknown_topics_do_not_count_towards_page_limit() {
    let (topics, next) = summary(request_page(&["a", "aa", "no/name", "__consumer_offsets", "c"], 3, None));
    let errors: Vec<_> = topics.iter().map(|(name, code, _)| (name.as_str(), *code)).collect();
    let expected = [("__consumer_offsets", 3), ("a", 0), ("aa", 3), ("c", 0), ("no/name", 17)];
    assert_eq!((&errors[..4], next), (&expected[..4], Some(("no/name".into(), 0))));
    let rest = summary(request_page(&["no/name", "c"], 3, None)).0;
    assert_eq!((&*rest[1].0, rest[1].1), ("no/name", 17));
    assert!(request_page(&["__consumer_offsets"], 1, None).topics[0].is_internal);
}

#[test]
fn leader_without_the_clients_listener_is_not_named() {
    let response = respond(&image(), "OTHER", &Access::UNRESTRICTED, Default::default());
    let partition = &response.topics[0].partitions[0];
    assert_eq!(
        (partition.error_code, partition.leader_id, &*partition.offline_replicas),
        (0, -1, &[1, 3][..])
    );
}
