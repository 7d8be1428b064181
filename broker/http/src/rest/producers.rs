//! The producers that requests share: idempotent, with acks=all and without lingering.
//!
//! Requests with the same [`Identity`] use the same producer, so they share its connections and batches.
//! Dropping a producer from the pool does not affect the requests that hold it. A producer belongs to no
//! login, so [`Target::send`] checks the login of each record's request.

use super::admin::{Admin, TOPIC_RESOURCE, check_topic_name};
use super::memory::Memory;
use super::{CLIENT_ID, error};
use crate::error::ApiError;
use crate::login::Login;
use crate::node::{Identity, Node};
use crate::session::Session;
use client::ClusterConfig;
use client::producer::{Cause, Delivered, Delivery, Producer, ProducerConfig, Record, Undelivered};
use model::Uuid;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use sync::Locked;

/// Maximum number of identities with producers. At the limit, the least recently used one loses them.
const IDENTITIES_MAX: usize = 256;
/// Maximum number of topics that one identity's producers track. At the limit they are replaced.
const TOPICS_MAX: usize = 1_000;
/// The time without a request after which an identity loses its producers.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// The time for which a topic's partition count and configs are reused.
const TOPIC_AGE_MAX: Duration = Duration::from_secs(1);
/// `delivery.timeout.ms`.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// `max.request.size` and `buffer.memory`.
const BUFFER_BYTES_MAX: usize = 16 << 20;
/// `batch.size`, unless the topic's `max.message.bytes` is lower.
const BATCH_BYTES_MAX: usize = 128 << 10;
/// The size of the records that one request may have unacknowledged.
pub(super) const WINDOW_BYTES_MAX: usize = 4 << 20;
/// An estimate of the memory that a record takes in addition to its key, value and headers.
const RECORD_OVERHEAD_BYTES: usize = 200;

/// Maximum number of records in one request that is not streamed.
const RECORDS_MAX: usize = 250_000;
/// Maximum size of one request's records after conversion. Defaults of a schema can make them larger than the
/// body.
const CONVERTED_BYTES_MAX: usize = 64 << 20;

pub(super) type Outcome = Result<Delivered, Undelivered>;

#[derive(Default)]
struct Pool {
    entries: BTreeMap<Identity, Entry>,
    /// Whether the task that removes idle entries is running. It ends when there is no entry.
    is_expiring: bool,
}

#[derive(Default)]
struct Entry {
    /// By batch size. The sizes are powers of two, and most identities need only the largest.
    producers: BTreeMap<usize, Arc<Producer>>,
    topics: BTreeMap<String, TopicFacts>,
    used: Instant,
}

/// What a request needs to know about its topic before it writes.
#[derive(Clone, Copy)]
pub(super) struct TopicFacts {
    id: Uuid,
    pub partitions: usize,
    /// `None` if the principal may not describe the configs.
    pub configs: Option<TopicConfigs>,
    read_at: Instant,
}

#[derive(Clone, Copy)]
pub(super) struct TopicConfigs {
    pub message_bytes_max: usize,
    pub is_compacted: bool,
    pub has_log_append_time: bool,
}

/// A topic that exists, with the producer for it.
#[derive(Clone)]
pub(super) struct Target {
    pub topic: TopicFacts,
    pub producer: Arc<Producer>,
}

impl Target {
    /// Submits a record, once the producer's buffer has space. Fails if the session's login has ended.
    pub async fn send(&self, session: &Session, record: Record) -> Result<Sent, ApiError> {
        session.login().check()?;
        Ok(Sent { delivery: self.producer.send(record).await, producer: self.producer.clone() })
    }
}

/// A record without an outcome. It keeps its producer running.
pub(super) struct Sent {
    delivery: Delivery,
    producer: Arc<Producer>,
}

/// The producers of one node.
#[derive(Clone)]
pub(super) struct Producers(Arc<Locked<Pool>>);

impl Producers {
    pub fn new() -> Producers {
        Producers(Arc::new(Locked::new(Pool::default())))
    }

    /// Checks that the topic and the given partitions exist. The broker may create the topic.
    pub async fn target(
        &self,
        session: &Session,
        name: &str,
        partitions: &[i32],
    ) -> Result<Target, ApiError> {
        let needed = partitions
            .iter()
            .map(|index| usize::try_from(*index).map_or(usize::MAX, |index| index + 1))
            .max();
        let (needed, now) = (needed.unwrap_or(1), session.node().now());
        let known = self.0.with(|pool| pool.entries.get(session.identity())?.topics.get(name).copied());
        let topic = match known {
            Some(known) if now < known.read_at + TOPIC_AGE_MAX && needed <= known.partitions => known,
            _ => read_topic(session, name, known).await.inspect_err(|_| {
                // The producers would keep requesting the metadata of a deleted topic.
                if known.is_some() {
                    self.discard(session);
                }
            })?,
        };
        if needed > topic.partitions {
            return Err(error::partition_not_found());
        }
        let (producer, was_expiring) = self.0.with(|pool| {
            let producer = pool.entry(session.identity(), now).producer(session, name, topic);
            (producer, std::mem::replace(&mut pool.is_expiring, true))
        });
        if !was_expiring {
            session
                .node()
                .spawn("rest-producer-expiry", Box::pin(self.clone().expire(session.node().clone())));
        }
        Ok(Target { topic, producer })
    }

    /// Writes the records in order, and returns the outcome of each. After a failure that is not about one
    /// batch, such as a timeout or the end of the login, the records that have not been sent yet fail too.
    pub async fn send_all(&self, session: &Session, target: &Target, records: Vec<Record>) -> Vec<Outcome> {
        let (count, mut outcomes) = (records.len(), Vec::with_capacity(records.len()));
        let (mut window, mut window_bytes) = (VecDeque::new(), 0);
        let mut failure = None;
        'sending: for record in records {
            while window_bytes >= WINDOW_BYTES_MAX
                && let Some((sent, bytes)) = window.pop_front()
            {
                let outcome = self.outcome(session, sent).await;
                failure = producer_failure(&outcome).cloned();
                window_bytes -= bytes;
                outcomes.push(outcome);
                if failure.is_some() {
                    break 'sending;
                }
            }
            let bytes = record_bytes(&record) + RECORD_OVERHEAD_BYTES;
            window_bytes += bytes;
            match target.send(session, record).await {
                Ok(sent) => window.push_back((sent, bytes)),
                Err(ended) => {
                    let code = ErrorCode::SaslAuthenticationFailed;
                    failure = Some(Cause::Refused { code, words: Some(ended.message) });
                    break;
                }
            }
        }
        for (sent, _) in window {
            outcomes.push(self.outcome(session, sent).await);
        }
        if let Some(cause) = failure {
            outcomes.resize(count, Err(Undelivered { cause, definite: true }));
        }
        outcomes
    }

    /// Waits for a record's outcome. If the producer may be the cause of a failure, the next request gets a
    /// new one.
    pub async fn outcome(&self, session: &Session, sent: Sent) -> Outcome {
        let outcome = sent.delivery.await;
        if producer_failure(&outcome).is_some() {
            self.0.with(|pool| {
                if let Some(entry) = pool.entries.get_mut(session.identity()) {
                    entry.producers.retain(|_, producer| !Arc::ptr_eq(producer, &sent.producer));
                }
            });
        }
        outcome
    }

    fn discard(&self, session: &Session) {
        self.0.with(|pool| pool.entries.remove(session.identity()));
    }

    async fn expire(self, node: Arc<dyn Node>) {
        while let Some(next) = self.0.with(|pool| pool.remove_idle(node.now())) {
            node.sleep_until(next).await;
        }
    }
}

impl Pool {
    fn entry(&mut self, identity: &Identity, now: Instant) -> &mut Entry {
        if self.entries.len() >= IDENTITIES_MAX && !self.entries.contains_key(identity) {
            let oldest = self.entries.iter().min_by_key(|(_, entry)| entry.used).map(|(key, _)| key.clone());
            self.entries.remove(&oldest.expect("the pool is full"));
        }
        let entry = self.entries.entry(identity.clone()).or_default();
        entry.used = now;
        entry
    }

    /// Returns the time at which the next entry becomes idle.
    fn remove_idle(&mut self, now: Instant) -> Option<Instant> {
        self.entries.retain(|_, entry| now < entry.used + IDLE_MAX);
        self.is_expiring = !self.entries.is_empty();
        self.entries.values().map(|entry| entry.used + IDLE_MAX).min()
    }
}

impl Entry {
    fn producer(&mut self, session: &Session, name: &str, topic: TopicFacts) -> Arc<Producer> {
        // A producer with the old partition count would send keys to other partitions than other clients do.
        let is_outdated = match self.topics.get(name) {
            Some(known) => (known.id, known.partitions) != (topic.id, topic.partitions),
            None => self.topics.len() >= TOPICS_MAX,
        };
        if is_outdated {
            self.producers.clear();
            self.topics.clear();
        }
        self.topics.insert(name.to_owned(), topic);
        // The producer does not split a batch that is too large. Without the limit, Kafka's default applies.
        let limit =
            topic.configs.map_or(ProducerConfig::default().batch_bytes, |configs| configs.message_bytes_max);
        let batch_bytes = 1 << limit.clamp(1, BATCH_BYTES_MAX).ilog2();
        self.producers.entry(batch_bytes).or_insert_with(|| Arc::new(start(session, batch_bytes))).clone()
    }
}

fn start(session: &Session, batch_bytes: usize) -> Producer {
    // With `create_topics`, an idle producer would create a deleted topic again.
    let cluster = ClusterConfig { create_topics: false, ..session.cluster_config(CLIENT_ID) };
    let config = ProducerConfig {
        linger: Duration::ZERO,
        batch_bytes,
        request_bytes_max: BUFFER_BYTES_MAX,
        buffer_bytes_max: BUFFER_BYTES_MAX,
        delivery_timeout: DELIVERY_TIMEOUT,
        ..ProducerConfig::default()
    };
    let runtime = session.with_login(Login::default()).runtime();
    Producer::start(&runtime, cluster, config).expect("the config is valid")
}

async fn read_topic(
    session: &Session,
    name: &str,
    known: Option<TopicFacts>,
) -> Result<TopicFacts, ApiError> {
    check_topic_name(name)?;
    let mut admin = Admin::open(session).await?;
    let topic = admin.await_topic(name, 1, true).await?.ok_or_else(error::topic_not_found)?;
    // Each denial is in the audit log, so the request is not repeated after one.
    let configs = match known {
        Some(TopicFacts { configs: None, .. }) => None,
        _ => read_configs(&mut admin, name).await?,
    };
    Ok(TopicFacts {
        id: topic.topic_id,
        partitions: topic.partitions.len(),
        configs,
        read_at: session.node().now(),
    })
}

async fn read_configs(admin: &mut Admin, name: &str) -> Result<Option<TopicConfigs>, ApiError> {
    const KEYS: [&str; 3] = ["max.message.bytes", "cleanup.policy", "message.timestamp.type"];
    let configs = match admin.configs((TOPIC_RESOURCE, name), Some(&KEYS)).await {
        Err(error) if error.error_code == error::DENIED => return Ok(None),
        configs => configs?,
    };
    let value =
        |key| configs.iter().find(|config| config.name == key).and_then(|config| config.value.as_deref());
    let [bytes_max, policy, timestamp_type] = KEYS.map(|key| value(key).unwrap_or_default());
    Ok(bytes_max.parse().ok().map(|message_bytes_max| TopicConfigs {
        message_bytes_max,
        is_compacted: policy.contains("compact"),
        has_log_append_time: timestamp_type == "LogAppendTime",
    }))
}

/// The cause of a failure, unless the record or its batch was rejected.
fn producer_failure(outcome: &Outcome) -> Option<&Cause> {
    let cause = &outcome.as_ref().err()?.cause;
    (!matches!(cause, Cause::Refused { .. } | Cause::TooLarge { .. })).then_some(cause)
}

/// The size of a record's key, value and headers.
pub(super) fn record_bytes(record: &Record) -> usize {
    let len = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let headers = record.headers.iter().map(|(name, value)| name.len() + len(value));
    len(&record.key) + len(&record.value) + headers.sum::<usize>()
}

/// Checks the number of records in one request.
pub(super) fn check_count(records: usize) -> Result<(), ApiError> {
    match records > RECORDS_MAX {
        true => Err(error::too_large(RECORDS_MAX, "records in one request")),
        false => Ok(()),
    }
}

/// The converted records of one request, within its limits.
pub(super) struct Converted<'a> {
    pub records: Vec<Record>,
    bytes: usize,
    /// Covers what the records take beyond the size of the body.
    memory: &'a mut Memory,
    body_bytes: usize,
}

impl<'a> Converted<'a> {
    pub fn new(memory: &'a mut Memory, body_bytes: usize) -> Converted<'a> {
        Converted { records: Vec::new(), bytes: 0, memory, body_bytes }
    }

    pub fn push(&mut self, record: Record) -> Result<(), ApiError> {
        self.bytes += record.topic.len() + record_bytes(&record);
        if self.bytes > CONVERTED_BYTES_MAX {
            return Err(error::too_large(CONVERTED_BYTES_MAX, "bytes of records in one request"));
        }
        self.records.push(record);
        self.memory.cover(
            (self.bytes + self.records.len() * RECORD_OVERHEAD_BYTES).saturating_sub(self.body_bytes),
        )?;
        check_count(self.records.len())
    }
}
