//! Idempotent producers that use the client library's [`Producer`], which retries automatically.
//!
//! Each record is one operation. They write only to durable topics: in others, a power loss may discard a
//! record that a consumer has read, and its retry would then get a different offset. A record that is
//! acknowledged without an offset is recorded with base offset -1.

use super::{Client, code};
use client::ClusterConfig;
use client::producer::{Acks, Cause, Delivered, Producer, ProducerConfig, Record, Undelivered};
use model::time::Duration;
use runtime::Runtime;
use sim_checkers::history::{COMPACTED, Call, Reply, Step, Value};
use sim_runtime::runtime::SimTask;
use sim_scenario::scenario::ClientKind;
use std::collections::VecDeque;

/// Ratio of the delivery timeout to the request timeout.
const REQUEST_SHARE: u64 = 2;

pub(super) async fn run(mut client: Client, kind: &ClientKind) {
    let ClientKind::Writer {
        number,
        in_flight,
        unanswered,
        batch_bytes,
        linger_ms,
        value_bytes,
        codec,
        delivery_ms,
    } = kind
    else {
        unreachable!("the client kind is not Writer");
    };
    let topics = super::durable(&client);
    let request_timeout = Duration::from_millis(delivery_ms / REQUEST_SHARE);
    let cluster = ClusterConfig { request_timeout, ..super::cluster(&client) };
    let config = ProducerConfig {
        acks: Acks::All,
        idempotent: true,
        linger: Duration::from_millis(*linger_ms),
        batch_bytes: *batch_bytes as usize,
        compression: super::raw_producer::compression(*codec),
        in_flight_max: (*in_flight).clamp(1, 5) as usize,
        delivery_timeout: Duration::from_millis(*delivery_ms),
        replicas_timeout: request_timeout,
        ..ProducerConfig::default()
    };
    let producer = Producer::start_secured(&client.runtime, cluster, client.security().await, config);
    let producer = producer.expect("the config is valid");
    let mut pending: VecDeque<SimTask<()>> = VecDeque::new();
    let mut counter = 0;
    loop {
        client.next_operation().await;
        let Some(topic) = client.stream.pick(&topics).cloned().filter(|_| !client.over()) else { break };
        while pending.len() >= (*unanswered).max(1) as usize {
            let oldest = pending.pop_front().expect("the queue is not empty");
            // A task is aborted only when this machine is going down.
            let _ = oldest.await;
        }
        let partitions = topic.partitions.max(1) as u64;
        let (sampled, value) = (client.stream.below(partitions), Value { client: *number, counter });
        // A tombstone must go to the same partition as its key.
        let deleted = value.tombstone().filter(|_| topic.name.starts_with(COMPACTED));
        let partition = deleted.map_or(sampled, |tombstone| tombstone.counter / 32 % partitions) as i32;
        counter += 1;
        let length = client.stream.between(1, u64::from((*value_bytes).max(1))) as usize;
        pending.push_back(send(&client, &producer, &topic.name, partition, value, length).await);
    }
    producer.flush().await;
    for task in pending {
        let _ = task.await;
    }
}

/// Sends one record through the producer. The returned task ends when the outcome has been recorded.
async fn send(
    client: &Client,
    producer: &Producer,
    topic: &str,
    partition: i32,
    value: Value,
    length: usize,
) -> SimTask<()> {
    let bytes = super::padded(value, length, b'a' + (value.counter % 26) as u8);
    let acks = Acks::All.wire();
    let op = client.invoke(Call::Produce { topic: topic.to_string(), partition, acks, values: vec![value] });
    let is_compacted = topic.starts_with(COMPACTED);
    let is_tombstone = is_compacted && value.tombstone() == Some(value);
    let record = Record {
        topic: topic.to_string(),
        partition: Some(partition),
        key: is_compacted.then(|| value.key().into_bytes().into()),
        value: (!is_tombstone).then(|| bytes.into()),
        ..Record::default()
    };
    let delivery = producer.send(record).await;
    let (recorder, name) = (client.context.recorder.clone(), client.name.clone());
    client.runtime.spawn("writer-delivery", async move {
        recorder.finish(&name, op, outcome(delivery.await));
    })
}

fn outcome(result: Result<Delivered, Undelivered>) -> Step {
    match result {
        // No offset means that the broker recognized a duplicate but no longer knew its offset.
        Ok(Delivered { offset, .. }) => Step::Ok { reply: Reply::Produced { base: offset.unwrap_or(-1) } },
        Err(Undelivered { cause, definite }) => {
            let error = match cause {
                Cause::Refused { code: error_code, .. } => code(error_code as i16),
                cause => cause.to_string(),
            };
            if definite { Step::Fail { error } } else { Step::Info { error } }
        }
    }
}
