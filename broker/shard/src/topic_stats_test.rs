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
    let first = topics.get_or_create(topic, "a");
    first.served(3, false);
    let second = topics.get_or_create(topic, "a");
    drop(first);
    topics.sweep();
    assert_eq!(
        (topics.get_or_create(topic, "a").bytes_out.get(), topics.get_or_create(other, "b").bytes_out.get()),
        (3, 0)
    );
    drop(second);
    topics.sweep();
    assert!(topics.topics.is_empty());
    assert_eq!(topics.get_or_create(topic, "a").bytes_out.get(), 0);
}

#[test]
fn totals_outlive_topics_and_exclude_internal_topics_and_followers() {
    let mut topics = TopicStatsRegistry::default();
    for (id, name) in [(1, "a"), (2, "b"), (3, "__consumer_offsets")] {
        let topic = topics.get_or_create(TopicId(Uuid([id; 16])), name);
        topic.appended(&[batch(0, 2)]);
        topic.replicated(&[batch(0, 2)]);
        topic.served(3, false);
        topic.served(100, true);
    }
    topics.sweep();
    let ClientTraffic { messages_in, bytes_in, bytes_out } = &*topics.totals;
    assert_eq!((messages_in.get(), bytes_in.get(), bytes_out.get()), (4, 2 * bytes(&[batch(0, 2)]), 6));
}

#[test]
fn requests_count_once_for_each_partition_and_fail_only_with_unexpected_errors() {
    use protocol::ErrorCode::{InvalidRecord, NotLeaderOrFollower, OffsetOutOfRange, UnknownServerError};
    let [a, b, remote] = [1, 2, 3].map(|id| TopicId(Uuid([id; 16])));
    let mut topics = TopicStatsRegistry::default();
    let local = [topics.get_or_create(a, "a"), topics.get_or_create(b, "b")];
    topics.publish();
    let produced =
        [(a, None), (a, Some(InvalidRecord)), (remote, None), (b, Some(NotLeaderOrFollower)), (a, None)];
    topics.requests.load().count_produce(produced.into_iter());
    topics
        .requests
        .load()
        .count_fetch([(b, Some(OffsetOutOfRange)), (b, Some(UnknownServerError))].into_iter());
    let counts = local.map(|topic| {
        let TopicRequests { produce, fetch } = &*topic.requests;
        [produce, fetch].map(|count| (count.total.get(), count.failed.get()))
    });
    assert_eq!(counts, [[(3, 1), (0, 0)], [(1, 0), (2, 1)]]);
    topics.sweep();
    assert!(topics.requests.load().0.is_empty());
}
