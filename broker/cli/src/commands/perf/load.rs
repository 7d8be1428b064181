//! Generates and sends the records of `tidemark perf`.
//!
//! With a rate, each record has a time at which it is due. If the cluster holds the producer back, a record's
//! latency counts from that time, so that a stall is not hidden by the records that were not sent during it.

use super::report::Measurements;
use crate::commands::bootstrap::Target;
use crate::commands::produce::{Acknowledgements, Codec};
use crate::exit::Exit;
use crate::times;
use bytes::{Buf, Bytes};
use clap::{Args, value_parser};
use client::producer::{Producer, ProducerConfig, Record};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};

/// The length of a test without `--records` or `--duration`.
const DURATION: Duration = Duration::from_secs(10);
/// The largest `--record-size`, which is half of the producer's buffer.
const RECORD_BYTES_MAX: i64 = 16 << 20;
/// The bytes of random text from which values are taken in turn. No batch is long enough to repeat them.
const TEXT_BYTES: usize = 2 << 20;
/// The most records without a delivery result. It bounds the memory for small records.
const IN_FLIGHT_MAX: usize = 100_000;

/// The options of the tests that write.
#[derive(Debug, Args)]
pub struct Load {
    /// The topic to write to. The records stay in it, so do not name a topic that an application reads.
    pub topic: String,

    /// Stop after this many records.
    #[arg(short = 'n', long, alias = "num-records", value_name = "N", value_parser = value_parser!(u64).range(1..))]
    pub records: Option<u64>,

    /// Stop after this time, such as 30s or 5m. The default is 10s, unless --records is given.
    #[arg(short, long, value_name = "DURATION", value_parser = times::duration)]
    pub duration: Option<Duration>,

    /// The size of each value, which consists of random letters.
    #[arg(short = 's', long, value_name = "BYTES", default_value_t = 1024, value_parser = value_parser!(u32).range(0..=RECORD_BYTES_MAX))]
    pub record_size: u32,

    /// Records per second. By default `produce` has no limit, and `latency` sends 1000.
    #[arg(short, long, alias = "throughput", value_name = "N", value_parser = value_parser!(u64).range(1..))]
    pub rate: Option<u64>,

    /// Give the records this many different keys, which spread them over the partitions. By default they have
    /// none, and the producer fills one partition's batch at a time.
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    pub keys: Option<u64>,

    /// Acknowledgements required before a record counts as delivered. With `all`, the producer is idempotent.
    #[arg(long, value_enum, default_value = "all", allow_negative_numbers = true)]
    pub acks: Acknowledgements,

    /// Compression codec for record batches.
    #[arg(short = 'z', long, value_enum, default_value = "none")]
    pub compression_type: Codec,

    /// Time to wait for more records before sending a batch (linger.ms). The default is 5 for `produce` and 0
    /// for `latency`.
    #[arg(long, value_name = "MS")]
    pub linger_ms: Option<u64>,

    /// Maximum size of a batch for one partition (batch.size).
    #[arg(long, value_name = "BYTES", default_value_t = 262_144, value_parser = value_parser!(u32).range(1..=1 << 20))]
    pub batch_size: u32,
}

/// The start of a value in a latency test.
pub struct Stamp {
    /// A random number that tells this test's records from others in the topic.
    pub run: u64,
    pub sent_at: Instant,
}

impl Stamp {
    /// The length of a stamp.
    pub const BYTES: u32 = 16;

    /// The stamp of a value, if the value is long enough.
    pub fn read(mut value: &[u8]) -> Option<Stamp> {
        Some(Stamp { run: value.try_get_u64().ok()?, sent_at: Instant(value.try_get_u64().ok()?) })
    }

    /// `value`, with the stamp in place of its first bytes.
    fn apply(&self, value: &[u8]) -> Bytes {
        [&self.run.to_be_bytes(), &self.sent_at.0.to_be_bytes(), &value[Stamp::BYTES as usize..]]
            .concat()
            .into()
    }
}

impl Load {
    /// Starts a producer. `linger_ms` applies unless the option is given.
    pub fn producer(&self, rt: &TokioRuntime, target: &Target, linger_ms: u64) -> Result<Producer, Exit> {
        let default = ProducerConfig::default();
        let config = ProducerConfig {
            acks: self.acks.into(),
            idempotent: self.acks == Acknowledgements::All,
            linger: Duration::from_millis(self.linger_ms.unwrap_or(linger_ms)),
            batch_bytes: self.batch_size as usize,
            compression: self.compression_type.into(),
            request_bytes_max: default.request_bytes_max + self.record_size as usize,
            ..default
        };
        let producer = Producer::start_secured(rt, target.cluster.clone(), target.security.clone(), config);
        producer.map_err(|error| Exit::Usage(error.to_string()))
    }
}

/// Sends the records and waits for their results. The first undelivered record ends the test. With `run`,
/// each value starts with a [`Stamp`].
pub async fn send(
    rt: &TokioRuntime,
    load: &Load,
    producer: &Producer,
    rate: Option<u64>,
    run: Option<u64>,
    measurements: &Measurements,
) -> Result<(), Exit> {
    let size = load.record_size as usize;
    let text = random_letters(rt, TEXT_BYTES + size);
    let duration = load.duration.unwrap_or(if load.records.is_some() { Duration::MAX } else { DURATION });
    let (failed, mut failures) = mpsc::channel(1);
    let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
    let send_all = async move {
        let start = measurements.start();
        let (end, mut woke_at, mut position) = (start + duration, start, 0);
        for number in 0..load.records.unwrap_or(u64::MAX) {
            let due = rate.map(|rate| start + Duration::from_secs_f64(number as f64 / rate as f64));
            if let Some(due) = due.filter(|due| *due > rt.now()) {
                rt.sleep_until(due.min(end)).await;
                woke_at = rt.now();
            }
            let now = rt.now();
            if now >= end {
                break;
            }
            // The delay of this process's timer is not the cluster's.
            let sent_at = due.map_or(now, |due| due.max(woke_at));
            let value = text.slice(position..position + size);
            position = (position + size) % TEXT_BYTES;
            let value = run.map_or(value.clone(), |run| Stamp { run, sent_at }.apply(&value));
            let key = load.keys.map(|keys| Bytes::from((number % keys).to_string()));
            let bytes = (size + key.as_ref().map_or(0, Bytes::len)) as u64;
            let permit = Arc::clone(&in_flight).acquire_owned().await;
            let record = Record { topic: load.topic.clone(), key, value: Some(value), ..Record::default() };
            let (delivery, failed, measurements) =
                (producer.send(record).await, failed.clone(), measurements.clone());
            rt.spawn_detached("delivery", async move {
                match delivery.await {
                    Ok(_) => measurements.acknowledged(sent_at, bytes),
                    Err(why) => drop(failed.try_send(why)),
                }
                drop(permit);
            });
        }
        producer.flush().await;
        Ok(())
    };
    // The channel closes when the loop and all delivery tasks have ended.
    let first_failure = async {
        failures
            .recv()
            .await
            .map_or(Ok(()), |why| Err(Exit::Client(format!("a record was not delivered: {why}"))))
    };
    tokio::try_join!(send_all, first_failure).map(|_| ())
}

/// Letters from A to Z, as Kafka's producer test generates them.
fn random_letters(rt: &TokioRuntime, length: usize) -> Bytes {
    let bytes = std::iter::repeat_with(|| rt.draw().to_le_bytes()).flatten();
    bytes.take(length).map(|byte| b'A' + byte % 26).collect()
}
