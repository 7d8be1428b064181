//! Tests of invalid Vote requests and responses.

use super::*;
use crate::wire::tests::local;
use model::{BrokerId, DirectoryId, Uuid};
use raft::Rejection;

const VOTE: Vote = Vote {
    epoch: LeaderEpoch(5),
    candidate: ReplicaKey { id: BrokerId(2), directory: Some(DirectoryId(Uuid([2; 16]))) },
    last: EpochEnd { epoch: LeaderEpoch(4), end: Offset(100) },
    pre_vote: false,
};

/// Reads a valid request after applying `change` to it.
fn changed(change: impl FnOnce(&mut VoteRequest)) -> Result<Vote, ErrorCode> {
    let (from, to) = (local(2, Some(2)), local(1, Some(1)));
    let mut request = request(&from, to.me, 2, &VOTE).unwrap();
    change(&mut request);
    read(&to, request)
}

fn partition(request: &mut VoteRequest) -> &mut RequestedPartitionData {
    &mut request.topics[0].partitions[0]
}

#[test]
fn request_for_other_cluster_topic_or_voter_is_rejected() {
    assert_eq!(changed(|_| {}), Ok(VOTE));
    let cluster = changed(|request| request.cluster_id = Some("that".into()));
    assert_eq!(cluster, Err(ErrorCode::InconsistentClusterId));
    assert_eq!(changed(|request| request.cluster_id = None), Ok(VOTE));
    for change in [
        (|request| request.topics.clear()) as fn(&mut VoteRequest),
        |request| request.topics.push(request.topics[0].clone()),
        |request| request.topics[0].topic_name = "t".into(),
        |request| request.topics[0].partitions.clear(),
        |request| {
            let again = request.topics[0].partitions[0].clone();
            request.topics[0].partitions.push(again);
        },
        |request| partition(request).partition_index = 1,
        |request| partition(request).replica_id = -1,
    ] {
        assert_eq!(changed(change), Err(ErrorCode::InvalidRequest));
    }
    assert_eq!(changed(|request| request.voter_id = 3), Err(ErrorCode::InvalidVoterKey));
    let other_disk = changed(|request| partition(request).voter_directory_id = Uuid([9; 16]));
    assert_eq!(other_disk, Err(ErrorCode::InvalidVoterKey));
    assert_eq!(changed(|request| request.voter_id = -1), Ok(VOTE));
}

#[test]
fn vote_epoch_must_exceed_last_epoch_except_for_pre_vote() {
    let invalid = Err(ErrorCode::InvalidRequest);
    assert_eq!(changed(|request| partition(request).last_offset = -1), invalid);
    assert_eq!(changed(|request| partition(request).last_offset_epoch = -1), invalid);
    assert_eq!(changed(|request| partition(request).last_offset_epoch = 5), invalid);
    assert_eq!(changed(|request| partition(request).replica_epoch = -7), invalid);
    let same = |request: &mut VoteRequest| {
        partition(request).last_offset_epoch = 5;
        partition(request).pre_vote = true;
    };
    let last = EpochEnd { epoch: LeaderEpoch(5), end: Offset(100) };
    assert_eq!(changed(same), Ok(Vote { last, pre_vote: true, ..VOTE }));
    let later = |request: &mut VoteRequest| {
        partition(request).last_offset_epoch = 6;
        partition(request).pre_vote = true;
    };
    assert_eq!(changed(later), invalid);
}

#[test]
fn top_level_error_carries_no_epoch() {
    let invalid = error_response(ErrorCode::InvalidVoterKey);
    assert_eq!((invalid.error_code, invalid.topics.len()), (125, 0));
    assert_eq!(read_response(invalid), Err(InvalidResponse::Rejected(ErrorCode::InvalidVoterKey)));
}

#[test]
fn partition_level_error_carries_leader_and_epoch() {
    let rejected =
        Response { epoch: LeaderEpoch(9), leader: Some(BrokerId(3)), body: Err(Rejection::FencedEpoch) };
    let at = NodeEndpoint { name: "C".into(), host: "c3".into(), port: 9093, security_protocol: 0 };
    let sent = response(2, &rejected, Some(&at));
    assert_eq!(sent.error_code, 0, "there is no top-level error");
    let reported = &sent.topics[0].partitions[0];
    assert_eq!(
        (reported.error_code, reported.leader_id, reported.leader_epoch, reported.vote_granted),
        (74, 3, 9, false)
    );
    assert_eq!((sent.node_endpoints[0].node_id, &*sent.node_endpoints[0].host), (3, "c3"));
    assert_eq!(read_response(sent), Ok(rejected));
}

#[test]
fn response_for_other_partition_is_invalid() {
    let granted =
        Response { epoch: LeaderEpoch(5), leader: None, body: Ok(ResponseBody::Vote { granted: true }) };
    let sent = || response(2, &granted, None);
    assert_eq!(read_response(sent()), Ok(granted.clone()));
    assert_eq!(read_response(VoteResponse::default()), Err(InvalidResponse::Partition));
    for change in [
        (|sent| sent.topics[0].topic_name = "t".into()) as fn(&mut VoteResponse),
        |sent| sent.topics[0].partitions[0].partition_index = 1,
        |sent| sent.topics.push(sent.topics[0].clone()),
    ] {
        let mut sent = sent();
        change(&mut sent);
        assert_eq!(read_response(sent), Err(InvalidResponse::Partition));
    }
    let mut negative = sent();
    negative.topics[0].partitions[0].leader_epoch = -1;
    assert_eq!(read_response(negative), Err(InvalidResponse::Number("leader epoch")));
    // Kafka returns this error at partition level, with an arbitrary epoch.
    let mut misdirected = sent();
    misdirected.topics[0].partitions[0].error_code = ErrorCode::InvalidVoterKey as i16;
    assert_eq!(read_response(misdirected), Err(InvalidResponse::Rejected(ErrorCode::InvalidVoterKey)));
}
