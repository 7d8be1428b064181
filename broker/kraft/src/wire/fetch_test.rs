//! Tests of invalid metadata Fetch requests and responses.

use super::*;
use crate::wire::batches::ReplicatedBatchError;
use crate::wire::tests::{PORTIONS, local};
use bytes::Bytes;
use model::{BrokerId, Timestamp};
use raft::{Rejection, ReplicaKey};
use records::batch::BatchBuilder;

const FETCH: Fetch = Fetch {
    replica: ReplicaKey { id: BrokerId(2), directory: None },
    epoch: LeaderEpoch(5),
    from: Offset(100),
    last_epoch: LeaderEpoch(4),
    high_watermark: Some(Offset(90)),
    wait: Duration::from_millis(500),
};

/// Reads a valid request after applying `change` to it.
fn changed(version: i16, change: impl FnOnce(&mut FetchRequest)) -> Result<ParsedFetch, ErrorCode> {
    let mut request = request(&local(2, None), version, &FETCH);
    change(&mut request);
    read(&local(1, Some(1)), version, request)
}

fn partition(request: &mut FetchRequest) -> &mut FetchPartition {
    &mut request.topics[0].partitions[0]
}

#[test]
fn request_for_other_cluster_or_topic_is_rejected() {
    let requested = ParsedFetch { fetch: FETCH, bytes_max: PORTIONS.log as usize };
    assert_eq!(changed(18, |_| {}), Ok(requested));
    let cluster = changed(18, |request| request.cluster_id = Some("that".into()));
    assert_eq!(cluster, Err(ErrorCode::InconsistentClusterId));
    assert_eq!(changed(18, |request| request.cluster_id = None), Ok(requested));
    for change in [
        (|request| request.topics.clear()) as fn(&mut FetchRequest),
        |request| request.topics.push(request.topics[0].clone()),
        |request| request.topics[0].topic_id = Uuid([7; 16]),
        |request| request.topics[0].topic_id = Uuid::ZERO,
        |request| request.topics[0].partitions.clear(),
        |request| partition(request).partition = 1,
        |request| request.replica_state.replica_id = -1,
        |request| request.max_wait_ms = -1,
        |request| partition(request).fetch_offset = -1,
        |request| partition(request).last_fetched_epoch = -1,
        |request| partition(request).last_fetched_epoch = 6,
        |request| partition(request).current_leader_epoch = -1,
    ] {
        assert_eq!(changed(18, change), Err(ErrorCode::InvalidRequest));
    }
}

#[test]
fn version_12_uses_topic_name_and_older_versions_are_rejected() {
    assert_eq!(request(&local(2, None), 12, &FETCH).topics[0].topic, "__cluster_metadata");
    assert!(changed(12, |_| {}).is_ok());
    let other = changed(12, |request| request.topics[0].topic = "t".into());
    assert_eq!(other, Err(ErrorCode::InvalidRequest));
    assert_eq!(changed(12, |request| request.replica_id = -1), Err(ErrorCode::InvalidRequest));
    for version in 4..=11 {
        assert_eq!(changed(version, |_| {}), Err(ErrorCode::InvalidRequest));
    }
    assert_eq!(changed(19, |_| {}), Err(ErrorCode::UnsupportedVersion));
}

#[test]
fn high_watermark_is_read_from_the_request() {
    let reported =
        |version, change: fn(&mut FetchRequest)| changed(version, change).unwrap().fetch.high_watermark;
    assert_eq!(reported(18, |_| {}), Some(Offset(90)));
    assert_eq!(reported(18, |request| partition(request).high_watermark = -1), None);
    assert_eq!(reported(18, |request| partition(request).high_watermark = i64::MAX), Some(Offset(i64::MAX)));
}

#[test]
fn max_bytes_is_clamped() {
    let bytes_max = |requested| changed(18, |request| request.max_bytes = requested).unwrap().bytes_max;
    assert_eq!(bytes_max(i32::MAX), BYTES_MAX);
    assert_eq!(bytes_max(1000), 1000);
    assert_eq!(bytes_max(-1), 0);
}

fn sent(body: Result<ResponseBody, Rejection>, records: Bytes) -> FetchResponse {
    let response = Response { epoch: LeaderEpoch(5), leader: Some(BrokerId(1)), body };
    let read = LogData { records: records.into(), log_start: Offset(10) };
    super::response(18, &response, read, None)
}

fn records() -> Result<ResponseBody, Rejection> {
    Ok(ResponseBody::Records(Records { from: FETCH.from, high_watermark: Some(Offset(95)), batches: None }))
}

fn batch(base: i64, epoch: i32) -> Bytes {
    let mut batch = BatchBuilder::new(Offset(base), LeaderEpoch(epoch));
    batch.push(Timestamp(0), None, Some(b"v"));
    batch.build()
}

#[test]
fn error_response_has_the_leader_and_no_records() {
    let sent = sent(Err(Rejection::NotLeader), batch(100, 5));
    let reported = &sent.responses[0].partitions[0];
    assert_eq!((sent.error_code, reported.error_code, reported.high_watermark), (0, 6, -1));
    assert!(reported.records.is_empty());
    assert_eq!((reported.current_leader.leader_id, reported.current_leader.leader_epoch), (1, 5));
    assert_eq!(read_response(18, &FETCH, sent).unwrap().body, Err(Rejection::NotLeader));
    let invalid = error_response(ErrorCode::InconsistentClusterId);
    assert_eq!((invalid.error_code, invalid.responses.len()), (104, 0));
    let parsed = read_response(18, &FETCH, invalid);
    assert_eq!(parsed, Err(InvalidResponse::Rejected(ErrorCode::InconsistentClusterId)));
}

#[test]
fn response_for_other_partition_is_invalid() {
    let parsed = |change: fn(&mut FetchResponse)| {
        let mut sent = sent(records(), Bytes::new());
        change(&mut sent);
        read_response(18, &FETCH, sent).map(|response| response.body)
    };
    assert_eq!(parsed(|_| {}), Ok(records()));
    assert_eq!(parsed(|sent| sent.responses.clear()), Err(InvalidResponse::Partition));
    assert_eq!(parsed(|sent| sent.responses[0].topic_id = Uuid::ZERO), Err(InvalidResponse::Partition));
    assert_eq!(
        parsed(|sent| sent.responses[0].partitions[0].partition_index = 1),
        Err(InvalidResponse::Partition)
    );
    // A broker that is not in a quorum responds like this.
    let unled = parsed(|sent| sent.responses[0].partitions[0].current_leader = LeaderIdAndEpoch::default());
    assert_eq!(unled, Err(InvalidResponse::Number("leader epoch")));
}

#[test]
fn partial_diverging_epoch_or_snapshot_id_is_invalid() {
    let parsed = |diverging: (i32, i64), snapshot: (i32, i64)| {
        let mut sent = sent(records(), Bytes::new());
        let reported = &mut sent.responses[0].partitions[0];
        reported.diverging_epoch = EpochEndOffset { epoch: diverging.0, end_offset: diverging.1 };
        reported.snapshot_id = WireSnapshotId { end_offset: snapshot.1, epoch: snapshot.0 };
        read_response(18, &FETCH, sent).map(|response| response.body.unwrap())
    };
    let none = (-1, -1);
    let (epoch, end) = (LeaderEpoch(3), Offset(50));
    assert_eq!(parsed((3, 50), none), Ok(ResponseBody::Diverging(EpochEnd { epoch, end })));
    assert_eq!(parsed(none, (3, 50)), Ok(ResponseBody::Snapshot(SnapshotId { epoch, end })));
    assert_eq!(parsed((3, 50), (2, 40)), Ok(ResponseBody::Diverging(EpochEnd { epoch, end })));
    for half in [(3, -1), (-1, 50), (-2, -1)] {
        assert_eq!(parsed(half, none), Err(InvalidResponse::Number("diverging epoch")), "{half:?}");
        assert_eq!(parsed(none, half), Err(InvalidResponse::Number("snapshot id")), "{half:?}");
    }
}

#[test]
fn records_are_validated_against_the_request() {
    let parsed = |records_sent| {
        let response = read_response(18, &FETCH, sent(records(), records_sent))?;
        let Ok(ResponseBody::Records(Records { batches, .. })) = response.body else { panic!("{response}") };
        Ok(batches.map(|batches| batches.end))
    };
    assert_eq!(parsed(Bytes::new()), Ok(None));
    assert_eq!(parsed(batch(100, 4)), Ok(Some(Offset(101))));
    let gap = ReplicatedBatchError::Gap { expected: Offset(100), found: Offset(101) };
    assert_eq!(parsed(batch(101, 4)), Err(InvalidResponse::Records(gap)));
    for epoch in [3, 6] {
        let unfit = ReplicatedBatchError::Epoch(LeaderEpoch(epoch));
        assert_eq!(parsed(batch(100, epoch)), Err(InvalidResponse::Records(unfit)));
    }
}
