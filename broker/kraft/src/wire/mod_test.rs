//! Tests of the validation common to all quorum messages, and of the rejection codes.

use super::*;
use model::ClusterId;

pub(super) const PORTIONS: FetchLimits = FetchLimits { log: 4000, snapshot: 3000 };

pub(super) fn local(id: i32, directory: Option<u8>) -> LocalReplica {
    let directory = directory.map(|byte| DirectoryId(Uuid([byte; 16])));
    let me = ReplicaKey { id: BrokerId(id), directory };
    let endpoint =
        NodeEndpoint { name: "CONTROLLER".into(), host: "c1".into(), port: 9093, security_protocol: 0 };
    LocalReplica { cluster: ClusterId("this".into()), me, endpoints: vec![endpoint], fetch_limits: PORTIONS }
}

#[test]
fn other_cluster_id_is_rejected_and_missing_one_is_accepted() {
    let here = local(1, None);
    assert_eq!(here.check_cluster(None), Ok(()));
    assert_eq!(here.check_cluster(Some("this")), Ok(()));
    for named in ["", "that", "this "] {
        assert_eq!(here.check_cluster(Some(named)), Err(ErrorCode::InconsistentClusterId));
    }
}

#[test]
fn request_for_other_voter_is_rejected() {
    let error = Err(ErrorCode::InvalidVoterKey);
    let (none, mine, other) = (Uuid::ZERO, Uuid([7; 16]), Uuid([8; 16]));
    let here = local(1, Some(7));
    for (id, directory, expected) in [
        (-1, none, Ok(())),
        (-1, other, Ok(())),
        (1, none, Ok(())),
        (1, mine, Ok(())),
        (1, other, error),
        (2, none, error),
        (2, mine, error),
    ] {
        assert_eq!(here.check_voter(id, directory), expected, "{id} {directory}");
    }
    assert_eq!(local(1, None).check_voter(1, none), Ok(()));
    assert_eq!(local(1, None).check_voter(1, other), error);
}

#[test]
fn negative_sender_id_is_rejected() {
    assert_eq!(sender_key(-1, Uuid::ZERO), Err(ErrorCode::InvalidRequest));
    let replica = ReplicaKey { id: BrokerId(0), directory: None };
    assert_eq!(sender_key(0, Uuid::ZERO), Ok(replica));
}

#[test]
fn rejections_map_to_their_documented_error_codes() {
    for (rejected, code) in [
        (Rejection::FencedEpoch, 74),
        (Rejection::UnknownEpoch, 75),
        (Rejection::NotLeader, 6),
        (Rejection::NotVoter, 94),
        (Rejection::Invalid, 42),
        (Rejection::SnapshotNotFound, 98),
        (Rejection::PositionOutOfRange, 99),
    ] {
        assert_eq!(rejection_code::<()>(&Err(rejected)), code);
        assert_eq!(rejection(code), Ok(Err(rejected)));
    }
    assert_eq!(rejection_code(&Ok(())), 0);
    assert_eq!(rejection(0), Ok(Ok(())));
}

#[test]
fn other_error_codes_make_the_response_invalid() {
    // BROKER_NOT_AVAILABLE, INVALID_VOTER_KEY, INCONSISTENT_CLUSTER_ID, UNKNOWN_TOPIC_OR_PARTITION, and one
    // that is unknown.
    for code in [8, 125, 104, 3, 12_345] {
        let error = InvalidResponse::Rejected(ErrorCode::from_code(code));
        assert_eq!(rejection(code), Err(error));
        assert_eq!(check_top(code), Err(error));
    }
    assert_eq!(check_top(0), Ok(()));
}

#[test]
fn negative_leader_is_none_and_negative_epoch_is_invalid() {
    assert_eq!(epoch_and_leader(-1, 0), Ok((LeaderEpoch(0), None)));
    assert_eq!(epoch_and_leader(-2, 3), Ok((LeaderEpoch(3), None)));
    assert_eq!(epoch_and_leader(0, 3), Ok((LeaderEpoch(3), Some(BrokerId(0)))));
    assert_eq!(epoch_and_leader(1, -1), Err(InvalidResponse::Number("leader epoch")));
}

#[test]
fn only_requires_exactly_one_element() {
    assert_eq!(only::<u8>(vec![]), None);
    assert_eq!(only(vec![1]), Some(1));
    assert_eq!(only(vec![1, 1]), None);
}
