//! The producer's configuration, which mirrors Kafka's producer configs.

use crate::backoff::Backoff;
use model::time::Duration;
use records::batch::Compression;

/// The replicas that must have a record before it counts as delivered (`acks`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// No acknowledgement: a record counts as delivered once it is sent.
    None,
    /// The partition's leader.
    Leader,
    /// All replicas in the ISR.
    All,
}

impl Acks {
    /// The value of the request's `acks` field.
    pub fn wire(self) -> i16 {
        match self {
            Acks::None => 0,
            Acks::Leader => 1,
            Acks::All => -1,
        }
    }
}

/// The configuration of a producer.
#[derive(Clone, Debug)]
pub struct ProducerConfig {
    /// `acks`.
    pub acks: Acks,
    /// Whether retries are deduplicated (`enable.idempotence`). Requires [`Acks::All`].
    pub idempotent: bool,
    /// Whether all later records of a partition fail after one has failed, so that none overtakes it. Needs
    /// idempotence.
    pub stops_at_failure: bool,
    /// How long a batch waits for more records (`linger.ms`).
    pub linger: Duration,
    /// The size in bytes at which a batch is sent (`batch.size`).
    pub batch_bytes: usize,
    /// How batches are compressed (`compression.type`).
    pub compression: Compression,
    /// The maximum number of in-flight requests per broker and of unacknowledged batches per partition, from
    /// 1 to 5 (`max.in.flight.requests.per.connection`).
    pub in_flight_max: usize,
    /// The maximum request size in bytes, excluding the header (`max.request.size`).
    pub request_bytes_max: usize,
    /// The maximum total size of undelivered records, in bytes (`buffer.memory`). Sends wait at the limit.
    pub buffer_bytes_max: usize,
    /// The maximum time from submitting a record to reporting its outcome (`delivery.timeout.ms`).
    pub delivery_timeout: Duration,
    /// The time the leader may wait for its followers: the request's `timeout.ms`, which Kafka's clients set
    /// to `request.timeout.ms`.
    pub replicas_timeout: Duration,
    /// The time after which a broker counts as unresponsive. The producer then refreshes its metadata from
    /// other brokers, and repeats that at this interval. InitProducerId is also sent to another broker after
    /// this time.
    pub patience: Duration,
    /// The backoff between retries (`retry.backoff.ms`, `retry.backoff.max.ms`).
    pub backoff: Backoff,
}

/// An invalid producer configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProducerConfigError {
    /// Idempotence is enabled without acks=all.
    #[error("an idempotent producer needs acks=all")]
    IdempotentWithoutAll,
    /// The in-flight limit is outside the range 1 to 5.
    #[error("the limit of in-flight requests is {0}, but must be from 1 to 5")]
    InFlight(usize),
    /// A batch would not fit into a request.
    #[error("the batch size must not exceed the maximum request size")]
    BatchBytes,
}

impl Default for ProducerConfig {
    fn default() -> ProducerConfig {
        ProducerConfig {
            acks: Acks::All,
            idempotent: true,
            stops_at_failure: false,
            linger: Duration::from_millis(5),
            batch_bytes: 16_384,
            compression: Compression::None,
            in_flight_max: 5,
            request_bytes_max: 1 << 20,
            buffer_bytes_max: 32 << 20,
            delivery_timeout: Duration::from_secs(120),
            replicas_timeout: Duration::from_secs(30),
            patience: Duration::from_millis(250),
            backoff: Backoff { first: Duration::from_millis(50), most: Duration::from_millis(1_000) },
        }
    }
}

impl ProducerConfig {
    /// Validates the configuration.
    pub fn check(&self) -> Result<(), ProducerConfigError> {
        if self.idempotent && self.acks != Acks::All {
            return Err(ProducerConfigError::IdempotentWithoutAll);
        }
        // A broker keeps a producer's last five batches per partition, and cannot return the offset of an
        // older one.
        if !(1..=5).contains(&self.in_flight_max) {
            return Err(ProducerConfigError::InFlight(self.in_flight_max));
        }
        if self.batch_bytes > self.request_bytes_max {
            return Err(ProducerConfigError::BatchBytes);
        }
        Ok(())
    }
}
