//! Tests a request whose parts finish at different times.

use super::*;
use crate::messages::{AppendedBatch, ProducePart, TransactionCheck};
use model::{Offset, PartitionIndex, Timestamp, TopicId, Uuid};

fn key(slot: usize) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(slot as i32) }
}

fn part(slot: usize) -> ProducePart {
    let (batch, validated, led_in, base_offset) = Default::default();
    let transaction = TransactionCheck::Unverified;
    ProducePart {
        slot,
        partition: key(slot),
        batch,
        keeps_alive: 0,
        zstd: true,
        validated,
        faults_max: 1,
        led_in,
        base_offset,
        transaction,
    }
}

/// The errors of two parts, if the leader of the first resigns while the second waits.
fn errors_after_resignation(high_watermark: Offset) -> Vec<Option<ErrorCode>> {
    let (mut requests, (done, mut response), (applied, _)) =
        (ProduceRequests::default(), oneshot::channel(), oneshot::channel());
    let produce = Produce {
        parts: vec![part(0), part(1)],
        acks: Acks::All,
        has_request_quota: false,
        deadline: Instant(9),
        applied,
        memory: None,
        done,
    };
    let id = requests.add(produce, Instant(0)).next().unwrap().request;
    let appended = AppendedBatch {
        base: Offset(0),
        end: Offset(1),
        log_append_time: Timestamp::NONE,
        log_start: Offset(0),
    };

    assert!(requests.record((id, 0), key(0), Ok(appended)).is_none());
    requests.fail_partition(key(0), high_watermark, ErrorCode::NotLeaderOrFollower);
    requests.record((id, 1), key(1), Ok(appended)).unwrap().results.done();

    response.try_recv().unwrap().into_iter().map(|it| it.result.err().map(|it| it.code)).collect()
}

#[test]
fn part_of_a_resigned_leader_is_acknowledged_only_if_it_was_committed() {
    assert_eq!(errors_after_resignation(Offset(0)), [Some(ErrorCode::NotLeaderOrFollower), None]);
    assert_eq!(errors_after_resignation(Offset(1)), [None, None]);
}
