//! Tests for the per-topic counters and their lifetime.

use super::*;
use model::{LeaderEpoch, Offset, Timestamp, Uuid};
use records::batch::{BatchBuilder, BatchHeader};

fn batch(base: i64, records: usize) -> AppendBatch {
    let mut batch = BatchBuilder::produced();
    for _ in 0..records {
        batch.push(Timestamp(0), None, Some(b"value"));
    }
    let produced = batch.build();
    let mut header = BatchHeader::parse(&produced).expect("a batch");
    header.assign_offset(Offset(base), LeaderEpoch(0));
    AppendBatch::placed(header, &produced)
}

#[test]
fn client_and_replication_traffic_are_counted_separately() {
    let traffic = TopicStats::default();
    let batches = [batch(7, 2), batch(9, 3)];
    let len = batches.iter().map(|batch| (batch.head.len() + batch.rest.len()) as u64).sum::<u64>();
    traffic.appended(&batches);
    assert_eq!((traffic.messages_in.get(), traffic.bytes_in.get()), (5, len));
    traffic.replicated(&batches);
    traffic.replicated(&batches);
    assert_eq!((traffic.bytes_in.get(), traffic.replication_bytes_in.get()), (len, 2 * len));
    traffic.served(3, false);
    traffic.served(4, true);
    assert_eq!((traffic.bytes_out.get(), traffic.replication_bytes_out.get()), (3, 4));
}

#[test]
fn counters_live_while_a_partition_refers_to_them() {
    let (topic, other) = (TopicId(Uuid([1; 16])), TopicId(Uuid([2; 16])));
    let mut topics = TopicStatsRegistry::default();
    let first = topics.get_or_create(topic);
    first.served(3, false);
    let second = topics.get_or_create(topic);
    drop(first);
    topics.sweep();
    assert_eq!(
        (topics.get_or_create(topic).bytes_out.get(), topics.get_or_create(other).bytes_out.get()),
        (3, 0)
    );
    drop(second);
    topics.sweep();
    assert!(topics.0.is_empty());
    assert_eq!(topics.get_or_create(topic).bytes_out.get(), 0);
}
