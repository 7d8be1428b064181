//! Produces keyed records with librdkafka's default batching, for a fixed time, with optional consumers.
//!
//! `java/Traffic.java` is the same load with the Java client. Both print `begin` and `end` around the
//! measurement, so that xtask can read the brokers' CPU time, and then the result.
//!
//! At a fixed rate, a record's latency runs from its scheduled send time to its acknowledgement, so a stall
//! counts against every send that it delays. With `--end-to-end 1` it also runs to its receipt by a consumer.
//! The value then starts with the record's number, and the topic must have no records of an earlier run.
//!
//! A record that is still outstanding after [`DRAIN_TIMEOUT`] is `late`, and counts with the time that it has
//! waited until then. `backlog` is the number of records that were due but outstanding at `end`.

use crate::arguments::Arguments;
use crate::consume::consumer;
use crate::random::{Values, random};
use rdkafka::config::{ClientConfig, FromClientConfigAndContext};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::DeliveryResult;
use rdkafka::producer::{BaseRecord, Producer, ProducerContext, ThreadedProducer};
use rdkafka::{ClientContext, Message, Offset, TopicPartitionList};
use serde_json::{Value, json};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

const KEYS: u64 = 1_000_000;
/// The length of the record's number at the start of a value.
const NUMBER_BYTES: usize = 8;
/// The unacknowledged values of all producers together, as with the Java client.
const UNACKNOWLEDGED_BYTES_MAX: usize = 32 << 20;
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Timeout for the outstanding records of a run at a fixed rate.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
const METADATA_TIMEOUT: Duration = Duration::from_secs(60);

/// The state that the threads of a run share.
#[derive(Default)]
struct Run {
    /// Records per second of all producers together, or 0 for the maximum rate.
    rate: u64,
    /// The bytes of a value.
    size: usize,
    /// The start of the schedule. It is set when all producers have connected.
    started: OnceLock<Instant>,
    acknowledged: AtomicU64,
    consumed: AtomicU64,
    /// At a fixed rate, the latency of each record in nanoseconds, or 0 until it is acknowledged.
    latencies: Vec<AtomicU64>,
    /// The same until a consumer receives the record. Empty without `--end-to-end 1`.
    receipts: Vec<AtomicU64>,
    failure: OnceLock<String>,
    stopped: AtomicBool,
}

/// Passes a producer's delivery reports to the run.
struct Reports(Arc<Run>);

/// `--brokers A --topic T --partitions P [--producers 1] [--consumers 0] [--rate 0] [--ramp-seconds 1]
/// [--seconds 4] [--size 1024] [--linger-ms L] [--batch-bytes B] [--end-to-end 0] [--ca-file F]
/// [--stop-file F]`
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let (brokers, topic) = (arguments.text("brokers")?, arguments.text("topic")?);
    let (partitions, producers): (usize, usize) =
        (arguments.or("partitions", 1)?, arguments.or("producers", 1)?);
    let consumers = partitions.min(arguments.or("consumers", 0)?);
    let (ramp, duration) = (arguments.duration("ramp-seconds", 1.0)?, arguments.duration("seconds", 4.0)?);
    let size = arguments.or("size", 1024)?.max(NUMBER_BYTES);
    let mut run = Run { rate: arguments.or("rate", 0)?, size, ..Run::default() };
    run.latencies.resize_with(run.records_before(ramp + duration), AtomicU64::default);
    let mut offset = Offset::End;
    if arguments.or("end-to-end", 0)? == 1 {
        run.receipts.resize_with(run.latencies.len(), AtomicU64::default);
        // librdkafka looks up the end in the background, and would skip the records before it has done so.
        offset = Offset::Offset(0);
    }
    let run = Arc::new(run);
    let readers =
        (0..consumers).map(|first| assigned(brokers, topic, (first..partitions).step_by(consumers), offset));
    let readers: Vec<BaseConsumer> = readers.collect::<Result<_, _>>()?;
    let mut config = arguments.client(brokers);
    config.set("queue.buffering.max.messages", (UNACKNOWLEDGED_BYTES_MAX / size / producers).to_string());
    for (option, setting) in [("linger-ms", "linger.ms"), ("batch-bytes", "batch.size")] {
        if let Ok(value) = arguments.text(option) {
            config.set(setting, value);
        }
    }
    let writers: Vec<_> =
        (0..producers).map(|_| connected(&config, topic, &run)).collect::<Result<_, _>>()?;
    let values = &Values::new(size);
    run.started.get_or_init(Instant::now);
    std::thread::scope(|scope| {
        let run = &*run;
        for reader in readers {
            scope.spawn(move || run.consume(&reader));
        }
        for (first, writer) in writers.into_iter().enumerate() {
            scope.spawn(move || run.send(&writer, topic, values, (first..).step_by(producers)));
        }
        let result = run.measure(ramp, duration, arguments);
        // Read the failure first, because a producer that closes fails its outstanding records.
        let failure = run.failure.get().cloned();
        run.stopped.store(true, Relaxed);
        failure.map_or(result, Err)
    })
}

fn connected(
    config: &ClientConfig,
    topic: &str,
    run: &Arc<Run>,
) -> Result<ThreadedProducer<Reports>, String> {
    let producer = ThreadedProducer::from_config_and_context(config, Reports(run.clone()));
    let producer: ThreadedProducer<Reports> = producer.map_err(|error| error.to_string())?;
    producer.client().fetch_metadata(Some(topic), METADATA_TIMEOUT).map_err(|error| error.to_string())?;
    Ok(producer)
}

fn assigned(
    brokers: &str,
    topic: &str,
    partitions: impl Iterator<Item = usize>,
    offset: Offset,
) -> Result<BaseConsumer, String> {
    let mut assignment = TopicPartitionList::new();
    for partition in partitions {
        assignment.add_partition_offset(topic, partition as i32, offset).map_err(|why| why.to_string())?;
    }
    let consumer = consumer(brokers)?;
    consumer.assign(&assignment).map_err(|error| error.to_string())?;
    Ok(consumer)
}

impl Run {
    fn measure(&self, ramp: Duration, duration: Duration, arguments: &Arguments) -> Result<Value, String> {
        let counts = || (self.elapsed(), self.acknowledged.load(Relaxed), self.consumed.load(Relaxed));
        std::thread::sleep(ramp);
        let (begin, acknowledged_before, consumed_before) = counts();
        println!("begin");
        loop {
            std::thread::sleep((begin + duration).saturating_sub(self.elapsed()).min(STOP_CHECK_INTERVAL));
            if self.elapsed() >= begin + duration || arguments.is_stopped() {
                break;
            }
        }
        let (end, acknowledged, consumed) = counts();
        println!("end");
        let messages = acknowledged - acknowledged_before;
        let mut result = json!({
            "seconds": (end - begin).as_secs_f64(),
            "messages": messages,
            "bytes": messages * self.size as u64,
            "consumed_bytes": (consumed - consumed_before) * self.size as u64,
        });
        if self.rate == 0 {
            return Ok(result);
        }
        let records = self.records_before(ramp)..self.records_before(end).min(self.latencies.len());
        let last = records.len().checked_sub(1).ok_or("no record was due during the measurement")?;
        let completed = if self.receipts.is_empty() { acknowledged } else { acknowledged.min(consumed) };
        result["backlog"] = json!((records.end as u64).saturating_sub(completed));
        for (prefix, latencies) in [("", &self.latencies), ("end_to_end_", &self.receipts)] {
            if latencies.is_empty() {
                continue;
            }
            let (nanos, late) = self.drain(latencies, records.clone(), end + DRAIN_TIMEOUT);
            for (name, share) in [("p50_ms", 0.5), ("p99_ms", 0.99), ("p999_ms", 0.999), ("max_ms", 1.0)] {
                result[format!("{prefix}{name}")] = json!(nanos[(last as f64 * share) as usize] as f64 / 1e6);
            }
            result[format!("{prefix}late")] = json!(late);
        }
        Ok(result)
    }

    /// Waits for the records. Returns their sorted latencies and the number of late records.
    fn drain(&self, latencies: &[AtomicU64], records: Range<usize>, deadline: Duration) -> (Vec<u64>, usize) {
        let (mut nanos, mut late) = (Vec::new(), 0);
        for (record, latency) in records.clone().zip(&latencies[records]) {
            while latency.load(Relaxed) == 0 && self.elapsed() < deadline {
                std::thread::sleep(Duration::from_millis(5));
            }
            nanos.push(match latency.load(Relaxed) {
                0 => {
                    late += 1;
                    self.waited(record)
                }
                latency => latency,
            });
        }
        nanos.sort_unstable();
        (nanos, late)
    }

    fn send(
        &self,
        producer: &ThreadedProducer<Reports>,
        topic: &str,
        values: &Values,
        records: impl Iterator<Item = usize>,
    ) {
        let mut value = vec![0; self.size];
        for number in records.take_while(|number| self.rate == 0 || *number < self.latencies.len()) {
            if self.rate > 0 {
                std::thread::sleep(self.due(number).saturating_sub(self.elapsed()));
            }
            value.copy_from_slice(values.get(number));
            value[..NUMBER_BYTES].copy_from_slice(&(number as u64).to_be_bytes());
            let key = (random(number as u64) % KEYS).to_string();
            loop {
                if self.stopped.load(Relaxed) {
                    return;
                }
                match producer.send(BaseRecord::with_opaque_to(topic, number).key(&key).payload(&value[..])) {
                    Ok(()) => break,
                    Err((KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull), _)) => {
                        std::thread::sleep(Duration::from_millis(2));
                    }
                    Err((error, _)) => return self.fail(&error),
                }
            }
        }
        // Dropping the producer would purge the records that it has not sent yet.
        while !self.stopped.load(Relaxed) {
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn consume(&self, consumer: &BaseConsumer) {
        while !self.stopped.load(Relaxed) {
            match consumer.poll(Duration::from_millis(100)) {
                Some(Ok(message)) => self.receive(message.payload().unwrap_or_default()),
                Some(Err(error)) => eprintln!("tidemark-bench traffic: {error}"),
                None => {}
            }
        }
    }

    fn receive(&self, value: &[u8]) {
        let record = value.first_chunk().map_or(usize::MAX, |number| u64::from_be_bytes(*number) as usize);
        match self.receipts.get(record) {
            Some(latency) => latency.store(self.waited(record), Relaxed),
            // Another producer wrote the record when it prepared the topic.
            None if !self.receipts.is_empty() => return,
            None => {}
        }
        self.consumed.fetch_add(1, Relaxed);
    }

    fn fail(&self, error: &KafkaError) {
        self.failure.get_or_init(|| error.to_string());
    }

    fn elapsed(&self) -> Duration {
        self.started.get().map_or(Duration::ZERO, Instant::elapsed)
    }

    /// The scheduled send time of a record.
    fn due(&self, record: usize) -> Duration {
        Duration::from_nanos(record as u64 * 1_000_000_000 / self.rate)
    }

    /// The nanoseconds since a record was due, and at least 1.
    fn waited(&self, record: usize) -> u64 {
        (self.elapsed().saturating_sub(self.due(record)).as_nanos() as u64).max(1)
    }

    fn records_before(&self, time: Duration) -> usize {
        (time.as_secs_f64() * self.rate as f64) as usize
    }
}

impl ClientContext for Reports {}

impl ProducerContext for Reports {
    type DeliveryOpaque = usize;

    fn delivery(&self, result: &DeliveryResult<'_>, record: usize) {
        let run = &self.0;
        if let Err((error, _)) = result {
            return run.fail(error);
        }
        run.acknowledged.fetch_add(1, Relaxed);
        if let Some(latency) = run.latencies.get(record) {
            latency.store(run.waited(record), Relaxed);
        }
    }
}
