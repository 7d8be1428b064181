//! Tests for the error codes of TxnOffsetCommit.

use super::*;

#[test]
fn old_clients_get_codes_that_they_know() {
    for (code, version, expected) in [
        (ErrorCode::TransactionAbortable, 4, ErrorCode::TransactionAbortable),
        (ErrorCode::NetworkException, 1, ErrorCode::CoordinatorNotAvailable),
        (ErrorCode::NetworkException, 2, ErrorCode::CoordinatorLoadInProgress),
        (ErrorCode::CoordinatorLoadInProgress, 1, ErrorCode::CoordinatorNotAvailable),
        (ErrorCode::NotLeaderOrFollower, 5, ErrorCode::NotCoordinator),
        (ErrorCode::NotEnoughReplicas, 5, ErrorCode::CoordinatorNotAvailable),
        (ErrorCode::InvalidProducerEpoch, 0, ErrorCode::InvalidProducerEpoch),
    ] {
        assert_eq!(client_code(code, version), expected, "{code} in version {version}");
    }
}

#[test]
fn unknown_partitions_keep_their_error() {
    let partition =
        |code: ErrorCode| TxnOffsetCommitResponsePartition { partition_index: 0, error_code: code as i16 };
    let response = |codes: [ErrorCode; 3]| TxnOffsetCommitResponse {
        topics: vec![TxnOffsetCommitResponseTopic {
            partitions: codes.map(partition).into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let (none, unknown, large) =
        (ErrorCode::None, ErrorCode::UnknownTopicOrPartition, ErrorCode::OffsetMetadataTooLarge);
    let mut actual = response([none, unknown, none]);
    set_codes(&mut actual, [none, large].into_iter());
    assert_eq!(actual, response([none, unknown, large]));
}
