//! Property tests: every value that a version can carry round-trips through its encoding, and no input causes
//! a panic.

use super::batches::{ExpectedPosition, check};
use super::*;
use bytes::Bytes;
use model::time::Duration;
use model::{Offset, Timestamp};
use proptest::prelude::*;
use protocol::messages::{
    begin_quorum_epoch as begin_wire, end_quorum_epoch as end_wire, fetch as fetch_wire,
    fetch_snapshot as snapshot_wire, vote as vote_wire,
};
use protocol::{Frame, Message, Request as WireRequest};
use raft::{
    Batches, EpochEnd, EpochStart, Fetch, FetchSnapshot, Records, Request, ResponseBody, SnapshotId,
    SnapshotPiece, Vote,
};
use records::RecordBytes;
use records::batch::BatchBuilder;

fn id() -> impl Strategy<Value = BrokerId> {
    prop_oneof![0..5, Just(i32::MAX)].prop_map(BrokerId)
}

fn epoch() -> impl Strategy<Value = LeaderEpoch> {
    prop_oneof![0..5, 0..=i32::MAX].prop_map(LeaderEpoch)
}

fn offset() -> impl Strategy<Value = Offset> {
    prop_oneof![0..5i64, 0..=i64::MAX].prop_map(Offset)
}

fn directory() -> impl Strategy<Value = Option<DirectoryId>> {
    prop_oneof![Just(None), (1..=255u8).prop_map(|byte| Some(DirectoryId(Uuid([byte; 16]))))]
}

fn replica() -> impl Strategy<Value = ReplicaKey> {
    (id(), directory()).prop_map(|(id, directory)| ReplicaKey { id, directory })
}

fn snapshot_id() -> impl Strategy<Value = SnapshotId> {
    (offset(), epoch()).prop_map(|(end, epoch)| SnapshotId { end, epoch })
}

fn endpoint() -> NodeEndpoint {
    NodeEndpoint { name: "CONTROLLER".into(), host: "localhost".into(), port: 9093, security_protocol: 0 }
}

fn local() -> impl Strategy<Value = LocalReplica> {
    (replica(), 1..=i32::MAX, 1..=i32::MAX).prop_map(|(me, log, snapshot)| LocalReplica {
        cluster: ClusterId("c".into()),
        me,
        endpoints: vec![endpoint()],
        fetch_limits: FetchLimits { log, snapshot },
    })
}

fn rejected() -> impl Strategy<Value = Rejection> {
    prop::sample::select(vec![
        Rejection::FencedEpoch,
        Rejection::UnknownEpoch,
        Rejection::NotLeader,
        Rejection::NotVoter,
        Rejection::Invalid,
        Rejection::SnapshotNotFound,
        Rejection::PositionOutOfRange,
    ])
}

/// A quorum response with this body or a rejection, and whether the leader's endpoint is known.
fn response_of(result: impl Strategy<Value = ResponseBody>) -> impl Strategy<Value = (Response, bool)> {
    let body = prop_oneof![3 => result.prop_map(Ok), 1 => rejected().prop_map(Err)];
    (epoch(), prop::option::of(id()), body, any::<bool>())
        .prop_map(|(epoch, leader, body, known)| (Response { epoch, leader, body }, known))
}

fn vote() -> impl Strategy<Value = Vote> {
    (epoch(), 0..=i32::MAX, replica(), offset(), any::<bool>()).prop_map(
        |(last, later, candidate, end, pre_vote)| {
            let at_least = last.0.saturating_add(if pre_vote { 0 } else { 1 });
            // The maximum epoch has no successor.
            let last = LeaderEpoch(last.0.min(i32::MAX - 1));
            Vote {
                epoch: LeaderEpoch(at_least.max(later)),
                candidate,
                last: EpochEnd { epoch: last, end },
                pre_vote,
            }
        },
    )
}

fn fetch() -> impl Strategy<Value = Fetch> {
    (replica(), epoch(), epoch(), offset(), prop::option::of(offset()), 0..=i32::MAX as u64).prop_map(
        |(replica, one, other, from, high_watermark, wait_ms)| Fetch {
            replica,
            epoch: one.max(other),
            from,
            last_epoch: one.min(other),
            high_watermark,
            wait: Duration::from_millis(wait_ms),
        },
    )
}

/// Batches from `from` on: for each, its epoch's distance from the one before, and its records.
fn batches(from: Offset, first: LeaderEpoch, shape: &[(i32, usize)]) -> Option<Batches> {
    let (mut bytes, mut epochs): (Vec<u8>, Vec<EpochStart>) = (Vec::new(), Vec::new());
    let (mut end, mut epoch) = (from, first);
    for (later, count) in shape {
        epoch = LeaderEpoch(epoch.0 + later);
        let mut batch = BatchBuilder::new(end, epoch);
        (0..*count).for_each(|record| batch.push(Timestamp(7), None, Some(&[record as u8])));
        bytes.extend_from_slice(&batch.build());
        if epochs.last().is_none_or(|last| last.epoch < epoch) {
            epochs.push(EpochStart { epoch, start: end });
        }
        end = end.plus(*count as i64);
    }
    (!bytes.is_empty()).then(|| Batches { bytes: Bytes::from(bytes), base: from, end, epochs })
}

fn through_bytes<M: Message>(message: &M, version: i16) -> M {
    let mut writer = records::codec::Writer::new();
    message
        .encode(&mut writer, version)
        .expect("a message is encodable in the version that it was built for");
    let mut reader = records::codec::Reader::new(writer.into_bytes());
    let message = M::decode(&mut reader, version).expect("an encoded message decodes");
    assert_eq!(reader.remaining(), 0);
    message
}

/// The part of a replica key that a version preserves.
fn keyed(replica: ReplicaKey, with_directory: bool) -> ReplicaKey {
    ReplicaKey { directory: replica.directory.filter(|_| with_directory), ..replica }
}

/// The leader's endpoint, if `known`. A response has it only if it also has a leader and its version has the
/// field.
fn at(known: bool) -> Option<NodeEndpoint> {
    known.then(endpoint)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn vote_round_trips(here in local(), there in local(), vote in vote(), (reply, known) in response_of(
        any::<bool>().prop_map(|granted| ResponseBody::Vote { granted })
    )) {
        for version in vote::VERSIONS {
            let leader = at(known);
            let response = vote::response(version, &reply, leader.as_ref());
            prop_assert_eq!(response.node_endpoints.len(), usize::from(known && version >= 1 && reply.leader.is_some()));
            prop_assert_eq!(vote::read_response(through_bytes(&response, version)), Ok(reply.clone()));

            let Some(request) = vote::request(&here, there.me, version, &vote) else {
                prop_assert!(vote.pre_vote && version < 2);
                continue;
            };
            let read = vote::read(&there, through_bytes(&request, version));
            prop_assert_eq!(read, Ok(Vote { candidate: keyed(vote.candidate, version >= 1), ..vote }));
        }
    }

    #[test]
    fn begin_and_end_epoch_round_trip(
        here in local(),
        there in local(),
        epoch in epoch(),
        leader in id(),
        successors in prop::collection::vec(id(), 0..4),
        (reply, known) in response_of(Just(ResponseBody::Noted)),
    ) {
        for version in begin_epoch::VERSIONS {
            let request = begin_epoch::request(&here, there.me, version, epoch, leader);
            prop_assert_eq!(request.leader_endpoints.len(), usize::from(version >= 1));
            let read = begin_epoch::read(&there, through_bytes(&request, version));
            prop_assert_eq!(read, Ok(Request::BeginEpoch { epoch, leader }));
            let response = begin_epoch::response(version, &reply, at(known).as_ref());
            prop_assert_eq!(response.node_endpoints.len(), usize::from(known && version >= 1 && reply.leader.is_some()));
            prop_assert_eq!(begin_epoch::read_response(through_bytes(&response, version)), Ok(reply.clone()));
        }
        for version in end_epoch::VERSIONS {
            let request = end_epoch::request(&here, version, epoch, leader, &successors);
            prop_assert_eq!(request.leader_endpoints.len(), usize::from(version >= 1));
            let read = end_epoch::read(&there, through_bytes(&request, version));
            prop_assert_eq!(read, Ok(Request::EndEpoch { epoch, leader, successors: successors.clone() }));
            let response = end_epoch::response(version, &reply, at(known).as_ref());
            prop_assert_eq!(response.node_endpoints.len(), usize::from(known && version >= 1 && reply.leader.is_some()));
            prop_assert_eq!(end_epoch::read_response(through_bytes(&response, version)), Ok(reply.clone()));
        }
    }

    #[test]
    fn fetch_request_round_trips(here in local(), there in local(), fetch in fetch()) {
        for version in fetch::VERSIONS {
            let request = through_bytes(&fetch::request(&here, version, &fetch), version);
            let carried = if version >= 18 { fetch.high_watermark } else { Some(Offset(i64::MAX)) };
            let expected = Fetch { replica: keyed(fetch.replica, version >= 17), high_watermark: carried, ..fetch };
            let bytes_max = BYTES_MAX.min(here.fetch_limits.log as usize);
            let sent = fetch::ParsedFetch { fetch: expected, bytes_max };
            prop_assert_eq!(fetch::read(&there, version, request), Ok(sent));
        }
    }

    #[test]
    fn fetch_response_round_trips(
        sent in fetch(),
        which in 0..4,
        from in 0..100i64,
        last_epoch in 0..3,
        shape in prop::collection::vec((0..3i32, 1..4usize), 0..5),
        high_watermark in prop::option::of(offset()),
        (diverging_epoch, snapshot) in (epoch(), snapshot_id()),
        (mut reply, known) in response_of(Just(ResponseBody::Noted)),
    ) {
        let (from, last_epoch) = (Offset(from), LeaderEpoch(last_epoch));
        let sent = Fetch { from, last_epoch, ..sent };
        let batches = batches(from, last_epoch, &shape);
        let records = RecordBytes::from(batches.clone().map_or_else(Bytes::new, |batches| batches.bytes));
        reply.body = match which {
            0 => Ok(ResponseBody::Diverging(EpochEnd { epoch: diverging_epoch, end: snapshot.end })),
            1 => Ok(ResponseBody::Snapshot(snapshot)),
            2 => reply.body.map(|_| ResponseBody::Records(Records { from, high_watermark, batches: None })),
            _ => {
                reply.epoch = reply.epoch.max(LeaderEpoch(20));
                Ok(ResponseBody::Records(Records { from, high_watermark, batches }))
            }
        };
        let of_records = matches!(&reply.body, Ok(ResponseBody::Records(Records { batches: Some(_), .. })));
        for version in fetch::VERSIONS {
            let read = fetch::LogData {
                records: if of_records { records.clone() } else { RecordBytes::new() },
                log_start: Offset(0),
            };
            let response = fetch::response(version, &reply, read, at(known).as_ref());
            prop_assert_eq!(response.node_endpoints.len(), usize::from(known && version >= 17 && reply.leader.is_some()));
            let response = through_bytes(&response, version);
            prop_assert_eq!(fetch::read_response(version, &sent, response), Ok(reply.clone()));
        }
    }

    #[test]
    fn fetch_snapshot_round_trips(
        here in local(),
        there in local(),
        replica in replica(),
        (epoch, id) in (epoch(), snapshot_id()),
        position in 0..i64::MAX as u64 - 100,
        piece in prop::collection::vec(any::<u8>(), 0..100),
        (mut reply, known) in response_of(Just(ResponseBody::Noted)),
    ) {
        let fetch = FetchSnapshot { replica, epoch, id, position };
        let size = position + piece.len() as u64;
        let bytes = Bytes::from(piece);
        reply.body = reply.body.map(|_| ResponseBody::SnapshotPiece(SnapshotPiece { id, size, position, bytes }));
        for version in fetch_snapshot::VERSIONS {
            let request = through_bytes(&fetch_snapshot::request(&here, &fetch), version);
            let expected = FetchSnapshot { replica: keyed(replica, version >= 1), ..fetch };
            let bytes_max = BYTES_MAX.min(here.fetch_limits.snapshot as usize);
            let sent = fetch_snapshot::ParsedFetchSnapshot { fetch: expected, bytes_max };
            prop_assert_eq!(fetch_snapshot::read(&there, request), Ok(sent));
            let response = fetch_snapshot::response(version, &reply, at(known).as_ref());
            prop_assert_eq!(response.node_endpoints.len(), usize::from(known && version >= 1 && reply.leader.is_some()));
            prop_assert_eq!(fetch_snapshot::read_response(through_bytes(&response, version)), Ok(reply.clone()));
        }
    }
}

/// Encodes `message`, overwrites some bytes, and decodes the result.
fn corrupted<M: Message>(message: &M, version: i16, corruption: &[(prop::sample::Index, u8)]) -> Option<M> {
    let mut writer = records::codec::Writer::new();
    message.encode(&mut writer, version).ok()?;
    let mut bytes = writer.into_bytes().to_vec();
    for (at, byte) in corruption {
        let at = at.index(bytes.len());
        bytes[at] = *byte;
    }
    M::decode(&mut records::codec::Reader::new(Bytes::from(bytes)), version).ok()
}

fn corruption() -> impl Strategy<Value = Vec<(prop::sample::Index, u8)>> {
    let byte = prop_oneof![any::<u8>(), Just(0xff), Just(0x80), Just(0x7f), Just(0)];
    prop::collection::vec((any::<prop::sample::Index>(), byte), 0..6)
}

/// Decodes `bytes` as every request and response type, and validates whatever decodes. Nothing may panic.
fn read_all(local: &LocalReplica, sent: &Fetch, bytes: &Bytes) {
    fn body<R: WireRequest>(bytes: &Bytes, version: i16) -> Option<R> {
        R::decode_body(bytes.clone(), version).ok()
    }
    fn reply<R: WireRequest>(bytes: &Bytes, version: i16) -> Option<R::Response> {
        Frame::decode_response::<R>(bytes.clone(), version).ok().map(|(_, response)| response)
    }
    for version in 0..=19 {
        let _ = body(bytes, version).map(|request| vote::read(local, request));
        let _ = body(bytes, version).map(|request| begin_epoch::read(local, request));
        let _ = body(bytes, version).map(|request| end_epoch::read(local, request));
        let _ = body(bytes, version).map(|request| fetch::read(local, version, request));
        let _ = body(bytes, version).map(|request| fetch_snapshot::read(local, request));
        let _ = reply::<vote_wire::VoteRequest>(bytes, version).map(vote::read_response);
        let _ = reply::<begin_wire::BeginQuorumEpochRequest>(bytes, version).map(begin_epoch::read_response);
        let _ = reply::<end_wire::EndQuorumEpochRequest>(bytes, version).map(end_epoch::read_response);
        let _ =
            reply::<fetch_wire::FetchRequest>(bytes, version).map(|r| fetch::read_response(version, sent, r));
        let _ =
            reply::<snapshot_wire::FetchSnapshotRequest>(bytes, version).map(fetch_snapshot::read_response);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn arbitrary_bytes_never_panic(local in local(), sent in fetch(), bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        read_all(&local, &sent, &Bytes::from(bytes));
    }

    #[test]
    fn corrupt_requests_never_panic(
        here in local(),
        (vote, fetch) in (vote(), fetch()),
        (epoch, id) in (epoch(), snapshot_id()),
        damage in corruption(),
    ) {
        let there = here.clone();
        for version in 0..=18 {
            if version <= 2 && let Some(request) = vote::request(&here, there.me, version, &vote) {
                let _ = corrupted(&request, version, &damage).map(|request| vote::read(&there, request));
            }
            if version <= 1 {
                let begin = begin_epoch::request(&here, there.me, version, epoch, here.me.id);
                let _ = corrupted(&begin, version, &damage).map(|request| begin_epoch::read(&there, request));
                let end = end_epoch::request(&here, version, epoch, here.me.id, &[here.me.id]);
                let _ = corrupted(&end, version, &damage).map(|request| end_epoch::read(&there, request));
                let message = FetchSnapshot { replica: here.me, epoch, id, position: 0 };
                let message = fetch_snapshot::request(&here, &message);
                let _ = corrupted(&message, version, &damage).map(|request| fetch_snapshot::read(&there, request));
            }
            if fetch::VERSIONS.contains(&version) {
                let message = fetch::request(&here, version, &fetch);
                let _ = corrupted(&message, version, &damage).map(|request| fetch::read(&there, version, request));
            }
        }
    }

    #[test]
    fn corrupt_responses_never_panic(
        sent in fetch(),
        which in 0..3,
        (mut reply, known) in response_of(Just(ResponseBody::Noted)),
        id in snapshot_id(),
        shape in prop::collection::vec((0..3i32, 1..4usize), 0..3),
        damage in corruption(),
    ) {
        let sent = Fetch { from: Offset(3), last_epoch: LeaderEpoch(1), ..sent };
        let leader = at(known);
        for version in 0..=1 {
            let begin = begin_epoch::response(version, &reply, leader.as_ref());
            let _ = corrupted(&begin, version, &damage).map(begin_epoch::read_response);
        }
        let bytes = batches(sent.from, sent.last_epoch, &shape).map_or_else(Bytes::new, |batches| batches.bytes);
        reply.body = reply.body.map(|_| match which {
            0 => ResponseBody::Records(Records { from: sent.from, high_watermark: None, batches: None }),
            1 => ResponseBody::Snapshot(id),
            _ => ResponseBody::Diverging(EpochEnd { epoch: id.epoch, end: id.end }),
        });
        for version in fetch::VERSIONS {
            let read = fetch::LogData { records: RecordBytes::from(bytes.clone()), log_start: Offset(0) };
            let response = fetch::response(version, &reply, read, leader.as_ref());
            let _ = corrupted(&response, version, &damage).map(|response| fetch::read_response(version, &sent, response));
        }
        reply.body = reply.body.map(|_| {
            ResponseBody::SnapshotPiece(SnapshotPiece { id, size: 1 << 40, position: 7, bytes: bytes.clone() })
        });
        for version in fetch_snapshot::VERSIONS {
            let response = fetch_snapshot::response(version, &reply, leader.as_ref());
            let _ = corrupted(&response, version, &damage).map(fetch_snapshot::read_response);
        }
    }

    /// For any input, the accepted part can be appended: it is a prefix of whole, consecutive batches with
    /// the expected first offset and ascending epochs.
    #[test]
    fn accepted_batches_can_be_appended(
        from in prop_oneof![4 => Just(3), 1 => 0..5i64],
        first in 0..4,
        up_to in 0..8,
        shape in prop::collection::vec((0..3i32, 1..4usize), 0..5),
        cut in 0..80usize,
        corruption in prop::option::weighted(0.3, (any::<prop::sample::Index>(), any::<u8>())),
    ) {
        let mut bytes = batches(Offset(3), LeaderEpoch(2), &shape).map_or_else(Vec::new, |b| b.bytes.to_vec());
        bytes.truncate(bytes.len().saturating_sub(cut));
        if let Some((at, byte)) = corruption && !bytes.is_empty() {
            let at = at.index(bytes.len());
            bytes[at] = byte;
        }
        let position = ExpectedPosition { from: Offset(from), epochs: LeaderEpoch(first)..=LeaderEpoch(up_to) };
        let Ok(Some(accepted)) = check(Bytes::from(bytes.clone()), position) else { return Ok(()) };
        prop_assert_eq!(&bytes[..accepted.bytes.len()], &accepted.bytes[..]);
        prop_assert_eq!(accepted.base, Offset(from));
        let mut next = accepted.base;
        let mut epochs: Vec<EpochStart> = Vec::new();
        for batch in records::batch::split(accepted.bytes) {
            let batch = batch.unwrap();
            let header = records::batch::BatchHeader::parse(&batch).unwrap();
            prop_assert_eq!(records::batch::check_crc(&batch), Ok(()));
            prop_assert_eq!(header.base_offset, next);
            prop_assert!(header.leader_epoch.0 >= first && header.leader_epoch.0 <= up_to);
            if epochs.last().is_none_or(|last| last.epoch != header.leader_epoch) {
                epochs.push(EpochStart { epoch: header.leader_epoch, start: next });
            }
            next = next.plus(i64::from(header.last_offset_delta) + 1);
        }
        prop_assert!(epochs.windows(2).all(|pair| pair[0].epoch < pair[1].epoch));
        prop_assert_eq!((accepted.end, accepted.epochs), (next, epochs));
    }
}
