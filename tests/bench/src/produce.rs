//! Measures producer throughput to a topic with one or three replicas, and librdkafka's own maximum
//! throughput.

use crate::arguments::Arguments;
use crate::deliveries::{CountingProducer, Deliveries};
use crate::nodes::{addresses, nodes};
use crate::random::{Values, random};
use crate::topic::{self, Admin};
use crate::usage::Meter;
use crate::{cluster, events};
use rdkafka::config::{ClientConfig, FromClientConfigAndContext};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::mocking::MockCluster;
use rdkafka::producer::{BaseRecord, ThreadedProducer};
use serde_json::Value;
use std::time::Duration;

/// Timeout for outstanding messages at the end.
const TIMEOUT: Duration = Duration::from_secs(120);

/// `--brokers A --topic T [--broker-pid P] [--partitions 1] [--size 1024] [--count N] [--warmup N] [--acks
/// -1] [--idempotence false] [--linger-ms 5] [--codec none] [--batch-records 10000] [--ca-file F]
/// [--keys 0]`
///
/// With a codec the messages are JSON log events, and `--size` does not apply.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let (brokers, name) = (arguments.text("brokers")?, arguments.text("topic")?);
    Admin::with(&arguments.client(brokers))?.create(
        name,
        arguments.or("partitions", 1)?,
        1,
        topic::TIMEOUT,
    )?;
    let broker: Option<u32> = arguments.maybe("broker-pid")?;
    measure(brokers, name, arguments, || Meter::start(broker))
}

/// `--nodes N --topic T [--beside P]` and the options of [`run`]: the same load on a topic with three
/// replicas.
pub(crate) fn replicated(arguments: &Arguments) -> Result<Value, String> {
    let (nodes, name) = (nodes(arguments)?, arguments.text("topic")?);
    let (brokers, partitions) = (addresses(&nodes), arguments.or("partitions", 1)?);
    Admin::connect(&brokers)?.create_replicated(name, partitions)?;
    cluster::until_in_sync(&nodes, partitions as usize)?;
    measure(&brokers, name, arguments, || cluster::meter(&nodes, arguments))
}

/// Runs the same load against an in-process mock broker, which gives an upper bound for any broker.
pub(crate) fn ceiling(arguments: &Arguments) -> Result<Value, String> {
    let mock = MockCluster::new(1).map_err(|error| error.to_string())?;
    mock.create_topic("ceiling", arguments.or("partitions", 1)?, 1).map_err(|error| error.to_string())?;
    measure(&mock.bootstrap_servers(), "ceiling", arguments, || Meter::start(None))
}

/// Writes one small record to each partition with acks=all.
pub(crate) fn one_to_each_partition(brokers: &str, topic: &str, partitions: i32) -> Result<(), String> {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", brokers);
    let deliveries = Deliveries::default();
    let producer: CountingProducer = ThreadedProducer::from_config_and_context(&config, deliveries.clone())
        .map_err(|error| error.to_string())?;
    send_all(&producer, topic, partitions, &[b"first".to_vec()], 0, partitions as u64)?;
    deliveries.wait(partitions as u64, TIMEOUT)
}

fn measure(
    brokers: &str,
    topic: &str,
    arguments: &Arguments,
    meter: impl FnOnce() -> Result<Meter, String>,
) -> Result<Value, String> {
    let size: usize = arguments.or("size", 1024)?;
    let count: u64 = arguments.or("count", 1_000_000)?;
    let warmup: u64 = arguments.or("warmup", 0)?;
    let partitions: i32 = arguments.or("partitions", 1)?;
    let keys: u64 = arguments.or("keys", 0)?;
    let codec: Option<String> = arguments.maybe("codec")?;
    let mut config = arguments.client(brokers);
    config
        .set("acks", arguments.or("acks", "-1".to_string())?)
        .set("enable.idempotence", arguments.or("idempotence", "false".to_string())?)
        .set("linger.ms", arguments.or("linger-ms", "5".to_string())?)
        .set("batch.size", "1000000")
        .set("batch.num.messages", arguments.or("batch-records", "10000".to_string())?)
        .set("compression.type", codec.as_deref().unwrap_or("none"))
        .set("queue.buffering.max.messages", "500000")
        .set("message.timeout.ms", "120000");
    let deliveries = Deliveries::default();
    let producer: CountingProducer = ThreadedProducer::from_config_and_context(&config, deliveries.clone())
        .map_err(|error| error.to_string())?;
    let payloads = if codec.is_some() { events::generate() } else { Values::new(size).all() };
    send_all(&producer, topic, partitions, &payloads, keys, warmup)?;
    deliveries.wait(warmup, TIMEOUT)?;
    let bytes = payloads.iter().cycle().take(count as usize).map(|payload| payload.len() as u64).sum();
    let meter = meter()?;
    send_all(&producer, topic, partitions, &payloads, keys, count)?;
    deliveries.wait(warmup + count, TIMEOUT)?;
    meter.stop(count, bytes)
}

/// Sends `count` messages as fast as the client accepts them, with random keys unless `keys` is 0.
fn send_all(
    producer: &CountingProducer,
    topic: &str,
    partitions: i32,
    payloads: &[Vec<u8>],
    keys: u64,
    count: u64,
) -> Result<(), String> {
    for (n, payload) in (0..count).zip(payloads.iter().cycle()) {
        let partition = (n % partitions as u64) as i32;
        let key = (keys > 0).then(|| (random(n) % keys).to_string());
        let mut record: BaseRecord<'_, str, [u8]> =
            BaseRecord::to(topic).payload(&payload[..]).partition(partition);
        record.key = key.as_deref();
        while let Err((error, back)) = producer.send(record) {
            if !matches!(error, KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull)) {
                return Err(error.to_string());
            }
            std::thread::sleep(Duration::from_millis(1));
            record = back;
        }
    }
    Ok(())
}
