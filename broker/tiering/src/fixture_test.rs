//! Segments and lists of them for the tests.

use crate::*;
use model::{
    BrokerId, EpochStart, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid,
};
use records::remote_log::RemoteLogRecord;
use std::ops::Range;

pub const BY: Author = Author { broker: BrokerId(1), now: Timestamp(0) };

pub fn partition() -> TopicPartition {
    TopicPartition {
        name: "t".into(),
        key: PartitionKey { topic: TopicId(Uuid([1; 16])), index: PartitionIndex(7) },
    }
}

pub fn epochs(starts: &[(i32, i64)]) -> Vec<EpochStart> {
    starts
        .iter()
        .map(|(epoch, start)| EpochStart { epoch: LeaderEpoch(*epoch), start: Offset(*start) })
        .collect()
}

/// It has ten bytes for each offset, and its end offset as its timestamp.
pub fn segment(id: u64, offsets: Range<i64>, starts: &[(i32, i64)]) -> RemoteSegment {
    RemoteSegment {
        id: Uuid::from_random_bits(1, id),
        start: Offset(offsets.start),
        end: Offset(offsets.end),
        max_timestamp: Timestamp(offsets.end),
        bytes: 10 * (offsets.end - offsets.start) as u32,
        epochs: epochs(starts).into(),
        may_have_aborts: true,
        custom: None,
        state: SegmentState::CopyStarted,
    }
}

/// Replays a record after a round trip through its bytes.
pub fn replay(logs: &mut RemoteLogs, record: RemoteLogRecord) -> Result<(), InvalidRecord> {
    logs.replay(&RemoteLogRecord::decode(record.encode().unwrap()).unwrap())
}

pub fn change(
    logs: &mut RemoteLogs,
    segment: &RemoteSegment,
    state: SegmentState,
) -> Result<(), InvalidRecord> {
    match state {
        SegmentState::CopyStarted => replay(logs, segment.started(&partition(), BY)),
        state => replay(logs, segment.changed(&partition(), state, BY)),
    }
}

pub fn finished(segments: &[RemoteSegment]) -> RemoteLogs {
    let mut logs = RemoteLogs::default();
    for segment in segments {
        change(&mut logs, segment, SegmentState::CopyStarted).unwrap();
        change(&mut logs, segment, SegmentState::CopyFinished).unwrap();
    }
    logs
}

/// The offsets are the log start, the local start and the log end.
pub fn tiers<'a>(logs: &'a RemoteLogs, offsets: [i64; 3], epochs: &'a [EpochStart]) -> Tiers<'a> {
    let [start, local_start, end] = offsets.map(Offset);
    Tiers { remote: logs.of(partition().key), local: LocalLog { start, local_start, end, epochs } }
}
