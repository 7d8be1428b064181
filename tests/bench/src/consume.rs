//! Measures consumer throughput from the start of a topic.

use crate::arguments::Arguments;
use crate::usage::Meter;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::Value;
use std::time::{Duration, Instant};

/// Maximum time without a message.
const TIMEOUT: Duration = Duration::from_secs(60);

/// `--brokers A --topic T [--broker-pid P] [--partitions 1] [--count N] [--ca-file F] [--rate 0]
/// [--stop-file F]`; the topic holds at least N messages.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let count: u64 = arguments.or("count", 1_000_000)?;
    let partitions: i32 = arguments.or("partitions", 1)?;
    let rate: u64 = arguments.or("rate", 0)?;
    let mut config = arguments.client(arguments.text("brokers")?);
    if rate > 0 {
        // By default, librdkafka fetches 64 MB at once and then pauses for a second.
        config.set("queued.max.messages.kbytes", "8192").set("fetch.queue.backoff.ms", "10");
    }
    let consumer = consumer_with(config)?;
    let mut assignment = TopicPartitionList::new();
    for partition in 0..partitions {
        assignment
            .add_partition_offset(arguments.text("topic")?, partition, Offset::Beginning)
            .map_err(|error| error.to_string())?;
    }
    consumer.assign(&assignment).map_err(|error| error.to_string())?;
    let began = Instant::now();
    let mut last = began;
    let mut meter = None;
    let (mut messages, mut bytes) = (0, 0);
    while messages < count {
        match consumer.poll(Duration::from_secs(1)) {
            Some(Ok(message)) => {
                // Exclude connection setup and the first fetch from the measurement.
                if meter.is_none() {
                    meter = Some(Meter::start(arguments.maybe("broker-pid")?)?);
                }
                messages += 1;
                bytes += message.payload_len() as u64;
                if messages % 1024 == 0 {
                    if arguments.is_stopped() {
                        break;
                    }
                    let due = Duration::from_micros((messages * 1_000_000).checked_div(rate).unwrap_or(0));
                    std::thread::sleep(due.saturating_sub(began.elapsed()));
                    last = Instant::now();
                }
            }
            Some(Err(error)) => eprintln!("tidemark-bench consume: {error}"),
            None if last.elapsed() > TIMEOUT => {
                return Err(format!("timed out after receiving {messages} of {count} messages"));
            }
            None => {}
        }
    }
    meter.ok_or("nothing to consume")?.stop(messages, bytes)
}

/// Creates a consumer that uses manual assignment and commits no offsets.
pub(crate) fn consumer(brokers: &str) -> Result<BaseConsumer, String> {
    consumer_with(ClientConfig::new().set("bootstrap.servers", brokers).clone())
}

fn consumer_with(mut config: ClientConfig) -> Result<BaseConsumer, String> {
    config
        .set("group.id", "bench")
        .set("enable.auto.commit", "false")
        .set("enable.auto.offset.store", "false")
        .set("queued.min.messages", "1000000");
    config.create().map_err(|error| error.to_string())
}
