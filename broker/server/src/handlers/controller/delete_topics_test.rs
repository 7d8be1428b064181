//! Tests for the differences between DeleteTopics versions.

use super::*;

const ID: Uuid = Uuid([7; 16]);

fn request() -> DeleteTopicsRequest {
    DeleteTopicsRequest {
        topics: vec![
            DeleteTopicState { name: Some("a".to_owned()), topic_id: Uuid::ZERO },
            DeleteTopicState { name: None, topic_id: ID },
        ],
        topic_names: vec!["old".to_owned()],
        ..DeleteTopicsRequest::default()
    }
}

fn topic_result(reason: Reason, version: i16) -> (i16, Option<String>) {
    let outcome = Err(ApiError { reason, message: "no".to_owned() });
    let topic_result = result(DeletedTopic { name: None, id: TopicId(ID), outcome }, version);
    assert_eq!((topic_result.name, topic_result.topic_id), (None, ID));
    (topic_result.error_code, topic_result.error_message)
}

#[test]
fn topics_are_identified_by_name_or_from_version_6_by_id() {
    let named = TopicToDelete { name: Some("old".to_owned()), id: TopicId(Uuid::ZERO) };
    assert_eq!(convert(request(), 5), [named]);
    let by_name = TopicToDelete { name: Some("a".to_owned()), id: TopicId(Uuid::ZERO) };
    let by_id = TopicToDelete { name: None, id: TopicId(ID) };
    assert_eq!(convert(request(), 6), [by_name, by_id]);
}

#[test]
fn disabled_deletion_is_invalid_request_before_version_3() {
    assert_eq!(topic_result(Reason::TopicDeletionDisabled, 2).0, ErrorCode::InvalidRequest as i16);
    assert_eq!(topic_result(Reason::TopicDeletionDisabled, 3).0, ErrorCode::TopicDeletionDisabled as i16);
    let unknown = (ErrorCode::UnknownTopicId as i16, Some("no".to_owned()));
    assert_eq!(topic_result(Reason::UnknownTopicId, 6), unknown);
}
