//! Tests for deleted and recreated topics.

use super::*;
use crate::support::test_image::{add, image, with_topic};
use records::metadata::RemoveTopicRecord;

const A: TopicId = TopicId(Uuid([11; 16]));
const B: TopicId = TopicId(Uuid([10; 16]));
const NEW: TopicId = TopicId(Uuid([99; 16]));
const UNKNOWN: TopicId = TopicId(Uuid::ZERO);

/// An image in which topic a has been recreated and topic b has been deleted.
fn later() -> ClusterImage {
    let mut image = image();
    for topic in [A, B] {
        add(&mut image, RemoveTopicRecord { topic_id: topic.0 }.into());
    }
    with_topic(image, "a", 1)
}

fn topics(pairs: &[(&str, TopicId)]) -> Topics {
    pairs.iter().map(|(name, id)| (name.to_string(), *id)).collect()
}

#[test]
fn deleted_topics_are_reported_with_and_without_ids() {
    let reported = deleted(&image(), &later());
    assert_eq!(reported, topics(&[("a", A), ("a", UNKNOWN), ("b", B), ("b", UNKNOWN)]));
    assert_eq!(deleted(&later(), &later()), topics(&[]));
}

#[test]
fn periodic_check_keeps_offsets_that_may_belong_to_recreated_topic() {
    let known = topics(&[("a", A), ("a", NEW), ("a", UNKNOWN), ("b", B), ("b", UNKNOWN), ("c", UNKNOWN)]);
    assert_eq!(nonexistent(&later(), known), topics(&[("a", A), ("b", B), ("b", UNKNOWN)]));
}
