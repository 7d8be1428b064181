//! Tests for when a fetch completes, its memory, and the error codes for old clients.

use super::delay::can_complete;
use super::memory::{Allowance, SESSION_PARTITION_BYTES};
use super::response::error_for_version;
use super::session::TopicName;
use super::slots::{CountedRead, FetchSlot};
use super::*;
use crate::context::ColdReads;
use crate::support::client_pools::UNPOOLED_BYTES;
use bytes::Bytes;
use model::{LeaderEpoch, Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::ErrorCode;
use shard::messages::fetch::{FetchPart, PartitionRead, Records, ReplicaFetch, ServingReplicas};
use std::task::{Context, Poll, Waker};
use sync::Pool;

fn ready<F: Future>(future: F) -> F::Output {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("the reads of this test never wait"),
    }
}

fn known(slot: usize) -> FetchSlot {
    let partition = PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(slot as i32) };
    let part = FetchPart {
        slot,
        partition,
        epoch: LeaderEpoch(0),
        from: Offset(0),
        last: LeaderEpoch(0),
        bytes_max: 1000,
        replica: None,
        served_by: ServingReplicas::Leader,
        read_committed: false,
    };
    FetchSlot { topic: no_name(), index: slot as i32, part: Ok(part), throttled: None }
}

fn no_name() -> TopicName {
    TopicName { name: "".into(), id: Uuid::ZERO }
}

fn unknown() -> FetchSlot {
    FetchSlot { topic: no_name(), index: 9, part: Err(ErrorCode::UnknownTopicOrPartition), throttled: None }
}

fn found(records: Records) -> Result<PartitionRead, ErrorCode> {
    Ok(PartitionRead {
        high_watermark: Offset(9),
        last_stable: Offset(9),
        log_start: Offset(0),
        read_limit: Offset(1),
        divergence: None,
        is_led: true,
        is_isolated: false,
        followed_since: None,
        is_idle: false,
        followers: Vec::new(),
        traffic: None,
        aborted: Default::default(),
        records,
    })
}

fn memory(bytes: usize) -> Result<PartitionRead, ErrorCode> {
    found(Records::Memory { pieces: vec![Bytes::from(vec![0; bytes])], bytes, to: Offset(1) })
}

fn disk(result: Result<usize, ErrorCode>) -> Result<PartitionRead, ErrorCode> {
    let result = result.map(|bytes| Records::from_bytes(Bytes::from(vec![0; bytes]), Offset(1)));
    found(Records::Disk { bytes_max: 1000, read: Box::pin(async move { result }) })
}

/// Whether the fetch can complete, and how many bytes are then in memory.
fn completes(
    slots: &[FetchSlot],
    mut found: Vec<Result<PartitionRead, ErrorCode>>,
    bytes_min: usize,
) -> (bool, usize) {
    let mut counted = vec![CountedRead::default(); slots.len()];
    let completes = ready(can_complete(&ColdReads::default(), slots, &mut found, &mut counted, bytes_min));
    let bytes = |found: &PartitionRead| match &found.records {
        Records::Memory { bytes, .. } => *bytes,
        _ => 0,
    };
    (completes, found.iter().flatten().map(bytes).sum())
}

#[test]
fn an_unknown_partition_does_not_end_the_wait_and_a_failed_one_does() {
    let unknown_error = || Err(ErrorCode::UnknownTopicOrPartition);
    assert_eq!(completes(&[known(0), unknown()], vec![found(Records::None), unknown_error()], 1), (false, 0));
    assert_eq!(completes(&[known(0), unknown()], vec![memory(5), unknown_error()], 5), (true, 5));
    let failed = Err(ErrorCode::OffsetOutOfRange);
    assert_eq!(completes(&[known(0), known(1)], vec![found(Records::None), failed], 1), (true, 0));
}

#[test]
fn cold_reads_count_with_their_actual_size() {
    let slots = [known(0), known(1)];
    assert_eq!(completes(&slots, vec![disk(Ok(10)), disk(Ok(20))], 31), (false, 30));
    assert_eq!(completes(&slots, vec![disk(Ok(10)), disk(Ok(20))], 30), (true, 30));
    // Reads that the decision does not need are deferred.
    assert_eq!(completes(&slots, vec![disk(Ok(10)), memory(20)], 20), (true, 20));
    assert_eq!(completes(&slots, vec![disk(Ok(10)), disk(Err(ErrorCode::CorruptMessage))], 10), (true, 10));
    assert_eq!(completes(&slots, vec![disk(Err(ErrorCode::CorruptMessage)), disk(Ok(10))], 10), (true, 0));
    assert_eq!(completes(&slots, vec![disk(Ok(0)), found(Records::None)], 0), (true, 0));
}

/// A sealed segment does not grow, and the records after it are already available.
#[test]
fn fetch_does_not_wait_at_end_of_sealed_segment() {
    let older = |bytes| disk(Ok(bytes)).map(|found| PartitionRead { read_limit: Offset(2), ..found });
    assert_eq!(completes(&[known(0), known(1)], vec![older(10), disk(Ok(20))], 100), (true, 10));
    // The records have been compacted away, so the fetch waits for the threshold offset to advance.
    assert_eq!(completes(&[known(0)], vec![older(0)], 100), (false, 0));
}

/// A query after the counted records would make the leader assume that the follower has them.
#[test]
fn follower_fetch_completes_after_a_disk_read() {
    let replica = ReplicaFetch {
        id: BrokerId(2),
        broker: None,
        start: Offset(0),
        durable: None,
        is_report: false,
        throttled: false,
    };
    let part = known(0).part.map(|part| FetchPart { replica: Some(replica), ..part });
    let follower = FetchSlot { part, ..known(0) };
    assert_eq!(completes(&[follower], vec![disk(Ok(10))], 100), (true, 10));
    assert_eq!(completes(&[known(0)], vec![disk(Ok(10))], 100), (false, 10));
}

#[test]
fn disk_reads_are_counted_once_and_then_skipped() {
    let slots = [known(0), known(1)];
    let mut counted = vec![CountedRead::default(); 2];
    let completes = |mut found: Vec<_>, counted: &mut Vec<CountedRead>| {
        ready(can_complete(&ColdReads::default(), &slots, &mut found, counted, 100))
    };
    assert!(!completes(vec![disk(Ok(40)), memory(30)], &mut counted));
    // Records in memory are cheap to query again. Only records from disk are skipped.
    assert_eq!(counted, [CountedRead { bytes: 40, to: Some(Offset(1)) }, CountedRead::default()]);
    let part = |slot: usize| counted[slot].remainder(*slots[slot].part.as_ref().unwrap());
    assert_eq!((part(0).from, part(0).last, part(0).bytes_max), (Offset(1), LeaderEpoch::UNKNOWN, 960));
    assert_eq!((part(1).from, part(1).last, part(1).bytes_max), (Offset(0), LeaderEpoch(0), 1000));
    assert!(!completes(vec![disk(Ok(0)), memory(59)], &mut counted));
    assert_eq!(counted[0].bytes, 40, "the empty read added nothing");
    assert!(!completes(vec![disk(Ok(20)), memory(30)], &mut counted));
    assert!(completes(vec![found(Records::None), memory(40)], &mut counted));
    assert!(completes(vec![memory(10), memory(30)], &mut counted));
}

/// A fetch of 100 bytes from one cold partition, which gets a new batch each time the fetch waits.
#[test]
fn delayed_fetch_reads_nothing_more_than_twice() {
    const BATCH: i64 = 7;
    let slot = known(0);
    let (mut counted, mut read, mut queries) = (vec![CountedRead::default()], 0, 0);
    for batches in 1.. {
        let from = counted[0].remainder(*slot.part.as_ref().unwrap()).from.0;
        let (new, end) = ((batches - from) * BATCH, Offset(batches));
        let result = Ok(Records::from_bytes(Bytes::from(vec![0; new as usize]), end));
        read += new;
        queries += 1;
        let read = Box::pin(async move { result });
        let mut found = [found(Records::Disk { bytes_max: 1000, read })];
        if ready(can_complete(
            &ColdReads::default(),
            std::slice::from_ref(&slot),
            &mut found,
            &mut counted,
            100,
        )) {
            break;
        }
    }
    assert_eq!(
        (queries, read),
        (15, 15 * BATCH),
        "each byte is read once here, and once more for the response"
    );
}

#[test]
fn storage_error_becomes_not_leader_before_version_6() {
    assert_eq!(error_for_version(ErrorCode::KafkaStorageError, 5), ErrorCode::NotLeaderOrFollower);
    assert_eq!(error_for_version(ErrorCode::KafkaStorageError, 6), ErrorCode::KafkaStorageError);
    assert_eq!(error_for_version(ErrorCode::OffsetOutOfRange, 4), ErrorCode::OffsetOutOfRange);
}

#[test]
fn a_partition_with_more_records_than_fit_counts_with_its_whole_limit() {
    let backlog = |found: Result<PartitionRead, ErrorCode>| {
        found.map(|found| PartitionRead { read_limit: Offset(2), ..found })
    };
    let slots = [known(0), known(1)];
    assert_eq!(completes(&slots[..1], vec![backlog(memory(900))], 1000), (true, 900));
    assert_eq!(completes(&slots[..1], vec![backlog(memory(900))], 1001), (false, 900));
    assert_eq!(completes(&slots[..1], vec![memory(900)], 1000), (false, 900), "there is no more");
    assert_eq!(completes(&slots, vec![backlog(memory(600)), backlog(memory(600))], 2000), (true, 1200));
    assert_eq!(completes(&slots, vec![memory(10), backlog(found(Records::None))], 1010), (true, 10));
}

#[test]
fn fetch_does_not_wait_if_a_partition_with_a_backlog_was_left_unread() {
    let slots = [known(0), known(1)];
    assert_eq!(completes(&slots, vec![disk(Ok(10)), found(Records::None)], 500), (true, 10));
    // The second partition's first batch exceeds its limit.
    assert_eq!(completes(&slots, vec![disk(Ok(10)), disk(Ok(0))], 500), (true, 10));
}

#[test]
fn a_response_extends_its_lease_for_a_long_first_batch_if_the_pool_has_the_memory() {
    let pool = Pool::new("responses", 256 << 20);
    let allowance = || Allowance { bytes_max: 1, lease: pool.try_take(1) };
    let (mut first, mut second) = (allowance(), allowance());
    assert!(first.stretch(&pool, 200 << 20));
    assert!(!second.stretch(&pool, 100 << 20));
    assert!(second.stretch(&pool, UNPOOLED_BYTES));
    drop(second);
    assert!(first.stretch(&pool, 300 << 20), "a batch that is longer than the pool takes all of it");
}

#[test]
fn a_large_session_needs_memory_and_a_small_one_does_not() {
    let pool = Pool::new("sessions", 1000 * SESSION_PARTITION_BYTES);
    let (mut first, mut second) = (Reserved::default(), Reserved::default());
    assert!(first.fit(&pool, 600, 0));
    assert!(!second.fit(&pool, 600, 0));
    assert!(second.fit(&pool, 256, 0));
    assert!(first.fit(&pool, 400, 0) && second.fit(&pool, 600, 0));
}
