//! Long-lived consumers that use the client library's [`Consumer`], which follows leader changes, and read
//! from the first record to the last.
//!
//! A poll that returns records is recorded afterwards as one operation per partition. These consumers read
//! only durable topics, and never move a position back. The checker judges each reported truncation.

use super::Client;
use client::consumer::{ConsumeErrorKind, Consumed, Consumer, ConsumerConfig, Reset, Start};
use model::time::Duration;
use sim_checkers::history::{Call, OUT_OF_RANGE, Reply, Value};
use sim_scenario::scenario::{ClientKind, TopicSpec};
use std::collections::BTreeMap;

/// Timeout of one poll.
const POLL_MS: u64 = 500;

pub(super) async fn run(mut client: Client, kind: &ClientKind) {
    let ClientKind::Reader { partitions, max_bytes, max_wait_ms, poll_records } = kind else {
        unreachable!("the client kind is not Reader");
    };
    let topics: Vec<TopicSpec> =
        client.context.topics.iter().filter(|topic| topic.durable).cloned().collect();
    let cluster = super::cluster(&client);
    let config = ConsumerConfig {
        reset: Reset::Error,
        max_wait: Duration::from_millis(u64::from(*max_wait_ms)),
        max_bytes: (*max_bytes).max(1) as i32,
        partition_max_bytes: (*max_bytes).max(1) as i32,
        poll_records_max: (*poll_records).max(1) as usize,
        ..ConsumerConfig::default()
    };
    let (security, isolation) = (client.security().await, Default::default());
    let mut consumer = Consumer::secured(client.runtime.clone(), cluster, security, config, isolation);
    for _ in 0..(*partitions).max(1) {
        let Some(topic) = client.stream.pick(&topics).cloned() else { return };
        let partition = client.stream.below(topic.partitions.max(1) as u64) as i32;
        assert!(
            consumer.assign(&topic.name, partition, Start::At(0)),
            "the consumer's topic limit is not reached"
        );
    }
    let mut next: BTreeMap<(String, i32), i64> = BTreeMap::new();
    while !client.over() {
        client.next_operation().await;
        match consumer.poll(client.after_ms(POLL_MS)).await {
            Ok(records) => read(&client, &consumer, records, &mut next),
            Err(error) => {
                let from = error.offset;
                let op = client.invoke(Call::Fetch {
                    topic: error.topic.clone(),
                    partition: error.partition,
                    from,
                });
                match &error.trouble {
                    ConsumeErrorKind::Corrupt(why) => {
                        client.ok(op, Reply::Corrupt { from, why: why.clone() })
                    }
                    ConsumeErrorKind::OutOfRange | ConsumeErrorKind::Truncated { .. } => {
                        client.ok(op, Reply::Corrupt { from, why: OUT_OF_RANGE.to_owned() })
                    }
                    ConsumeErrorKind::Recreated
                    | ConsumeErrorKind::NoTopic
                    | ConsumeErrorKind::NothingCommitted
                    | ConsumeErrorKind::Refused(_) => client.info(op, error.to_string()),
                }
                if error.trouble == ConsumeErrorKind::Recreated {
                    next.remove(&(error.topic.clone(), error.partition));
                }
                // The new assignment has no leader epoch, so it continues in a truncated log.
                let from = next.get(&(error.topic.clone(), error.partition)).copied().unwrap_or(0);
                consumer.assign(&error.topic, error.partition, Start::At(from));
            }
        }
    }
}

/// Records the result of a poll.
fn read(
    client: &Client,
    consumer: &Consumer,
    polled: Vec<Consumed>,
    next: &mut BTreeMap<(String, i32), i64>,
) {
    let mut by_partition: BTreeMap<(String, i32), Vec<Consumed>> = BTreeMap::new();
    for record in polled {
        by_partition.entry((record.topic.clone(), record.partition)).or_default().push(record);
    }
    for ((topic, partition), polled) in by_partition {
        let from = next.entry((topic.clone(), partition)).or_insert(0);
        let op = client.invoke(Call::Fetch { topic: topic.clone(), partition, from: *from });
        let high_watermark = consumer.high_watermark(&topic, partition).expect("the partition was fetched");
        let value = |record: &Consumed| {
            let value = Value::from_record(record.key.as_deref(), record.value.as_deref());
            value
                .map(|value| (record.offset, value))
                .map_err(|why| format!("offset {}: {why}", record.offset))
        };
        let records: Result<Vec<(i64, Value)>, String> = polled.iter().map(value).collect();
        match records {
            Ok(records) => {
                *from = records.last().map_or(*from, |(offset, _)| offset + 1);
                client.ok(op, Reply::Fetched { high_watermark, log_start: 0, records });
            }
            Err(why) => client.ok(op, Reply::Corrupt { from: *from, why }),
        }
    }
}
