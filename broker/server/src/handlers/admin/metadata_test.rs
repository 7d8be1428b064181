//! Tests for resolving the topics of a Metadata request.

use super::*;
use crate::support::test_image;
use controller::ClusterImage;
use model::ClusterId;

const CLIENT: Client = Client { listener: "PLAINTEXT", version: 12 };

fn named(name: &str) -> MetadataRequestTopic {
    MetadataRequestTopic { name: Some(name.to_owned()), topic_id: Uuid::ZERO }
}

fn with_id(id: u8) -> MetadataRequestTopic {
    MetadataRequestTopic { name: None, topic_id: Uuid([id; 16]) }
}

fn name(name: &str) -> RequestedTopic {
    RequestedTopic::Named(name.to_owned())
}

#[test]
fn topics_are_deduplicated_in_request_order() {
    let topics = ["b", "a", "b", "c", "a"].map(named);
    assert_eq!(requested_topics(&topics, 8), Ok(vec![name("b"), name("a"), name("c")]));
    let ids = [with_id(2), with_id(1), with_id(2)];
    let expected = [2, 1].map(|id| RequestedTopic::WithId(TopicId(Uuid([id; 16]))));
    assert_eq!(requested_topics(&ids, 12), Ok(expected.to_vec()));
    assert_eq!(requested_topics(&[named("a"), with_id(1)], 12), Ok(expected[1..].to_vec()));
    assert_eq!(requested_topics(&[], 12), Ok(vec![]));
}

#[test]
fn topic_ids_and_null_names_require_version_12() {
    let null = MetadataRequestTopic { name: None, topic_id: Uuid::ZERO };
    let both = MetadataRequestTopic { name: Some("a".to_owned()), ..with_id(1) };
    for topics in [[named("a"), null], [named("a"), with_id(1)], [named("a"), both]] {
        for version in [10, 11] {
            assert_eq!(requested_topics(&topics, version), Err(ErrorCode::InvalidRequest));
        }
        assert!(requested_topics(&topics, 12).is_ok());
        let rejected = error_response(&topics, ErrorCode::InvalidRequest);
        assert!(rejected.topics.iter().all(|topic| topic.error_code == 42 && topic.name.is_some()));
        assert_eq!((rejected.topics.len(), rejected.error_code), (2, 42));
    }
}

#[test]
fn only_valid_non_internal_names_are_auto_created() {
    let image = ClusterImage::new(ClusterId("here".into()));
    let requested = [name("a"), name("no/name"), name("__consumer_offsets"), name("__own")];
    assert_eq!(missing(&image, &requested), ["a", "__own"]);
    let include = Include { topic: false, cluster: false };
    let describe_unknown = |requested| {
        let topic = look_up(&image, requested, CLIENT, include);
        (topic.error_code, topic.is_internal)
    };
    assert_eq!(describe_unknown(&requested[0]), (ErrorCode::UnknownTopicOrPartition as i16, false));
    assert_eq!(describe_unknown(&requested[1]), (ErrorCode::InvalidTopicException as i16, false));
    assert_eq!(describe_unknown(&requested[2]), (ErrorCode::UnknownTopicOrPartition as i16, true));
    let id = look_up(&image, &RequestedTopic::WithId(TopicId(Uuid([1; 16]))), CLIENT, include);
    assert_eq!((id.error_code, id.name), (ErrorCode::UnknownTopicId as i16, None));
}

#[test]
fn leader_without_the_clients_listener_is_not_named() {
    let (image, include) = (test_image::image(), Include { topic: false, cluster: false });
    for (listener, version, index, code, leader, offline) in [
        ("PLAINTEXT", 12, 0, ErrorCode::None, 1, &[3][..]),
        ("OTHER", 6, 0, ErrorCode::ListenerNotFound, -1, &[1, 3]),
        ("OTHER", 5, 0, ErrorCode::LeaderNotAvailable, -1, &[1, 3]),
        // This partition has no leader on any listener.
        ("OTHER", 12, 1, ErrorCode::LeaderNotAvailable, -1, &[3]),
    ] {
        let found = &look_up(&image, &name("b"), Client { listener, version }, include).partitions[index];
        assert_eq!(
            (found.error_code, found.leader_id, &*found.offline_replicas),
            (code as i16, leader, offline),
            "partition {index} on {listener}, version {version}"
        );
    }
}

#[test]
fn version_0_omits_offline_replicas() {
    let (image, include) = (test_image::image(), Include { topic: false, cluster: false });
    for (version, code, replicas) in
        [(0, ErrorCode::ReplicaNotAvailable, &[1][..]), (1, ErrorCode::None, &[1, 3])]
    {
        let found = &look_up(&image, &name("b"), Client { version, ..CLIENT }, include).partitions[0];
        assert_eq!((found.error_code, found.leader_id, &*found.replica_nodes), (code as i16, 1, replicas));
    }
}

#[test]
fn last_broker_that_shuts_down_sends_no_empty_list_of_brokers() {
    let image = test_image::image();
    let listed = |shuts_down, online| {
        let brokers = listed_brokers(&image, CLIENT.listener, shuts_down, |broker| broker.id.0 == online);
        Vec::from_iter(brokers.iter().map(|broker| broker.node_id))
    };
    assert_eq!((listed(true, 1), listed(false, -1)), (vec![1], Vec::new()));
    assert!(listed(true, -1).contains(&1));
}
