//! Tests of invalid EndQuorumEpoch requests and responses.

use super::*;
use crate::wire::tests::local;
use raft::Rejection;

/// Reads a valid request after applying `change` to it.
fn changed(change: impl FnOnce(&mut EndQuorumEpochRequest)) -> Result<Request, ErrorCode> {
    let (from, to) = (local(2, Some(2)), local(1, Some(1)));
    let mut request = request(&from, 1, LeaderEpoch(5), BrokerId(2), &[BrokerId(1)]);
    change(&mut request);
    read(&to, request)
}

#[test]
fn request_for_other_cluster_or_topic_is_rejected() {
    let expected =
        Request::EndEpoch { epoch: LeaderEpoch(5), leader: BrokerId(2), successors: vec![BrokerId(1)] };
    assert_eq!(changed(|_| {}), Ok(expected));
    let cluster = changed(|request| request.cluster_id = Some("that".into()));
    assert_eq!(cluster, Err(ErrorCode::InconsistentClusterId));
    for change in [
        (|request| request.topics.clear()) as fn(&mut EndQuorumEpochRequest),
        |request| request.topics.push(request.topics[0].clone()),
        |request| request.topics[0].topic_name = "t".into(),
        |request| request.topics[0].partitions.clear(),
        |request| request.topics[0].partitions[0].partition_index = 1,
        |request| request.topics[0].partitions[0].leader_id = -1,
        |request| request.topics[0].partitions[0].leader_epoch = -1,
    ] {
        assert_eq!(changed(change), Err(ErrorCode::InvalidRequest));
    }
}

#[test]
fn request_has_the_leaders_endpoint() {
    let from = local(2, Some(2));
    let sent = request(&from, 1, LeaderEpoch(5), BrokerId(2), &[BrokerId(1)]);
    let at = &sent.leader_endpoints[0];
    assert_eq!((&*at.name, &*at.host, at.port), ("CONTROLLER", "c1", 9093));
}

#[test]
fn only_partition_level_errors_carry_the_epoch() {
    let invalid = error_response(ErrorCode::InvalidRequest);
    assert_eq!((invalid.error_code, invalid.topics.len()), (42, 0));
    assert_eq!(read_response(invalid), Err(InvalidResponse::Rejected(ErrorCode::InvalidRequest)));
    let rejected = Response { epoch: LeaderEpoch(9), leader: None, body: Err(Rejection::FencedEpoch) };
    let mut sent = response(1, &rejected, None);
    let expected = &sent.topics[0].partitions[0];
    assert_eq!(
        (sent.error_code, expected.error_code, expected.leader_id, expected.leader_epoch),
        (0, 74, -1, 9)
    );
    assert_eq!(read_response(sent.clone()), Ok(rejected));
    sent.topics[0].topic_name = "t".into();
    assert_eq!(read_response(sent), Err(InvalidResponse::Partition));
    assert_eq!(read_response(EndQuorumEpochResponse::default()), Err(InvalidResponse::Partition));
}
