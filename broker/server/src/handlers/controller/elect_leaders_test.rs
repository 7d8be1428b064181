//! Tests for election types and request-level errors.

use super::*;

#[test]
fn election_type_is_read_from_version_1() {
    assert_eq!(kind(1, 0), Some(ElectionKind::Preferred));
    assert_eq!(kind(0, 1), Some(ElectionKind::Preferred));
    assert_eq!(kind(1, 1), Some(ElectionKind::Unclean));
    assert_eq!((kind(2, 2), kind(-1, 1)), (None, None));
}

#[test]
fn request_level_error_is_reported_for_each_partition() {
    let rejection = ApiError { reason: Reason::NotController, message: "elsewhere".to_owned() };
    let outcomes = fail_all(vec![("a".to_owned(), vec![0, 3]), ("b".to_owned(), vec![])], &rejection);
    let reported: Vec<ReplicaElectionResult> = outcomes.into_iter().map(topic_result).collect();
    let codes = |topic: &ReplicaElectionResult| -> Vec<(i32, i16)> {
        topic.partition_result.iter().map(|result| (result.partition_id, result.error_code)).collect()
    };
    let code = ErrorCode::NotController as i16;
    assert_eq!((reported[0].topic.as_str(), codes(&reported[0])), ("a", vec![(0, code), (3, code)]));
    assert_eq!((reported[1].topic.as_str(), codes(&reported[1])), ("b", vec![]));
}
