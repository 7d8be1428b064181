//! Tests for checking the partitions of AddPartitionsToTxn.

use super::*;
use crate::groups::OFFSETS_TOPIC;
use crate::support::test_image::{image, with_topic};

fn codes(partitions: &[(&str, i32)], protocol: Protocol) -> Option<Vec<ErrorCode>> {
    let requested = partitions.iter().map(|(topic, index)| (topic.to_string(), [*index].into())).collect();
    let results = rejection(&with_topic(image(), OFFSETS_TOPIC, 1), &requested, protocol)?;
    let results = results.iter().flat_map(|topic| &topic.results_by_partition);
    Some(results.map(|result| ErrorCode::from_code(result.partition_error_code)).collect())
}

#[test]
fn one_unknown_partition_fails_all() {
    assert_eq!(codes(&[("a", 1), ("b", 1)], Protocol::Classic), None);
    let expected = vec![ErrorCode::OperationNotAttempted, ErrorCode::UnknownTopicOrPartition];
    assert_eq!(codes(&[("a", 1), ("c", 1)], Protocol::Classic), Some(expected));
}

#[test]
fn only_brokers_may_name_internal_topics() {
    assert_eq!(codes(&[(OFFSETS_TOPIC, 0)], Protocol::EpochBump), None);
    assert_eq!(
        codes(&[(OFFSETS_TOPIC, 0)], Protocol::Classic),
        Some(vec![ErrorCode::TopicAuthorizationFailed])
    );
}
