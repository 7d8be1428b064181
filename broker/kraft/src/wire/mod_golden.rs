//! Golden tests: responses recorded from an Apache Kafka controller are decoded, and Tidemark's equivalent
//! responses have the same bytes.

use super::*;
use bytes::Bytes;
use model::Offset;
use model::time::Duration;
use protocol::messages::{
    begin_quorum_epoch as begin_wire, end_quorum_epoch as end_wire, fetch as fetch_wire,
    fetch_snapshot as snapshot_wire, vote as vote_wire,
};
use protocol::{Frame, Request};
use raft::{EpochEnd, EpochStart, Fetch, Records, ResponseBody, SnapshotId, SnapshotPiece};

const RECORDED: &str = include_str!("testdata/kafka-4.1.0.txt");

/// The recorded responses for a test case, as version and frame.
fn recorded(case: &str) -> impl Iterator<Item = (i16, Bytes)> {
    let lines = RECORDED.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(move |line| {
        let mut words = line.split(' ');
        let (name, version, frame) = (words.next()?, words.next()?, words.next()?);
        let digits: Vec<u32> = frame.chars().map(|digit| digit.to_digit(16).expect("hexadecimal")).collect();
        let frame: Vec<u8> = digits.chunks(2).map(|pair| (pair[0] * 16 + pair[1]) as u8).collect();
        (name == case).then(|| (version.parse().expect("a version"), Bytes::from(frame)))
    })
}

fn decoded<Q: Request>(version: i16, frame: &Bytes) -> Q::Response {
    Frame::decode_response::<Q>(frame.clone(), version).expect("a response of Kafka's").1
}

/// A response's frame as it was recorded: correlation id 1, without its length.
fn frame<R: protocol::Response>(version: i16, response: &R) -> Bytes {
    Bytes::from(Frame::response(1, version, response).expect("it can be written").concat()).slice(4..)
}

/// The endpoint of the recorded controller.
fn endpoint() -> NodeEndpoint {
    NodeEndpoint { name: "CONTROLLER".into(), host: "127.0.0.1".into(), port: 29193, security_protocol: 0 }
}

fn response(body: Result<ResponseBody, Rejection>) -> Response {
    Response { epoch: LeaderEpoch(4), leader: Some(BrokerId(1)), body }
}

const ID: SnapshotId = SnapshotId { end: Offset(347), epoch: LeaderEpoch(4) };
const HIGH_WATERMARK: Offset = Offset(351);

/// An observer's fetch.
fn fetch(from: i64, last_epoch: i32) -> Fetch {
    Fetch {
        replica: ReplicaKey { id: BrokerId(2), directory: None },
        epoch: LeaderEpoch(4),
        from: Offset(from),
        last_epoch: LeaderEpoch(last_epoch),
        high_watermark: None,
        wait: Duration::ZERO,
    }
}

/// Decodes a recorded Fetch response, and checks that Tidemark encodes the same bytes.
fn fetched(version: i16, frame_of_kafka: &Bytes, sent: &Fetch) -> Response {
    let theirs = decoded::<fetch_wire::FetchRequest>(version, frame_of_kafka);
    let parsed = fetch::read_response(version, sent, theirs.clone()).expect("a valid response");
    let theirs = &theirs.responses[0].partitions[0];
    let read = fetch::LogData { records: theirs.records.clone(), log_start: Offset(theirs.log_start_offset) };
    let mut ours = fetch::response(version, &parsed, read, Some(&endpoint()));
    if !matches!(parsed.body, Ok(ResponseBody::Records(_))) {
        // Kafka always includes its high watermark. A follower uses it only with records.
        ours.responses[0].partitions[0].high_watermark = theirs.high_watermark;
    }
    assert_eq!(frame(version, &ours), frame_of_kafka, "{parsed}");
    parsed
}

#[test]
fn kafka_fetch_response_with_records_matches() {
    let sent = fetch(345, 4);
    for (version, bytes) in recorded("fetch-records") {
        let parsed = fetched(version, &bytes, &sent);
        let Ok(ResponseBody::Records(Records { high_watermark, batches: Some(batches), .. })) = parsed.body
        else {
            panic!("{parsed}");
        };
        assert_eq!((parsed.epoch, parsed.leader), (LeaderEpoch(4), Some(BrokerId(1))));
        assert_eq!(
            (high_watermark, batches.base, batches.end),
            (Some(HIGH_WATERMARK), Offset(345), HIGH_WATERMARK)
        );
        assert_eq!(batches.epochs, [EpochStart { epoch: LeaderEpoch(4), start: Offset(345) }]);
    }
    assert_eq!(recorded("fetch-records").count(), 6, "versions 13 to 18");
}

#[test]
fn kafka_fetch_responses_without_records_match() {
    let diverging =
        response(Ok(ResponseBody::Diverging(EpochEnd { epoch: LeaderEpoch(4), end: HIGH_WATERMARK })));
    for (version, bytes) in recorded("fetch-diverging") {
        assert_eq!(fetched(version, &bytes, &fetch(1_000_000, 4)), diverging);
    }
    for (version, bytes) in recorded("fetch-snapshot") {
        assert_eq!(fetched(version, &bytes, &fetch(0, 0)), response(Ok(ResponseBody::Snapshot(ID))));
    }
    for (version, bytes) in recorded("fetch-fenced") {
        assert_eq!(fetched(version, &bytes, &fetch(0, 0)), response(Err(Rejection::FencedEpoch)));
    }
    for (version, bytes) in recorded("fetch-cluster") {
        let theirs = decoded::<fetch_wire::FetchRequest>(version, &bytes);
        let rejected = InvalidResponse::Rejected(ErrorCode::InconsistentClusterId);
        assert_eq!(fetch::read_response(version, &fetch(0, 0), theirs), Err(rejected));
        assert_eq!(frame(version, &fetch::error_response(ErrorCode::InconsistentClusterId)), bytes);
    }
}

#[test]
fn kafka_fetch_snapshot_responses_match() {
    for (version, bytes) in recorded("snapshot-piece") {
        let theirs = decoded::<snapshot_wire::FetchSnapshotRequest>(version, &bytes);
        let parsed = fetch_snapshot::read_response(theirs).expect("a valid response");
        let Ok(ResponseBody::SnapshotPiece(SnapshotPiece { id, size, position, bytes: piece })) =
            &parsed.body
        else {
            panic!("{parsed}");
        };
        assert_eq!((*id, *size, *position, piece.len()), (ID, 5474, 100, 20));
        assert_eq!(frame(version, &fetch_snapshot::response(version, &parsed, Some(&endpoint()))), bytes);
    }
    // Kafka 4.1 fails to serialize partition-level snapshot errors, which arrive as UNKNOWN_SERVER_ERROR.
    for (version, bytes) in recorded("snapshot-none") {
        let theirs = decoded::<snapshot_wire::FetchSnapshotRequest>(version, &bytes);
        let rejected = InvalidResponse::Rejected(ErrorCode::UnknownServerError);
        assert_eq!(fetch_snapshot::read_response(theirs), Err(rejected));
    }
}

#[test]
fn kafka_vote_and_epoch_responses_match() {
    let (granted, fenced) =
        (response(Ok(ResponseBody::Vote { granted: false })), response(Err(Rejection::FencedEpoch)));
    for (version, bytes) in recorded("vote") {
        assert_eq!(
            vote::read_response(decoded::<vote_wire::VoteRequest>(version, &bytes)),
            Ok(granted.clone())
        );
        assert_eq!(frame(version, &vote::response(version, &granted, Some(&endpoint()))), bytes);
    }
    for (version, bytes) in recorded("vote-directory") {
        let rejected = InvalidResponse::Rejected(ErrorCode::InvalidVoterKey);
        assert_eq!(vote::read_response(decoded::<vote_wire::VoteRequest>(version, &bytes)), Err(rejected));
    }
    for (version, bytes) in recorded("begin") {
        let theirs = decoded::<begin_wire::BeginQuorumEpochRequest>(version, &bytes);
        assert_eq!(begin_epoch::read_response(theirs), Ok(fenced.clone()));
        assert_eq!(frame(version, &begin_epoch::response(version, &fenced, Some(&endpoint()))), bytes);
    }
    for (version, bytes) in recorded("end") {
        let theirs = decoded::<end_wire::EndQuorumEpochRequest>(version, &bytes);
        assert_eq!(end_epoch::read_response(theirs), Ok(fenced.clone()));
        assert_eq!(frame(version, &end_epoch::response(version, &fenced, Some(&endpoint()))), bytes);
    }
    let names = ["vote", "vote-directory", "begin", "end", "snapshot-piece", "snapshot-none", "fetch-fenced"];
    assert!(names.iter().all(|name| recorded(name).count() > 0));
}
