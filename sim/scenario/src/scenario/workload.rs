//! Specifications of the clients in a scenario.

use super::transactions::TransactionalClient;
use super::{AdminTask, Audit};
use serde::{Deserialize, Serialize};

/// One client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientSpec {
    /// A name that is unique in the scenario and seeds the client's random stream.
    pub name: String,
    /// Mean time between operations, in microseconds.
    pub gap_us: u64,
    /// Maximum number of back-to-back operations in a burst. Bursts do not change the mean rate.
    #[serde(default = "one")]
    pub burst: u32,
    /// Number of operations after which the client stops.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations_max: Option<u64>,
    /// The client's behavior.
    pub kind: ClientKind,
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

fn one() -> u32 {
    1
}

/// What a client does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum ClientKind {
    /// Sends batches to random partitions. Never sends a value twice.
    Producer {
        /// The producer number in its record values.
        number: u32,
        /// 0, 1 or -1.
        acks: i16,
        /// Maximum number of requests in flight.
        in_flight: u32,
        /// Maximum number of partitions per request, with one batch each.
        partitions: u32,
        /// Maximum records per batch.
        batch_records: u32,
        /// Maximum size of a record's value, in bytes.
        value_bytes: u32,
        /// The codecs from which it picks one for each batch.
        codecs: Vec<Codec>,
        /// Chance that a batch is deliberately invalid and must be rejected, in parts per million.
        broken_ppm: u32,
        /// Request timeout, in milliseconds.
        timeout_ms: u64,
    },
    /// Sends records through the client library's idempotent producer, which retries.
    Writer {
        /// The producer number in its record values.
        number: u32,
        /// Maximum number of requests in flight to a broker.
        in_flight: u32,
        /// Maximum number of records awaiting a result.
        unanswered: u32,
        /// `batch.size`.
        batch_bytes: u32,
        /// `linger.ms`.
        linger_ms: u64,
        /// Maximum size of a record's value, in bytes.
        value_bytes: u32,
        /// How its batches are compressed.
        codec: Codec,
        /// `delivery.timeout.ms`.
        delivery_ms: u64,
    },
    /// An idempotent producer for one partition that resends some batches after many later ones have been
    /// written.
    #[serde(rename = "repeater", alias = "duplicate_producer")]
    #[strum(serialize = "repeater")]
    DuplicateProducer {
        /// The producer number in its record values.
        number: u32,
        /// Maximum number of batches in flight, not counting late duplicates.
        unanswered: u32,
        /// Percentage of sends that are late duplicates.
        late_percent: u32,
        /// Maximum records per batch.
        batch_records: u32,
        /// Maximum size of a record's value, in bytes.
        value_bytes: u32,
        /// Request timeout, in milliseconds.
        timeout_ms: u64,
        /// The sequence number of its first record.
        #[serde(default, skip_serializing_if = "is_zero")]
        first_sequence: u32,
        /// Its producer epoch.
        #[serde(default, skip_serializing_if = "is_zero")]
        epoch: u32,
    },
    /// Reads some partitions from the start with the client library's consumer, which follows leader changes.
    Reader {
        /// Maximum number of partitions.
        partitions: u32,
        /// `fetch.max.bytes`, for the response and for each partition.
        max_bytes: u32,
        /// `fetch.max.wait.ms`.
        max_wait_ms: u32,
        /// `max.poll.records`.
        poll_records: u32,
    },
    /// Reads a partition with leader epoch validation, and must detect the truncation of records it has read.
    #[serde(rename = "witness", alias = "truncation_detector")]
    #[strum(serialize = "witness")]
    TruncationDetector {
        /// `max.bytes` of a poll.
        max_bytes: u32,
        /// Maximum number of polls before it refreshes the leader from another broker.
        polls: u32,
    },
    /// Reads as a member of a consumer group. It repeatedly leaves, dies, pauses or hangs, and rejoins.
    Member {
        /// The group's number.
        group: u32,
        /// Whether it uses cooperative rebalancing.
        cooperative: bool,
        /// Whether it uses static membership (KIP-345).
        named: bool,
        /// `session.timeout.ms`.
        session_ms: u64,
        /// `max.poll.interval.ms`.
        poll_interval_ms: u64,
        /// `max.poll.records`.
        poll_records: u32,
        /// Number of non-empty polls between commits; 0 enables `enable.auto.commit`.
        commit_polls: u32,
        /// Mean time between its disruptions, in milliseconds.
        life_ms: u64,
    },
    /// Fetches groups' committed offsets without being a member.
    #[serde(rename = "overseer", alias = "offset_monitor")]
    #[strum(serialize = "overseer")]
    OffsetMonitor {
        /// Number of groups.
        groups: u32,
    },
    /// Joins groups of its own, leaves them, and commits afterwards.
    #[serde(rename = "straggler", alias = "zombie_committer")]
    #[strum(serialize = "straggler")]
    ZombieCommitter,
    /// Commits offsets for topics that it deletes and recreates, in a group named after the client.
    #[serde(rename = "renewer", alias = "topic_recreator")]
    #[strum(serialize = "renewer")]
    TopicRecreator,
    /// Reads some partitions for a while, then others.
    Consumer {
        /// Its starting position in a newly assigned partition.
        start: StartAt,
        /// `max.bytes` of a poll, at most.
        max_bytes: u32,
        /// `max.wait.ms` of a poll, at most.
        max_wait_ms: u32,
        /// Maximum number of polls before it switches partitions.
        polls: u32,
        /// Maximum number of partitions at a time.
        partitions: u32,
        /// Whether it fetches from any replica instead of only the leader (KIP-392).
        #[serde(default)]
        any_replica: bool,
    },
    /// Sends ListOffsets and Metadata requests.
    Lister,
    /// Reassigns partitions.
    #[serde(rename = "mover", alias = "reassigner")]
    #[strum(serialize = "mover")]
    Reassigner {
        /// Percentage of operations that cancel a reassignment.
        cancels_percent: u32,
    },
    /// Changes topics' configs.
    #[serde(rename = "tuner", alias = "config_admin")]
    #[strum(serialize = "tuner")]
    ConfigAdmin,
    /// Changes one config of a topic, once.
    Setter {
        /// The topic.
        topic: String,
        /// The config.
        config: String,
        /// The new value; `None` removes the override.
        value: Option<String>,
        /// The time of the change, in simulated milliseconds since the fault phase began.
        at_ms: u64,
    },
    /// Creates its own topics, deletes some, and adds partitions to some.
    Creator {
        /// Maximum number of topics.
        topics: u32,
        /// Percentage of operations that delete a topic, which may be recreated later. Defaults to 0 for
        /// older stored scenarios.
        #[serde(default)]
        deletes_percent: u32,
        /// Percentage of operations that add a partition to a topic.
        #[serde(default, skip_serializing_if = "is_zero")]
        grows_percent: u32,
    },
    /// Sends DeleteRecords requests for committed records.
    Deleter,
    /// Violates the protocol.
    Hostile {
        /// The violations that it chooses from.
        tricks: Vec<Hostility>,
    },
    /// Opens connections that stall, each at a random time within the client's `gap_us`.
    Staller {
        /// How they stall.
        stall: Stall,
        /// Number of connections.
        connections: u32,
        /// The length that a partial request announces.
        request_bytes: u32,
        /// Whether it opens a connection again that the broker has closed.
        reconnects: bool,
    },
    /// Produces and fetches large records, and reports how long each request takes.
    Probe {
        /// The producer number in its record values.
        number: u32,
        /// Bytes of a record's value.
        value_bytes: u32,
        /// How long a request may take, in milliseconds.
        limit_ms: u64,
    },
    /// Exercises one feature, and reports its observations to that feature's checker.
    Auditor {
        /// The feature.
        audit: Audit,
        /// The producer number in its record values, which is even. It also uses the next number.
        number: u32,
    },
    /// Uses the topics with transactions.
    Transactional(TransactionalClient),
    /// Sends one kind of admin request for the topics and groups of the other clients.
    Administrator(AdminTask),
}

/// How a connection stalls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stall {
    /// It sends most of a request and stops.
    PartialRequest,
    /// It sends most of a request, and the rest a few bytes at a time.
    TricklingRequest,
    /// It sends fetches and reads nothing.
    UnreadResponses,
    /// It sends fetches and reads a few bytes at a time.
    TricklingResponses,
}

/// How a batch is compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Codec {
    /// No compression.
    None,
    /// gzip.
    Gzip,
    /// snappy.
    Snappy,
    /// lz4.
    Lz4,
    /// zstd.
    Zstd,
}

/// A consumer's starting position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StartAt {
    /// The log start offset.
    Earliest,
    /// The latest offset.
    Latest,
    /// A random offset between the two.
    Random,
    /// One of the other three, chosen at random each time.
    Any,
}

/// The misbehaviors of a hostile client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hostility {
    /// Connects and sends nothing.
    Silence,
    /// Sends random bytes.
    Noise,
    /// Sends a part of a frame and stops.
    HalfFrame,
    /// Announces a frame with an invalid or huge length.
    HugeLength,
    /// Sends requests whose bodies are random.
    RandomBody,
    /// Sends fetches and never reads the responses.
    NeverReads,
    /// Repeatedly connects and disconnects.
    HangUp,
}
